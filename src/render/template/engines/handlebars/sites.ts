import { ConfetdError, messageOf } from '../../../../lib/index.js';
import { FunctionError, summaryAt } from '../../function.js';
import { MissingLookups } from '../../lookups.js';

/** A position in a template; line and column start at 1. `text` is the source text there, for errors. */
export interface Site {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly text: string;
}

/** The name of a partial that a file includes, and the position that includes it. */
export interface PartialReference {
  readonly name: string;
  readonly site: Site;
}

/**
 * The positions of a compiled template's calls, which refer to them by number. A template and its partials share one
 * table.
 */
export class Sites {
  readonly #sites: Site[] = [];

  add(site: Site): number {
    return this.#sites.push(site) - 1;
  }

  at(number: number): Site {
    return this.#sites[number] ?? { file: '', line: 0, column: 0, text: '' };
  }
}

/** Creates a `template` error that begins with its position. */
export function templateError(site: Site, message: string, cause?: unknown): ConfetdError {
  const position = `${site.file}:${site.line}:${site.column}`;
  const summary = summaryAt(site.text === '' ? position : `${position}: ${site.text}`, cause);
  return new ConfetdError('template', `${position}: ${message}`, { cause, summary });
}

/**
 * Adds the position to an error that was thrown during a call. Errors that already have one, or that request a lookup,
 * are returned unchanged.
 */
export function withPosition(error: unknown, site: Site, callee: string): Error {
  if (error instanceof ConfetdError || error instanceof MissingLookups) return error;
  const prefix = callee === '' ? '' : `${callee}: `;
  if (error instanceof FunctionError) return templateError(site, prefix + error.message, error);
  if (error instanceof RangeError)
    return templateError(site, `${prefix}too deeply nested, or too large`, error);
  return templateError(site, prefix + messageOf(error), error);
}
