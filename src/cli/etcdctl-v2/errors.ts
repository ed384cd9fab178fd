import { ExitError } from '../exit-error.js';

/** Exit codes of etcdctl's API 2. */
export const EXIT = {
  ok: 0,
  badArguments: 1,
  badConnection: 2,
  serverError: 4,
  unhealthy: 5,
} as const;

/** The error that etcdctl prints for a bad argument. Other messages, made with `failure`, have no `Error:`. */
export function badArguments(message: string): ExitError {
  return new ExitError(EXIT.badArguments, `Error:  ${message}`);
}

export interface Reason {
  /** Whether the connection failed, not the server. */
  readonly unreachable?: boolean;
  /** Whether no other endpoint may be tried. */
  readonly final?: boolean;
  /** What went wrong at each endpoint, one a line. */
  readonly detail?: string;
}

/** A request that the server refused, or that no endpoint answered. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  readonly reason: Reason;

  constructor(message: string, reason: Reason = {}) {
    super(message);
    this.reason = reason;
  }

  /** Ends the command with this error, as etcdctl prints it. */
  exit(exitCode: number): ExitError {
    const { detail } = this.reason;
    return new ExitError(exitCode, `Error:  ${this.message}${detail === undefined ? '' : `\n${detail}`}`);
  }
}
