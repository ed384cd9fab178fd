import type { CommandSpec } from '../../../lib/subprocess/index.js';
import { PROBE_ADDRESSES, type Probe } from '../../service/index.js';
import { type Environment, fromEnvironment } from '../environment.js';
import type { Fields } from '../toml/fields.js';

const DEFAULT_PROBE_TIMEOUT_MS = 5_000;

/** How the values of a probe are read: those of recipes contain placeholders, those of conf.d environment variables. */
export interface ProbeTexts {
  text(fields: Fields, key: string): string | undefined;
  serviceCommand(fields: Fields, key: string): CommandSpec | undefined;
}

/** For a probe in conf.d. */
export function textsWithEnvironment(env: Environment): ProbeTexts {
  return {
    text: (fields, key) => fromEnvironment(fields, key, fields.name(key), env),
    serviceCommand: (fields, key) => fields.command(key),
  };
}

/** Reads `probe` from a table. */
export function readProbe(
  table: Fields,
  texts: ProbeTexts,
  defaultTimeoutMs = DEFAULT_PROBE_TIMEOUT_MS,
): Probe | undefined {
  const fields = table.table('probe', '{ http = "http://127.0.0.1/health" }');
  if (fields === undefined) return undefined;
  const probe: Probe = {
    http: texts.text(fields, 'http'),
    tcp: texts.text(fields, 'tcp'),
    command: texts.serviceCommand(fields, 'command'),
    timeoutMs: fields.duration('timeout') ?? defaultTimeoutMs,
  };
  fields.rejectUnknown();
  if (!['http', 'tcp', 'command'].some((key) => fields.has(key)))
    return table.error(
      'probe',
      'probe asks for nothing: write http = "…", tcp = "…" or command = "…" into it',
    );
  for (const [key, isValid, expected] of PROBE_ADDRESSES) {
    const text = probe[key];
    // A placeholder may stand for any part of an address.
    if (text !== undefined && !text.includes('{{') && !isValid(text))
      return fields.error(key, `${key} is ${JSON.stringify(text)}: expected ${expected}`);
  }
  return probe;
}
