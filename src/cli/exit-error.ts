import { isRemoteEtcdError } from '../lib/index.ts';

/** The exit codes of etcdctl's API 3. */
export const EXIT = {
  ok: 0,
  error: 1,
  badConnection: 2,
  invalidInput: 3,
  badFeature: 4,
  interrupted: 5,
  /** Not etcdctl's: for `apply --exit-code`. */
  wouldChange: 6,
  badArguments: 128,
} as const;

/** Makes the program exit with this code, after printing the message on standard error. */
export class ExitError extends Error {
  override readonly name = 'ExitError';
  readonly exitCode: number;

  constructor(exitCode: number, message: string) {
    super(message);
    this.exitCode = exitCode;
  }
}

const NO_RENDERER = 'this server renders no files: it is etcd, or confetd with --no-render';

/** No endpoint of a command renders files. The program adds how to reach a daemon that does. */
export class NoRendererError extends ExitError {
  constructor(message = NO_RENDERER) {
    super(EXIT.error, message);
  }
}

export function exitCodeOf(error: unknown): number {
  if (error instanceof ExitError) return error.exitCode;
  // etcdctl logs in when it connects, so a wrong password counts as a connection failure.
  return isRemoteEtcdError(error, 'authFailed') ? EXIT.badConnection : EXIT.error;
}

/** Creates an error for exit code 1. An empty message isn't printed. */
export function failure(message = ''): ExitError {
  return new ExitError(EXIT.error, message);
}

export function onlyInEtcdctl(feature: string): ExitError {
  return new ExitError(
    EXIT.badFeature,
    `confetctl has no ${feature}: use stock etcdctl, which works with confetd`,
  );
}
