import { probeTarget } from '../service/probe-target.js';
import type { Probe } from '../service/types.js';
import { fromEnvironment } from './environment.js';
import { joinKey } from './paths.js';
import { readPrefix, type Surroundings } from './resource.js';
import type { Fields } from './toml/fields.js';
import type { Register } from './types.js';

const DEFAULT_TTL_MS = 10_000;
const DEFAULT_CHECK_INTERVAL_MS = 2_000;
const MIN_CHECK_INTERVAL_MS = 100;

/** Reads a `[[register]]`. `number` is its position in the file, from 1. Returns undefined if a key is missing. */
export function readRegister(fields: Fields, number: number, around: Surroundings): Register | undefined {
  const { env } = around;
  const prefix = readPrefix(fields, around);
  const key = fromEnvironment(fields, 'key', fields.name('key'), env);
  fields.require('key', 'key = "/services/web/a" under [[register]]');
  const value = fromEnvironment(fields, 'value', fields.name('value'), env);
  fields.require('value', 'value = "10.0.0.5:8001" under [[register]]');
  const ttlMs = fields.duration('ttl') ?? DEFAULT_TTL_MS;
  const checkIntervalMs = fields.duration('check_interval') ?? DEFAULT_CHECK_INTERVAL_MS;
  if (checkIntervalMs < MIN_CHECK_INTERVAL_MS)
    fields.error('check_interval', 'check_interval is too short: expected at least "100ms"');
  const probe = readProbe(fields, checkIntervalMs);
  fields.refuseUnknown();
  if (key === undefined || value === undefined) return undefined;
  return {
    name: `${around.name}#${number}`,
    position: { file: around.file, ...fields.place },
    key: joinKey(prefix, key),
    value,
    // Leases count whole seconds.
    ttl: Math.ceil(ttlMs / 1_000),
    probe,
    checkIntervalMs,
  };
}

function readProbe(fields: Fields, timeoutMs: number): Probe | undefined {
  const check = fields.name('check');
  const command = fields.command('check_cmd');
  const target = check === undefined ? { http: undefined, tcp: undefined } : probeTarget(check);
  if (target === undefined)
    return fields.error(
      'check',
      `check = ${JSON.stringify(check)}: expected "http://…", "https://…" or "tcp://HOST:PORT"; for a command, write check_cmd`,
    );
  return check === undefined && command === undefined ? undefined : { ...target, command, timeoutMs };
}
