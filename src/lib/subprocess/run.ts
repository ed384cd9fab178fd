import { messageOf, systemCode } from '../errors.js';
import { type Clock, unlessAborted, within } from '../io/clock.js';
import { endGroup } from './group.js';
import { loadPipeCalls, OutputPipe } from './pipe.js';
import { commandEnvironment } from './search-path.js';
import { loadSpawn } from './spawn.js';
import { Tail } from './tail.js';
import type { CommandOptions, CommandResult, CommandSpec, RunCommand } from './types.js';

const MAX_OUTPUT_BYTES = 64 * 1024;
const DEFAULT_KILL_GRACE_MS = 2_000;

type Ended = { readonly exitCode: number | null; readonly signal: string | null };
type Stopped = 'timeout' | 'cancelled';
type Outcome = Pick<CommandResult, 'outcome' | 'exitCode'>;

/**
 * The real {@link RunCommand}. The child leads its own process group, so that a timeout also ends the processes that it
 * started. The run ends when the child exits. Background processes keep running, also after confetd has exited, and
 * their output is discarded.
 */
export function commandRunner(clock: Clock): RunCommand {
  return async (spec, options) => {
    const start = clock.monotonicMs();
    const output = new Tail(MAX_OUTPUT_BYTES);
    const onOutput = (chunk: Buffer): void => {
      output.push(chunk);
      options.onOutput?.(chunk);
    };
    const { outcome, exitCode } = await run(spec, options, onOutput, clock).catch((error: unknown) =>
      withoutExitCode(spawnFailure(spec, error)),
    );
    const durationMs = clock.monotonicMs() - start;
    return { ok: exitCode === 0, outcome, exitCode, output: output.text(), durationMs };
  };
}

/** Rejects if the command can't be started. */
async function run(
  spec: CommandSpec,
  options: CommandOptions,
  onOutput: (chunk: Buffer) => void,
  clock: Clock,
): Promise<Outcome> {
  const [spawn, pipeCalls] = await Promise.all([loadSpawn(), loadPipeCalls()]);
  if (options.signal?.aborted === true) return withoutExitCode('cancelled');
  const [program = '', ...args] = typeof spec === 'string' ? ['/bin/sh', '-c', spec] : spec;
  const pipe = new OutputPipe(pipeCalls, onOutput);
  try {
    const { child, failure } = pipe.connect((writeEnd) =>
      spawn(program, args, {
        detached: true,
        cleanup: false,
        env: commandEnvironment(options.env),
        stdin: options.input === undefined ? 'ignore' : 'pipe',
        // Any descriptor works, but the types know only those up to 9.
        stdout: writeEnd as 1,
        stderr: writeEnd as 1,
      }),
    );
    if (child.pid === undefined) throw await failure();
    const exit = new Promise<Ended>((resolve) => {
      child.once('exit', (exitCode, signal) => resolve({ exitCode, signal }));
    });
    // A command may exit without reading its input.
    child.stdin?.on('error', () => {}).end(options.input);

    const stopped = await stopOrExit(exit, options, clock);
    if (stopped !== undefined) await endGroup(child.pid, options.killGraceMs ?? DEFAULT_KILL_GRACE_MS, clock);
    const { exitCode, signal } = await exit;

    if (stopped === 'cancelled') return withoutExitCode('cancelled');
    if (stopped === 'timeout') return withoutExitCode(`timed out after ${seconds(options.timeoutMs)}`);
    if (exitCode === null) return withoutExitCode(`killed by ${signal}`);
    return { outcome: `exit ${exitCode}`, exitCode };
  } finally {
    pipe.close();
  }
}

function withoutExitCode(outcome: string): Outcome {
  return { outcome, exitCode: undefined };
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

function spawnFailure(spec: CommandSpec, error: unknown): string {
  const code = systemCode(error);
  const program = typeof spec === 'string' ? '/bin/sh' : (spec[0] ?? '');
  if (code === 'ENOENT') return `not found: ${program}`;
  if (code === 'EACCES') return `not executable: ${program}`;
  if (code === 'E2BIG') return `too many bytes of arguments and environment for ${program}`;
  return `can't run ${program}: ${messageOf(error)}`;
}

function seconds(ms: number): string {
  return ms < 1000 ? `${ms}ms` : `${ms / 1000}s`;
}
