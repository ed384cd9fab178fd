import type { CommandSpec } from '../../../lib/subprocess/index.ts';
import { PROBE_ADDRESSES, type Probe } from '../../../services/index.ts';
import { type Environment, expandVariables } from '../environment.ts';
import { fillItem } from '../for-each.ts';
import { PROBE, RELOAD } from '../settings/declarations.ts';
import type { Fields } from '../toml/fields.ts';
import type { Recipe } from './types.ts';

const HOST = /^(?:[\w.-]+|\[[\da-f:.]+\])(?::\d+)?$/i;
/** A URL that names a machine instead of a site. It isn't parsed, because it may have placeholders. */
const URL_OF_ADDRESS = /^https?:\/\/(?:[^/]*@)?(?:[\d.]+|\[.*\]|localhost)(?:[:/?#]|$)/i;
const FORMATS = [
  ...PROBE_ADDRESSES,
  ['host', (text: string) => HOST.test(text), 'a name such as "shop.example.com"'],
] as const;

/**
 * Reads the values of a probe (a health check). In a service's recipe they may contain placeholders, and in conf.d
 * environment variables.
 */
export interface ProbeValueReader {
  string(fields: Fields, key: string): string | undefined;
  serviceCommand(fields: Fields, key: string): CommandSpec | undefined;
}

/** Returns the reader for a probe in conf.d. */
export function environmentReader(env: Environment, { hasForEach = false } = {}): ProbeValueReader {
  return {
    string(fields, key) {
      const text = expandVariables(fields, key, fields.nonEmptyString(key), env);
      // A name that isn't filled in would lead to the default site, whose answer would pass for a success.
      if (text === undefined || !(hasForEach ? fillItem(text, '/item') : text).includes('{{')) return text;
      return fields.error(
        key,
        `${key} has a placeholder that isn't filled in: only {{name}} and {{item}} are, with for_each`,
      );
    },
    serviceCommand: (fields, key) => fields.command(key),
  };
}

/** Reads `probe` from a table. */
export function readProbe(table: Fields, reader: ProbeValueReader): Probe | undefined {
  const fields = RELOAD.probe.read(table);
  if (fields === undefined) return undefined;
  const probe: Probe = {
    http: reader.string(fields, PROBE.http.key),
    host: reader.string(fields, PROBE.host.key),
    status: PROBE.status.read(fields),
    tcp: reader.string(fields, PROBE.tcp.key),
    command: reader.serviceCommand(fields, PROBE.command.key),
    timeoutMs: PROBE.timeoutMs.read(fields),
  };
  fields.rejectUnknown();
  if (!['http', 'tcp', 'command'].some((key) => fields.has(key)))
    return table.error('probe', 'probe is empty: write http = "…", tcp = "…" or command = "…" into it');
  for (const key of fields.has('http') ? [] : ['host', 'status'])
    if (fields.has(key))
      return fields.error(key, `${key} requires http: add the URL to the probe, or remove ${key}`);
  for (const [key, isValid, expected] of FORMATS) {
    const text = probe[key];
    // A placeholder may stand for any part of an address.
    if (text !== undefined && !text.includes('{{') && !isValid(text))
      return fields.error(key, `${key} is ${JSON.stringify(text)}: expected ${expected}`);
  }
  return probe;
}

/** nginx chooses the site by its name, so a probe without one can succeed while the changed site is down. */
export function requireSiteName(
  table: Fields,
  { driver }: Pick<Recipe, 'driver'>,
  probe: Probe | undefined,
): void {
  if (driver === 'nginx' && probe?.host === undefined && URL_OF_ADDRESS.test(probe?.http ?? ''))
    table.error(
      'probe',
      `probe needs a host, or nginx's default site may answer instead of yours: add your site's server_name, as in host = "shop.example.com". For the default site, write host = "localhost"`,
    );
}
