// Finds lines in a file of helpers, for errors.

import { inspect, types } from 'node:util';
import { positionAt, truncated } from '../../lib/text/index.ts';

const MAX_MESSAGE_LENGTH = 1000;

export interface HelperSource {
  readonly path: string;
  readonly text: string;
}

/** The line at which a function is defined; 1 if it comes from another file. */
export function lineOfFunction({ text }: HelperSource, fn: unknown): number {
  return positionAt(text, Math.max(0, text.indexOf(Function.prototype.toString.call(fn)))).line;
}

/** The innermost line of the file in the stack of an error, or that of a syntax error; undefined if it has none. */
export function lineOfError({ path }: HelperSource, thrown: unknown): number | undefined {
  const [, after] = types.isNativeError(thrown) ? String(thrown.stack).split(`${path}:`, 2) : [];
  return Number.parseInt(after ?? '', 10) || undefined;
}

/** Describes whatever a helper has thrown, which needn't be an error. */
export function describeThrown(thrown: unknown): string {
  const text = types.isNativeError(thrown)
    ? `${thrown.name}: ${thrown.message}`
    : `it threw ${inspect(thrown)}`;
  return truncated(text, MAX_MESSAGE_LENGTH);
}
