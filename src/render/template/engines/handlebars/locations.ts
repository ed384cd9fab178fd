import { ConfetdError, messageOf } from '../../../../lib/index.js';
import { FunctionError, summaryAt } from '../../function.js';
import { MissingLookups } from '../../lookups.js';

/** A position in a template; line and column start at 1. `text` is the source text there, for errors. */
export interface SourceLocation {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly text: string;
  /** For each value that is passed here, what to append to the error if it is absent. */
  readonly absentHints?: readonly (string | undefined)[];
}

/** The name of a partial that a file includes, and the position that includes it. */
export interface PartialReference {
  readonly name: string;
  readonly location: SourceLocation;
}

/**
 * The positions of a compiled template's calls, which refer to them by ID. A template and its partials share one
 * table.
 */
export class LocationTable {
  readonly #locations: SourceLocation[] = [];

  add(location: SourceLocation): number {
    return this.#locations.push(location) - 1;
  }

  at(id: number): SourceLocation {
    return this.#locations[id] ?? { file: '', line: 0, column: 0, text: '' };
  }
}

/** Creates a `template` error that begins with its position. */
export function templateError(location: SourceLocation, message: string, cause?: unknown): ConfetdError {
  const { file, line, column } = location;
  const position = `${file}:${line}:${column}`;
  const summary = summaryAt(location.text === '' ? position : `${position}: ${location.text}`, cause);
  return new ConfetdError('template', `${position}: ${message}`, {
    cause,
    summary,
    position: { file, line, column },
  });
}

/**
 * Adds the position to an error that was thrown during a call. Errors that already have one, or that request a lookup,
 * are returned unchanged.
 */
export function withPosition(error: unknown, location: SourceLocation, callee: string): Error {
  if (error instanceof ConfetdError || error instanceof MissingLookups) return error;
  const prefix = callee === '' ? '' : `${callee}: `;
  if (error instanceof FunctionError) return templateError(location, prefix + error.message, error);
  if (error instanceof RangeError)
    return templateError(location, `${prefix}too deeply nested, or too large`, error);
  return templateError(location, prefix + messageOf(error), error);
}
