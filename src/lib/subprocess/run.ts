import { messageOf, systemCode } from '../errors.ts';
import { type Clock, unlessAborted, withTimeout } from '../io/clock.ts';
import { spawnSpecOf } from './context.ts';
import type { Exit } from './exit.ts';
import { InputPipe, OutputPipe } from './pipe.ts';
import { killProcessGroup } from './process-group.ts';
import { crlfScript } from './script.ts';
import { loadSpawn, type Spawn } from './spawn.ts';
import type { CommandOptions, CommandSpec, RunCommand } from './types.ts';
import { signalAtExit } from './watchdog.ts';

const MAX_OUTPUT_BYTES = 64 * 1024;
const DEFAULT_KILL_GRACE_MS = 2_000;

type ChildExit = { readonly exitCode: number | null; readonly signal: string | null };
type StopReason = 'timeout' | 'cancelled';

/**
 * The real {@link RunCommand}. The child leads its own process group, so that a timeout also kills the processes that it
 * started. The run ends when the child exits. By default, background processes keep running, also after confetd has exited, and
 * their output is discarded.
 */
export function commandRunner(clock: Clock, spawn?: Spawn): RunCommand {
  return async (spec, options) => {
    const start = clock.monotonicMs();
    const output = new TailBuffer(MAX_OUTPUT_BYTES);
    const onOutput = (chunk: Buffer): void => {
      output.push(chunk);
      options.onOutput?.(chunk);
    };
    const ended = await run(spec, options, onOutput, clock, spawn).catch((error: unknown) =>
      spawnFailure(spawnSpecOf(spec, undefined, options.context).argv, error),
    );
    const isMissing = ended.type === 'notFound' || (ended.type === 'exited' && ended.code === 127);
    const script = isMissing ? crlfScript(spec) : undefined;
    const exit: Exit = script === undefined ? ended : { type: 'notStarted', ...script };
    const durationMs = clock.monotonicMs() - start;
    return { ok: exit.type === 'exited' && exit.code === 0, exit, output: output.text(), durationMs };
  };
}

/** Rejects if the command can't be started, or if its input throws. */
async function run(
  spec: CommandSpec,
  options: CommandOptions,
  onOutput: (chunk: Buffer) => void,
  clock: Clock,
  given: Spawn | undefined,
): Promise<Exit> {
  const spawn = given ?? (await loadSpawn());
  if (options.signal?.aborted === true) return { type: 'cancelled' };
  const { argv, env } = spawnSpecOf(spec, options.env, options.context);
  const pipe = new OutputPipe(onOutput);
  let stdoutPipe: OutputPipe | undefined;
  let stdinPipe: InputPipe | undefined;
  try {
    const { input } = options;
    const credentials = options.context?.credentials;
    if (credentials !== undefined) pipe.giveTo(credentials);
    const spawnWith = (stdin: number | 'ignore', stdout: number, stderr: number) =>
      spawn(argv, {
        detached: true,
        env,
        ...(options.uid !== undefined && { uid: options.uid }),
        ...(options.gid !== undefined && { gid: options.gid }),
        // Any descriptor works, but the types know only those up to 9.
        stdio: [stdin as 0, stdout as 1, stderr as 1],
      });
    const start = (stdout: number, stderr: number) => {
      if (input === undefined) return spawnWith('ignore', stdout, stderr);
      stdinPipe = new InputPipe(credentials);
      return stdinPipe.connect((stdin) => spawnWith(stdin, stdout, stderr));
    };
    const { child, failure } = pipe.connect((stderr) => {
      stdoutPipe = options.onStdout && new OutputPipe(options.onStdout);
      return stdoutPipe === undefined
        ? start(stderr, stderr)
        : stdoutPipe.connect((stdout) => start(stdout, stderr));
    });
    if (child.pid === undefined) throw await failure();
    const exit = new Promise<ChildExit>((resolve) => {
      // For a signal without a name, such as SIGRTMIN, Node.js 26.15 reports the exit code 0. So a check, a reload, a
      // hook or a supervised command that such a signal kills counts as successful, unless a shell waits for it, as in
      // `PROGRAM; exit $?`.
      child.once('exit', (exitCode, signal) => resolve({ exitCode, signal }));
    });
    if (input !== undefined) stdinPipe?.write(input);

    const cancelWatchdog = options.leavesNoProcesses ? signalAtExit(spawn, -child.pid, 'SIGKILL') : undefined;
    const stopped = await stopOrExit(exit, options, clock);
    if (stopped !== undefined || options.leavesNoProcesses)
      await killProcessGroup(child.pid, options.killGraceMs ?? DEFAULT_KILL_GRACE_MS, clock);
    cancelWatchdog?.();
    const { exitCode, signal } = await exit;

    if (stopped === 'cancelled') return { type: 'cancelled' };
    if (stopped === 'timeout') return { type: 'timedOut', timeoutMs: options.timeoutMs };
    // The command can't distinguish truncated input from complete input, so its exit code means nothing.
    if (stdinPipe?.error !== undefined) throw stdinPipe.error;
    if (exitCode === null) return { type: 'killed', signal: signal ?? '' };
    return { type: 'exited', code: exitCode };
  } finally {
    stdinPipe?.close();
    stdoutPipe?.close();
    pipe.close();
  }
}

/** Resolves with undefined when the child exits, or with the reason for killing it. */
async function stopOrExit(
  exit: Promise<ChildExit>,
  { timeoutMs, signal }: CommandOptions,
  clock: Clock,
): Promise<StopReason | undefined> {
  const inTime = withTimeout(clock, timeoutMs, exit);
  const exited = await (signal === undefined ? inTime : unlessAborted(inTime, signal));
  if (exited !== undefined) return undefined;
  return signal?.aborted === true ? 'cancelled' : 'timeout';
}

function spawnFailure([program = '']: readonly string[], error: unknown): Exit {
  const code = systemCode(error);
  if (code === 'ENOENT') return { type: 'notFound', program };
  if (code === 'EACCES') return { type: 'notExecutable', program };
  if (code === 'E2BIG') return { type: 'tooLarge', program };
  return { type: 'notStarted', program, error: messageOf(error) };
}

/** Keeps the last bytes of a stream of chunks in bounded memory. */
class TailBuffer {
  readonly #limit: number;
  readonly #chunks: Buffer[] = [];
  #size = 0;
  #isTruncated = false;

  constructor(limit: number) {
    this.#limit = limit;
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#size += chunk.length;
    // Drops whole chunks while the rest is sufficient, so at most one chunk more than the limit is kept.
    for (
      let first = this.#chunks[0];
      first !== undefined && this.#size - first.length >= this.#limit;
      first = this.#chunks[0]
    ) {
      this.#chunks.shift();
      this.#size -= first.length;
      this.#isTruncated = true;
    }
  }

  /** Returns the bytes as UTF-8 text, starting at a character boundary. */
  text(): string {
    let bytes = Buffer.concat(this.#chunks);
    const isTruncated = this.#isTruncated || bytes.length > this.#limit;
    if (bytes.length > this.#limit) bytes = bytes.subarray(bytes.length - this.#limit);
    let start = 0;
    while (isTruncated && start < 3 && ((bytes[start] ?? 0) & 0xc0) === 0x80) start++;
    return bytes.toString('utf8', start);
  }
}
