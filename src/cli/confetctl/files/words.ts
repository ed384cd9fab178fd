import { formatDuration } from '../../../lib/index.js';
import type { GoJson } from '../../../lib/text/index.js';
import type { CommandStatus, RenderStatusResponse, ServiceStatus } from '../../../proto/generated/render.js';
import { EXIT, ExitError } from '../../exit-error.js';
import { snakeCase } from '../../output/json-line.js';

/** Formats the time since `unixMs`, such as `3m2s`. */
export function ago(unixMs: number, nowMs: number): string {
  const seconds = Math.max(0, Math.round((nowMs - unixMs) / 1000));
  return formatDuration(seconds * 1000);
}

/** Formats a time, such as `2026-11-21T12:00:00Z`. */
export function instant(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** Joins the lines of an error into one. */
export function oneLine(text: string): string {
  return text.replace(/\s*\n\s*/g, '; ');
}

/** Null if the event has never happened. */
export function timeJson(unixMs: number): GoJson {
  return unixMs === 0 ? null : new Date(unixMs).toISOString();
}

/** Null if the command has never run. */
export function commandJson(status: CommandStatus | undefined): GoJson {
  if (status === undefined || status.at === 0) return null;
  return {
    at: timeJson(status.at),
    ...snakeCase(status, 'revision', 'command', 'ok', 'outcome', 'durationMs'),
  };
}

/** Null if no service reads the file, or if it has never changed. */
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

/** Selects the output of commands that support only text and JSON for --write-out. */
export function textOrJson<T>(name: string, text: T, json: T): T {
  if (name === 'simple' || name === 'table') return text;
  if (name === 'json') return json;
  throw new ExitError(EXIT.badFeature, `${name} not supported as output format`);
}

/**
 * Describes the source, such as `source etcdv3 at revision 57, seen 12s ago: lost since 2026-11-21T12:00:00Z (3m2s):
 * h:2379: connection refused`.
 */
export function sourceLine(response: RenderStatusResponse, nowMs: number): string {
  const { source, sourceRevision, sourceRevisionAt, sourceState, sourceSince, sourceWhere, sourceError } =
    response;
  const seen = sourceRevisionAt === 0 ? '' : `, seen ${ago(sourceRevisionAt, nowMs)} ago`;
  const at = `source ${source} at revision ${sourceRevision}${seen}`;
  const since = `since ${instant(sourceSince)} (${ago(sourceSince, nowMs)})`;
  switch (sourceState) {
    case '':
      return at;
    case 'idle':
      return `source ${source}: no keys are needed`;
    case 'connected':
      return `${at}: connected to ${sourceWhere}`;
    case 'lost':
      return `${at}: lost ${since}: ${oneLine(sourceError)}`;
    default:
      return `${at}: ${sourceState} ${since}`;
  }
}
