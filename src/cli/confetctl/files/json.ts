// The parts of the JSON output that `render status` and `render why` share.

import type { GoJson } from '../../../lib/text/index.js';
import type { CommandStatus, ServiceStatus } from '../../../proto/generated/render.js';
import { snakeCase } from '../../output/json-line.js';

/** Formats a time in RFC 3339; 0 means never, and becomes null. */
export function timeJson(unixMs: number): GoJson {
  return unixMs === 0 ? null : new Date(unixMs).toISOString();
}

/** Returns null if the command has never run. */
export function commandJson(status: CommandStatus | undefined): GoJson {
  if (status === undefined || status.at === 0) return null;
  return {
    at: timeJson(status.at),
    ...snakeCase(status, 'revision', 'command', 'ok', 'outcome', 'durationMs'),
  };
}

/** Returns null if no service reads the file, or if the file has never changed. */
export function serviceJson(status: ServiceStatus | undefined): GoJson {
  if (status === undefined) return null;
  return {
    name: status.name,
    at: timeJson(status.at),
    ...snakeCase(status, 'revision', 'status', 'reason', 'output'),
    steps: status.steps.map((step) => snakeCase(step, 'type', 'ok', 'text', 'durationMs')),
    restored: serviceJson(status.restored),
  };
}
