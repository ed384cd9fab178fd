/** Asks a daemon about one file or hook, for `confetctl why`. */
import { resolve } from 'node:path';
import { groupByCause, problemOf } from '../../../../../fleet/index.ts';
import type { Clock } from '../../../../../lib/io/index.ts';
import { type GoJsonObject, printableLine } from '../../../../../lib/text/index.ts';
import { RenderService, type RenderStatusResponse } from '../../../../../proto/generated/render.ts';
import { snakeCase } from '../../../../output/json-line.ts';
import type { AskedDaemon } from '../../../files/endpoints.ts';
import { sourceLine } from '../files/status-text.ts';
import { fileJson, hookWhyJson } from './json.ts';
import { fileText, hookText } from './text.ts';

/** Explains one file or hook of a daemon. */
export async function explain(
  { client, status, connection }: AskedDaemon,
  name: string,
  { limit, reveal, isJson }: { readonly limit: number; readonly reveal: boolean; readonly isJson: boolean },
  clock: Clock,
): Promise<string | GoJsonObject> {
  const withSource = (output: string | GoJsonObject) => withLostSource(output, status, clock.wallMs());
  const ask = (dest: string) =>
    client.call(RenderService.why, { dest, resource: name, limit, reveal, texts: false }, 'read');
  const found = status.hooks.find((hook) => hook.name === name);
  if (found !== undefined) {
    const hook = reveal ? { ...found, lastOutput: (await ask('')).hookOutput } : found;
    return withSource(isJson ? hookWhyJson(hook) : hookText(hook, clock.wallMs(), connection));
  }
  const response = { ...(await ask(resolve(name))), ...(!reveal && { diff: '' }) };
  return withSource(isJson ? fileJson(response) : fileText(response, clock.wallMs(), connection));
}

/** The file or hook to begin with. Undefined if none has a problem or a warning, or if a lost source overshadows them. */
export function mostSevere({ resources, hooks, sourceState }: RenderStatusResponse): string | undefined {
  const occurrences = [...resources, ...hooks.map(({ name, status }) => ({ dest: name, status }))]
    .filter(({ status }) => (status?.reason ?? status?.warnings[0]) !== undefined)
    .map(({ dest, status }) => ({ ...problemOf(dest, status), host: '' }));
  return sourceState === 'lost' ? undefined : groupByCause(occurrences)[0]?.occurrences[0].dest;
}

/** A lost source comes first, because a file or hook is then up to date only with the last keys that were seen. */
function withLostSource(
  output: string | GoJsonObject,
  status: RenderStatusResponse,
  nowMs: number,
): string | GoJsonObject {
  if (status.sourceState !== 'lost') return output;
  return typeof output === 'string'
    ? `${printableLine(sourceLine(status, nowMs))}\n${output}`
    : { ...snakeCase(status, 'sourceState', 'sourceError'), ...output };
}
