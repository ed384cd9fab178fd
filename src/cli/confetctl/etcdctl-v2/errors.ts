import type { HttpResponse } from '../../../lib/io/index.ts';
import { fieldsOf, parseJson } from '../../../lib/text/index.ts';
import { ExitError } from '../../exit-error.ts';

/** Exit codes of etcdctl's API 2. */
export const EXIT = {
  ok: 0,
  badArguments: 1,
  badConnection: 2,
  unknownCommand: 3,
  serverError: 4,
  unhealthy: 5,
} as const;

/** Creates etcdctl's error for a bad argument. Unlike the messages of `failure`, it has the prefix `Error:`. */
export function badArguments(message: string): ExitError {
  return new ExitError(EXIT.badArguments, `Error:  ${message}`);
}

export interface FailureInfo {
  /** Whether the server could not be reached, as opposed to responding with an error. */
  readonly unreachable?: boolean;
  /** Whether the store has answered with an error about the key. */
  readonly concernsKey?: boolean;
  /** Whether no other endpoint may be tried. */
  readonly isFinal?: boolean;
  /** The error of each endpoint, one per line. */
  readonly detail?: string;
}

/** A request that the server rejected, or to which no endpoint responded. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  readonly info: FailureInfo;

  constructor(message: string, info: FailureInfo = {}) {
    super(message);
    this.info = info;
  }

  /** Formats this error as etcdctl prints it. */
  toExitError(exitCode: number): ExitError {
    const { detail } = this.info;
    return new ExitError(exitCode, `Error:  ${this.message}${detail === undefined ? '' : `\n${detail}`}`);
  }
}

const MAX_EXPLANATION_LENGTH = 500;

/** What a response that isn't from the v2 API says: its JSON's `message`, or else its status and its first line. */
export function explanationOf({ status, text }: HttpResponse): string {
  const { message } = fieldsOf(parseJson(text));
  if (typeof message === 'string') return message;
  const line = /^\P{Cc}*/u.exec(text.slice(0, MAX_EXPLANATION_LENGTH))?.[0] ?? '';
  return `unexpected status code ${status}${line === '' ? '' : `: ${line}`}`;
}
