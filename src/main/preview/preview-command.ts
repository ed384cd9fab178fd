import type { FlagSet } from '../../lib/flags/index.js';
import { flagLines } from '../../lib/flags/index.js';
import { ConfetdError, messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import { writeStderr, writeStdout } from '../../lib/node/index.js';
import { printableJson } from '../../lib/text/index.js';
import type { Problem } from '../../render/confdir/index.js';
import { type PreviewLine, readPreviewLine } from '../flags/preview-flags.js';

export type Environment = Readonly<Record<string, string | undefined>>;

/** A command that shows or checks files without writing them. */
interface PreviewCommand<Flags extends FlagSet> {
  readonly name: string;
  readonly usage: string;
  readonly flags: Flags;
  /** Fails with `usage` if the flags contradict each other. */
  readonly check?: (line: PreviewLine<Flags>) => void;
  /** Returns the exit code. */
  readonly run: (line: PreviewLine<Flags>, env: Environment) => Promise<number>;
}

/** Runs such a command with its help and its errors. Returns the exit code. */
export async function runPreviewCommand<Flags extends FlagSet>(
  { name, usage, flags, check, run }: PreviewCommand<Flags>,
  argv: readonly string[],
  env: Environment,
): Promise<number> {
  let line: PreviewLine<Flags> | undefined;
  try {
    line = readPreviewLine(flags, argv, env);
    if (line !== undefined) check?.(line);
  } catch (error) {
    writeStderr(`confetd ${name}: ${messageOf(error)}\nTry confetd ${name} --help.\n`);
    return 1;
  }
  if (line === undefined) {
    writeStdout(`${usage}\nFlags:\n${flagLines(flags)}`);
    return 0;
  }
  toleratesClosedPipe();
  try {
    return await run(line, env);
  } catch (error) {
    const message = messageOf(error);
    if (line.own.output === 'json')
      print({ ok: false, files: [], errors: [{ file: '', line: 0, column: 0, message }] });
    else writeStderr(`confetd: ${message}\n`);
    return 1;
  }
}

/** Writes one JSON document, which is all that goes to standard output. */
export function print(document: {
  readonly ok: boolean;
  readonly files: readonly object[];
  readonly errors: readonly Omit<Problem, 'severity'>[];
  readonly [more: string]: unknown;
}): void {
  writeStdout(`${printableJson(JSON.stringify(document, null, 2))}\n`);
}

/** Writes warnings and errors to standard error as plain messages for the user. */
export function sentenceLog(): Log {
  const say = (fields: object, message: string): void => {
    const error = 'error' in fields && typeof fields.error === 'string' ? `: ${fields.error}` : '';
    writeStderr(`confetd: ${message}${error}\n`);
  };
  const silent = (): void => undefined;
  return { debug: silent, info: silent, warn: say, error: say };
}

/** Aborts on SIGINT and SIGTERM. Returns a function that removes the signal handlers. */
export function endedBySignals(abort: AbortController): () => void {
  const end = (signal: NodeJS.Signals): void =>
    abort.abort(new ConfetdError('cancelled', `interrupted by ${signal}`));
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, end);
  return () => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.off(signal, end);
  };
}

/** Ignores a pipe that the reader closes early, as in `confetd render | head`. */
export function toleratesClosedPipe(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    process.exit(0);
  });
}
