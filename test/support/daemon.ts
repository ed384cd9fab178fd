import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { Child, type ChildOptions, type Exit, type Result, run, WAIT_MS } from './child.ts';
import { claimPort } from './ports.ts';
import { CONFETCTL, CONFETD, type CommandLine } from './programs.ts';

const ROOT = resolve(import.meta.dirname, '../..');

const directories: string[] = [];

/** Creates a temporary directory, which is removed after the test file. */
export function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'confetd-test-'));
  directories.push(directory);
  return directory;
}

/** Removes the directories that {@link scratch} created. */
export function removeScratch(): void {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
}

/** Writes files under a directory, creating parent directories as needed. */
export function writeFiles(directory: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}

/** Creates a scratch directory with these files. */
export function directoryWith(files: Readonly<Record<string, string>>): string {
  const directory = scratch();
  writeFiles(directory, files);
  return directory;
}

export { claimPort };

export interface DaemonOptions {
  /** By default {@link CONFETD}. */
  readonly program?: CommandLine;
  /** Extra flags. They come last, so they override the defaults. */
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The working directory, which also contains the data directory; by default a new temporary one. */
  readonly cwd?: string;
  readonly dataDir?: string;
  /** The URL to listen on for peers, instead of a free port. */
  readonly peerUrl?: string;
  /** URLs to advertise instead of the listen URLs, so that the member and cluster IDs don't depend on the ports. */
  readonly advertise?: { readonly client: string; readonly peer: string };
}

/** A single-member confetd process on free ports. */
export class Daemon {
  readonly clientPort: number;
  readonly peerPort: number;
  readonly dataDir: string;
  readonly cwd: string;
  readonly #options: DaemonOptions;
  #child: Child;

  private constructor(ports: readonly [number, number], cwd: string, options: DaemonOptions) {
    [this.clientPort, this.peerPort] = ports;
    this.cwd = cwd;
    this.dataDir = options.dataDir ?? join(cwd, 'data');
    this.#options = options;
    this.#child = this.#spawn();
  }

  /** Starts a daemon and waits until it is healthy. */
  static async start(options: DaemonOptions = {}): Promise<Daemon> {
    const daemon = await Daemon.spawn(options);
    await daemon.healthy();
    return daemon;
  }

  /** Starts a daemon without waiting for it, for tests that expect the start to fail. */
  static async spawn(options: DaemonOptions = {}): Promise<Daemon> {
    return new Daemon([await claimPort(), await claimPort()], options.cwd ?? scratch(), options);
  }

  /** `127.0.0.1:PORT` */
  get endpoint(): string {
    return `127.0.0.1:${this.clientPort}`;
  }

  get url(): string {
    return `http://${this.endpoint}`;
  }

  get process(): Child {
    return this.#child;
  }

  /** Resolves once /health reports success. Rejects with the output on timeout, or if the process exits first. */
  async healthy(timeoutMs = 60_000): Promise<void> {
    const child = this.#child;
    await eventually(
      async () => {
        if (!child.running) throw new PermanentError(`confetd ended:\n${child.output}`);
        const response = await fetch(`${this.url}/health`, { signal: AbortSignal.timeout(2_000) });
        if (!(await response.text()).includes('"true"')) throw new Error('not healthy');
      },
      { timeoutMs, what: () => `no healthy confetd:\n${child.output}` },
    );
  }

  /** Sends SIGKILL. The daemon keeps its data and ports. */
  kill(): Promise<Exit> {
    return this.#child.end('SIGKILL');
  }

  /** Shuts the daemon down gracefully with SIGTERM. */
  stop(): Promise<Exit> {
    return this.#child.end('SIGTERM');
  }

  /** Starts the daemon again after {@link kill} or {@link stop}, with the same directory and ports. */
  async restart(): Promise<void> {
    this.#child = this.#spawn();
    await this.healthy();
  }

  /**
   * Runs confetctl inside the test process, which is ten times faster than spawning it. To run the real executable, use
   * the function {@link runConfetctl}.
   */
  async confetctl(...args: readonly string[]): Promise<Result> {
    const { confetctl: runHere } = await import('./confetctl.ts');
    const { exitCode, stdout, stderr } = await runHere(['--endpoints', this.endpoint, ...args]);
    return { code: exitCode, signal: null, stdout: Buffer.from(stdout, 'latin1').toString('utf8'), stderr };
  }

  #spawn(): Child {
    const listen = (port: number): string => `http://127.0.0.1:${port}`;
    const client = listen(this.clientPort);
    const peer = this.#options.peerUrl ?? listen(this.peerPort);
    const { advertise = { client, peer }, args = [], env, program = CONFETD } = this.#options;
    return new Child(
      ...withArguments(program, [
        ...['--data-dir', this.dataDir],
        ...['--listen-client-urls', client, '--advertise-client-urls', advertise.client],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', advertise.peer],
        ...args,
      ]),
      { cwd: this.cwd, ...(env === undefined ? {} : { env }) },
    );
  }
}

/** Spawns confetd with exactly these arguments. */
export function spawnConfetd(args: readonly string[], options: ChildOptions = {}): Child {
  return new Child(...withArguments(CONFETD, args), options);
}

export function runConfetd(
  args: readonly string[],
  options: ChildOptions & { readonly timeoutMs?: number } = {},
): Promise<Result> {
  return run(...withArguments(CONFETD, args), options);
}

/** Runs confetctl as a process. `confetctl` in confetctl.ts runs it in this one. */
export function runConfetctl(
  args: readonly string[],
  options: ChildOptions & { readonly timeoutMs?: number } = {},
): Promise<Result> {
  return run(...withArguments(CONFETCTL, args), options);
}

export function spawnConfetctl(args: readonly string[], options: ChildOptions = {}): Child {
  return new Child(...withArguments(CONFETCTL, args), options);
}

/** The first two parameters of {@link run}, {@link Child} and `spawn`. */
export function withArguments([program, ...first]: CommandLine, args: readonly string[]): [string, string[]] {
  if (!existsSync(join(ROOT, 'dist/main/confetd.cjs'))) throw new Error('dist/ is missing: npm run build');
  return [program, [...first, ...args]];
}

/** Makes {@link eventually} fail at once instead of retrying. */
class PermanentError extends Error {}

export interface WaitOptions {
  readonly timeoutMs?: number;
  readonly what?: () => string;
}

/**
 * Retries `attempt` until it doesn't throw, for state that can only be polled, such as another program's file or port.
 * The delay grows with the duration of an attempt, so that polling doesn't starve the process under test of CPU.
 */
export async function eventually<T>(attempt: () => T | Promise<T>, options: WaitOptions = {}): Promise<T> {
  const { timeoutMs = WAIT_MS, what } = options;
  const deadline = Date.now() + timeoutMs;
  for (;;) {
    const startMs = performance.now();
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof PermanentError) throw error;
      // The summary of a CI run shows only the message, not the cause.
      if (Date.now() > deadline)
        throw new Error(`not in ${timeoutMs} ms: ${what?.() ?? String(error)}`, { cause: error });
    }
    const elapsedMs = performance.now() - startMs;
    await new Promise((resolve) => setTimeout(resolve, Math.min(10 + 3 * elapsedMs, 100)));
  }
}

/** Polls a file until its content satisfies the predicate, and returns that content. */
export function waitForFile(
  path: string,
  predicate: (text: string) => boolean,
  options: WaitOptions = {},
): Promise<string> {
  const currentText = (): string => (existsSync(path) ? readFileSync(path, 'utf8') : '(no such file)');
  return eventually(
    () => {
      const text = readFileSync(path, 'utf8');
      if (!predicate(text)) throw new Error('not yet');
      return text;
    },
    { ...options, what: () => `${path} is still\n${currentText()}\n${options.what?.() ?? ''}` },
  );
}
