import { spawn } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { listKeyFiles } from '../../src/backends/index.ts';
import type { CliDeps, CommandExit } from '../../src/cli/confetctl/invocation/deps.ts';
import { runConfetctl } from '../../src/cli/confetctl/run.ts';
import type { Timer } from '../../src/lib/io/clock.ts';
import { findLocalSockets } from '../../src/lib/local-socket/index.ts';
import { nodeDns } from '../../src/lib/net/dns.ts';
import { NodeClock } from '../../src/lib/node/clock.ts';
import { NodeRandom } from '../../src/lib/node/random.ts';

export interface Run {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Knows where each pending timer was set. */
class TracingClock extends NodeClock {
  readonly pending = new Set<Error>();

  override schedule(delayMs: number, task: () => void): Timer {
    const origin = new Error(`a timer of ${delayMs} ms has outlived its command`);
    this.pending.add(origin);
    const timer = super.schedule(delayMs, () => {
      this.pending.delete(origin);
      task();
    });
    return {
      cancel: () => {
        this.pending.delete(origin);
        timer.cancel();
      },
    };
  }
}

/**
 * confetctl, running in this process: gives access to its output, its standard input and its signals. `result` rejects if
 * the command leaves a timer behind.
 */
export class RunningCommand {
  readonly #stdin: (Buffer | string)[] = [];
  readonly #abort = new AbortController();
  readonly #clock = new TracingClock();
  #stdout: Buffer[] = [];
  #stderr = '';
  #closed = false;
  #signalled = (_signal: NodeJS.Signals): void => {};
  #wakeReader = (): void => {};
  #waiting: { readonly condition: () => boolean; readonly resolve: () => void }[] = [];
  readonly result: Promise<Run>;

  constructor(
    argv: readonly string[],
    env: Readonly<Record<string, string>> = {},
    more: Partial<CliDeps> = {},
  ) {
    this.result = runConfetctl(argv, { ...this.#deps(env), ...more }).then(async (exitCode) => {
      const run = { exitCode, stdout: this.stdout, stderr: this.stderr };
      this.#closed = true;
      this.#wake();
      // Requests that were cancelled at the end cancel their timers a moment later.
      await this.#clock.yield();
      for (const origin of this.#clock.pending) throw origin;
      return run;
    });
  }

  get stdout(): string {
    return Buffer.concat(this.#stdout).toString('latin1');
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** Resolves once standard output contains the text. */
  async printed(text: string): Promise<void> {
    await this.#until(() => this.stdout.includes(text));
  }

  async printedOnStderr(text: string): Promise<void> {
    await this.#until(() => this.#stderr.includes(text));
  }

  write(text: string | Buffer): void {
    this.#stdin.push(text);
    this.#wakeReader();
  }

  end(): void {
    this.#closed = true;
    this.#wakeReader();
  }

  interrupt(): void {
    this.#abort.abort();
  }

  /** Sends a signal to a command that listens for them. */
  signal(signal: NodeJS.Signals): void {
    this.#signalled(signal);
  }

  #until(condition: () => boolean): Promise<void> {
    if (condition()) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ condition, resolve }));
  }

  #wake(): void {
    for (const waiter of this.#waiting.filter(({ condition }) => condition())) waiter.resolve();
  }

  #deps(env: Readonly<Record<string, string>>): CliDeps {
    const onOutput = (chunk: Buffer): void => {
      this.#stdout.push(chunk);
      this.#wake();
    };
    return {
      program: 'confetctl',
      clock: this.#clock,
      random: new NodeRandom(),
      dns: nodeDns,
      env,
      stdin: this.#input(),
      stdout: async (output) => onOutput(Buffer.isBuffer(output) ? output : Buffer.from(output, 'utf8')),
      stderr: async (text) => {
        this.#stderr += text;
        this.#wake();
      },
      isTerminal: false,
      readFile: () => Promise.reject(Object.assign(new Error('ENOENT'), { code: 'ENOENT' })),
      streamFile: (path) => createReadStream(path),
      listKeyFiles,
      localSockets: async () => (env.CONFETD_RUNTIME_DIR === undefined ? [] : await findLocalSockets(env)),
      // The client then finds out by itself whether the default endpoint answers.
      isListening: async () => true,
      foreignPortOwner: async () => undefined,
      snapshots: async () => (await import('../../src/main/adapters/snapshot-files.ts')).snapshotFiles,
      services: async () => {
        const { loadServiceDeps } = await import('../../src/main/adapters/service-deps.ts');
        const onSignal = (listener: (signal: NodeJS.Signals) => void): void => {
          this.#signalled = listener;
        };
        return { ...(await loadServiceDeps()), onSignal };
      },
      readTemplates: async (confdir) =>
        (await import('../../src/render/confdir/digest.ts')).readTemplateFiles(confdir),
      configDigest: async (confdir, ...others) =>
        (await import('../../src/render/confdir/digest.ts')).requireConfigDigest(
          confdir,
          new NodeClock(),
          ...others,
        ),
      operatingSystem: () => Promise.reject(new Error('this test has no host')),
      execute: (command, variables) => captured(command, variables, onOutput),
      account: async () => 'tester',
      interruptSignal: () => this.#abort.signal,
      interruptible: (task) => task(this.#abort.signal),
    };
  }

  async *#input(): AsyncGenerator<Buffer | string> {
    for (;;) {
      const next = this.#stdin.shift();
      if (next !== undefined) yield next;
      else if (this.#closed) return;
      else await new Promise<void>((resolve) => (this.#wakeReader = resolve));
    }
  }
}

/** Runs confetctl in this process, until it exits. */
export function confetctl(
  argv: readonly string[],
  input: string | Buffer = '',
  env: Readonly<Record<string, string>> = {},
): Promise<Run> {
  const running = new RunningCommand(argv, env);
  if (input !== '') running.write(input);
  running.end();
  return running.result;
}

/** Runs a real program until it exits. */
export async function program(
  path: string,
  argv: readonly string[],
  input = '',
  env: Readonly<Record<string, string>> = {},
): Promise<Run> {
  const child = spawn(path, argv, { env: { PATH: process.env.PATH ?? '', ...env } });
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => stdout.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => stderr.push(chunk));
  child.stdin.on('error', () => {});
  child.stdin.end(input);
  const exitCode = await new Promise<number>((resolve) => child.once('close', (code) => resolve(code ?? -1)));
  return {
    exitCode,
    stdout: Buffer.concat(stdout).toString('latin1'),
    stderr: Buffer.concat(stderr).toString('utf8'),
  };
}

/** Runs a long-lived program until `mark` appears in its output, and resolves with the output before it. */
export async function printedBefore(
  mark: RegExp,
  path: string,
  argv: readonly string[],
  env: Readonly<Record<string, string>>,
): Promise<string> {
  const child = spawn(path, argv, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  let stdout = '';
  child.stdout.setEncoding('latin1');
  for await (const chunk of child.stdout) {
    stdout += chunk;
    const at = stdout.search(mark);
    if (at === -1) continue;
    child.kill();
    return stdout.slice(0, at);
  }
  throw new Error(`${path} ${argv.join(' ')} ended without ${mark}:\n${stdout}`);
}

function captured(
  [path = '', ...argv]: readonly string[],
  env: Readonly<Record<string, string>>,
  onOutput: (chunk: Buffer) => void,
): Promise<CommandExit> {
  return new Promise((resolve) => {
    const child = spawn(path, argv, {
      env: { PATH: process.env.PATH ?? '', ...env },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    child.stdout.on('data', onOutput);
    child.once('error', (error) => resolve({ failure: error.message }));
    child.once('close', (code, signal) =>
      resolve(code === null ? { signal: signal ?? '' } : { exitCode: code }),
    );
  });
}
