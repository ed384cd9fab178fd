import { Readable } from 'node:stream';
import { messageOf, systemCode } from '../base/errors.js';
import { type Clock, sleep, unlessAborted, within } from '../io/clock.js';
import { withChildStartLock } from '../io/node/child-start.js';
import { endGroup } from './group.js';
import { Pipes } from './pipe.js';
import { Tail } from './tail.js';
import type { CommandOptions, CommandResult, CommandSpec, RunCommand } from './types.js';

const MAX_OUTPUT_BYTES = 64 * 1024;
const DEFAULT_KILL_GRACE_MS = 2_000;
/** How long output is still read after the child has exited: a grandchild may keep the pipe open forever. */
const DRAIN_MS = 100;

type Execa = typeof import('execa').execa;
type Ended = { readonly exitCode: number | null; readonly signal: string | null };
type Stopped = 'timeout' | 'cancelled';

/**
 * The real {@link RunCommand}. The child leads its own process group, so that a timeout also ends the processes that it
 * started. The run ends when the child exits: background processes keep running, and their output is read and
 * discarded, so that they neither block nor get a broken pipe.
 */
export function commandRunner(clock: Clock): RunCommand {
  const pipes = new Pipes();
  return async (spec, options) => {
    const start = clock.monotonicMs();
    const output = new Tail(MAX_OUTPUT_BYTES);
    const result = (outcome: string, exitCode?: number): CommandResult => ({
      ok: exitCode === 0 && outcome === 'exit 0',
      outcome,
      exitCode,
      output: output.text(),
      durationMs: clock.monotonicMs() - start,
    });
    if (options.signal?.aborted === true) return result('cancelled');
    const pipe = await pipes.open();
    try {
      // Imported on demand, because loading takes 60 ms and many runs need no command.
      const { execa } = await import('execa');
      const child = withChildStartLock(() => spawn(execa, spec, options, pipe?.input ?? 'pipe'));
      pipe?.closeInput();
      if (child.pid === undefined) {
        pipe?.output.destroy();
        const { cause, code } = await child;
        return result(spawnFailure(spec, code ?? systemCode(cause), messageOf(cause)));
      }
      // This promise settles when every pipe is closed, which may never happen; `exit` reports everything that matters.
      child.catch(() => {});
      const exit = new Promise<Ended>((resolve) => {
        child.once('exit', (exitCode, signal) => resolve({ exitCode, signal }));
      });
      const streams = [pipe?.output, child.stdout, child.stderr].filter((one) => one instanceof Readable);
      const take = (chunk: Buffer): void => {
        output.push(chunk);
        options.onOutput?.(chunk);
      };
      for (const stream of streams) stream.on('data', take);
      const drained = Promise.all(streams.map(endOf));

      const stopped = await stopOrExit(exit, options, clock);
      if (stopped !== undefined)
        await endGroup(child.pid, options.killGraceMs ?? DEFAULT_KILL_GRACE_MS, clock);
      const { exitCode, signal } = await exit;
      await Promise.race([drained, sleep(clock, DRAIN_MS)]);
      for (const stream of streams) release(stream.off('data', take));
      child.stdin?.destroy();

      if (stopped === 'cancelled') return result('cancelled');
      if (stopped === 'timeout') return result(`timed out after ${seconds(options.timeoutMs)}`);
      if (exitCode === null) return result(`killed by ${signal}`);
      return result(`exit ${exitCode}`, exitCode);
    } catch (error) {
      pipe?.closeInput();
      pipe?.output.destroy();
      return result(`can't run: ${messageOf(error)}`);
    }
  };
}

/** Not async: the child is itself a thenable, so returning it from an async function would wait for its exit. */
function spawn(execa: Execa, spec: CommandSpec, options: CommandOptions, output: number | 'pipe') {
  const [file = '', ...words] = typeof spec === 'string' ? ['/bin/sh', '-c', spec] : spec;
  return execa(file, words, {
    detached: true,
    cleanup: false,
    buffer: false,
    reject: false,
    // Any descriptor works, but the types know only those up to 9.
    stdout: output as 'pipe',
    stderr: output as 'pipe',
    ...(options.input === undefined ? { stdin: 'ignore' } : { input: options.input }),
    ...(options.env === undefined ? {} : { env: options.env }),
  });
}

/** Resolves with undefined when the child exits, or with the reason for ending it early. */
async function stopOrExit(
  exit: Promise<Ended>,
  { timeoutMs, signal }: CommandOptions,
  clock: Clock,
): Promise<Stopped | undefined> {
  const inTime = within(clock, timeoutMs, exit);
  const ended = await (signal === undefined ? inTime : unlessAborted(inTime, signal));
  if (ended !== undefined) return undefined;
  return signal?.aborted === true ? 'cancelled' : 'timeout';
}

function endOf(stream: Readable): Promise<void> {
  return new Promise((resolve) => {
    stream.once('close', resolve).once('error', () => resolve());
  });
}

/** Discards further output without keeping this process alive. */
function release(stream: Readable): void {
  stream.resume();
  if ('unref' in stream && typeof stream.unref === 'function') stream.unref();
}

function spawnFailure(spec: CommandSpec, code: string | undefined, message: string): string {
  const program = typeof spec === 'string' ? '/bin/sh' : (spec[0] ?? '');
  if (code === 'ENOENT') return `not found: ${program}`;
  if (code === 'EACCES') return `not executable: ${program}`;
  if (code === 'E2BIG') return `too many bytes of arguments and environment for ${program}`;
  return `can't run ${program}: ${message}`;
}

function seconds(ms: number): string {
  return ms < 1000 ? `${ms}ms` : `${ms / 1000}s`;
}
