import { fromEnvironment } from './environment.js';
import { joinKey } from './keys.js';
import { readProbe, textsWithEnvironment } from './recipes/probe.js';
import { readPrefix, type Surroundings } from './resource.js';
import type { Fields } from './toml/fields.js';
import type { Register } from './types.js';

const DEFAULT_TTL_MS = 10_000;
const DEFAULT_PROBE_INTERVAL_MS = 2_000;
const MIN_PROBE_INTERVAL_MS = 100;
/** Shorter than for a resource, so that a service that hangs is removed soon. */
const DEFAULT_PROBE_TIMEOUT_MS = 2_000;

/** Reads a `[[register]]`. `number` is its position in the file, from 1. Returns undefined if a key is missing. */
export function readRegister(fields: Fields, number: number, around: Surroundings): Register | undefined {
  const { env } = around;
  const prefix = readPrefix(fields, around);
  const key = fromEnvironment(fields, 'key', fields.name('key'), env);
  fields.require('key', 'key = "/services/web/a" under [[register]]');
  const value = fromEnvironment(fields, 'value', fields.name('value'), env);
  fields.require('value', 'value = "10.0.0.5:8001" under [[register]]');
  const ttlMs = fields.duration('ttl') ?? DEFAULT_TTL_MS;
  const checkIntervalMs = fields.duration('probe_interval') ?? DEFAULT_PROBE_INTERVAL_MS;
  if (checkIntervalMs < MIN_PROBE_INTERVAL_MS)
    fields.error('probe_interval', 'probe_interval is too short: expected at least "100ms"');
  const probe = readProbe(fields, textsWithEnvironment(env), DEFAULT_PROBE_TIMEOUT_MS);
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
