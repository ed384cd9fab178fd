import * as v from 'valibot';
import { LAST_RUN_FILE, STATE_FILE_VERSIONS } from '../../lib/index.ts';
import { parseJson } from '../../lib/text/index.ts';
import type { RunPlace } from '../model/index.ts';

const Schema = v.object({
  version: v.literal(STATE_FILE_VERSIONS[LAST_RUN_FILE]),
  confdir: v.string(),
  cwd: v.string(),
  aliases: v.array(v.string()),
  source: v.string(),
});

/** Undefined if the file is missing or damaged. Release 0.2.0 writes none. */
export function parseLastRun(text: string | undefined): RunPlace | undefined {
  const parsed = v.safeParse(Schema, parseJson(text ?? ''));
  return parsed.success ? parsed.output : undefined;
}

export function formatLastRun({ confdir, cwd, aliases, source }: RunPlace): string {
  const version = STATE_FILE_VERSIONS[LAST_RUN_FILE];
  return `${JSON.stringify({ version, confdir, cwd, aliases, source })}\n`;
}
