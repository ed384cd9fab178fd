import { errorLines } from '../../../services/index.ts';
import { lastLines } from './output.ts';

const SEVERITY = /\b(?:error|crit|alert|emerg|fatal|panic)\b/i;
const MAX_ERROR_CHARACTERS = 1_000;

/**
 * Shortens what a service has said during a reload or a start to its last lines. Its last error is kept too: a service
 * that can't start may go on to log its shutdown, and systemd adds lines of its own.
 */
export function lastLinesWithError(output: string): string {
  const last = lastLines(output);
  const error = errorLines(output).findLast((line) => SEVERITY.test(line));
  if (error === undefined || SEVERITY.test(errorLines(last).join('\n'))) return last;
  return `${error.slice(0, MAX_ERROR_CHARACTERS)}\n${last}`;
}
