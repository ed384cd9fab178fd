import { readSensitive, readSubtrees, type Surroundings } from './resource.js';
import type { Fields } from './toml/fields.js';
import type { Hook } from './types.js';

const DEFAULT_HOOK_TIMEOUT_MS = 60_000;

/** Reads a `[[hook]]`. `number` is its position in the file, from 1. Returns undefined if it has no command. */
export function readHook(fields: Fields, number: number, around: Surroundings): Hook | undefined {
  const { prefix, subtrees } = readSubtrees(fields, around);
  const command = fields.command('command');
  fields.require('command', 'command = "…" under [[hook]]');
  const timeoutMs = fields.duration('timeout') ?? DEFAULT_HOOK_TIMEOUT_MS;
  const sensitive = readSensitive(fields, around) ?? false;
  fields.refuseUnknown();
  if (command === undefined) return undefined;
  return {
    name: `${around.name}#${number}`,
    position: { file: around.file, ...fields.place },
    prefix,
    subtrees,
    command,
    timeoutMs,
    sensitive,
  };
}
