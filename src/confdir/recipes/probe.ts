import type { CommandSpec } from '../../command/types.js';
import type { Probe } from '../../service/types.js';
import type { Fields } from '../toml/fields.js';

const DEFAULT_PROBE_TIMEOUT_MS = 5_000;

/** How the values of a probe are read: those of recipes contain placeholders, those of conf.d environment variables. */
export interface ProbeTexts {
  text(fields: Fields, key: string): string | undefined;
  serviceCommand(fields: Fields, key: string): CommandSpec | undefined;
}

/** Reads `probe` from a table. */
export function readProbe(table: Fields, texts: ProbeTexts): Probe | undefined {
  const fields = table.table('probe', '{ http = "http://127.0.0.1/health" }');
  if (fields === undefined) return undefined;
  const probe: Probe = {
    http: texts.text(fields, 'http'),
    tcp: texts.text(fields, 'tcp'),
    command: texts.serviceCommand(fields, 'command'),
    timeoutMs: fields.duration('timeout') ?? DEFAULT_PROBE_TIMEOUT_MS,
  };
  fields.refuseUnknown();
  if (!['http', 'tcp', 'command'].some((key) => fields.has(key)))
    return table.error(
      'probe',
      'probe asks for nothing: write http = "…", tcp = "…" or command = "…" into it',
    );
  for (const [key, isValid, expected] of ADDRESSES) {
    const text = probe[key];
    // A placeholder may stand for any part of an address.
    if (text !== undefined && !text.includes('{{') && !isValid(text))
      return fields.error(key, `${key} is ${JSON.stringify(text)}: expected ${expected}`);
  }
  return probe;
}

const ADDRESSES = [
  ['http', isHttp, 'a URL such as "http://127.0.0.1/health"'],
  ['tcp', isAddress, 'HOST:PORT, such as "127.0.0.1:80"'],
] as const;

function isHttp(text: string): boolean {
  return /^https?:\/\//i.test(text) && URL.canParse(text);
}

function isAddress(text: string): boolean {
  const port = Number(/^(?:\[[0-9a-fA-F:.]+\]|[^\s:[\]]+):(\d{1,5})$/.exec(text)?.[1] ?? 0);
  return port > 0 && port < 65_536;
}
