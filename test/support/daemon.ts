import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { Child, type ChildOptions, type Exit, type Result, run, WAIT_MS } from './child.js';

const ROOT = resolve(import.meta.dirname, '../..');
export const CONFETD = join(ROOT, 'bin/confetd.cjs');
export const CONFETCTL = join(ROOT, 'bin/confetctl.cjs');

const directories: string[] = [];

/** A directory that is gone after the test file. */
export function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'confetd-test-'));
  directories.push(directory);
  return directory;
}

/** Removes what {@link scratch} has made. */
export function removeScratch(): void {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
}

/** Writes files below a directory, making the directories they are in. */
export function writeFiles(directory: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}

// Below the range from which the kernel takes ports for outgoing connections, and each worker its own.
const PORTS_PER_WORKER = 2_500;
const BASE_PORT = 12_000 + Number(process.env.VITEST_POOL_ID ?? '1') * PORTS_PER_WORKER;
let claimed = Math.floor(Math.random() * PORTS_PER_WORKER);

/** A TCP port on loopback that nothing listens on, and that no other test of this worker is given soon. */
export async function claimPort(): Promise<number> {
  for (let attempt = 0; attempt < 200; attempt++) {
    const port = BASE_PORT + (claimed++ % PORTS_PER_WORKER);
    const server = createServer();
    server.listen(port, '127.0.0.1');
    const free = await Promise.race([
      once(server, 'listening').then(() => true),
      once(server, 'error').then(() => false),
    ]).catch(() => false);
    if (!free) continue;
    server.close();
    await once(server, 'close');
    return port;
  }
  throw new Error('no free port');
}

export interface DaemonOptions {
  /** Go last, so they win over the defaults. */
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Where it runs, and where its data goes; a new directory unless given. */
  readonly cwd?: string;
  readonly dataDir?: string;
  /** Told to clients and members instead of where it really listens: makes identities that don't depend on ports. */
  readonly advertise?: { readonly client: string; readonly peer: string };
}

/** One confetd with a member, on free ports, as its own process. */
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

  /** Resolves once it serves and is healthy. */
  static async start(options: DaemonOptions = {}): Promise<Daemon> {
    const daemon = await Daemon.spawn(options);
    await daemon.healthy();
    return daemon;
  }

  /** Without waiting: for daemons that are meant to refuse. */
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

  /** Resolves once /health says so; rejects with what was printed when the process ends first, or after the bound. */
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

  /** kill -9. Data and ports stay. */
  kill(): Promise<Exit> {
    return this.#child.end('SIGKILL');
  }

  /** In good order. */
  stop(): Promise<Exit> {
    return this.#child.end('SIGTERM');
  }

  /** After {@link kill} or {@link stop}: the same directory and ports. */
  async restart(): Promise<void> {
    this.#child = this.#spawn();
    await this.healthy();
  }

  /**
   * Runs confetctl in the process of the test, which takes a tenth of the time of a process of its own. The program
   * itself is {@link confetctl}.
   */
  async confetctl(...args: readonly string[]): Promise<Result> {
    const { confetctl: runHere } = await import('./confetctl.js');
    const { exitCode, stdout, stderr } = await runHere(['--endpoints', this.endpoint, ...args]);
    return { code: exitCode, signal: null, stdout: Buffer.from(stdout, 'latin1').toString('utf8'), stderr };
  }

  #spawn(): Child {
    const listen = (port: number): string => `http://127.0.0.1:${port}`;
    const client = listen(this.clientPort);
    const peer = listen(this.peerPort);
    const { advertise = { client, peer }, args = [], env } = this.#options;
    return spawnConfetd(
      [
        ...['--data-dir', this.dataDir],
        ...['--listen-client-urls', client, '--advertise-client-urls', advertise.client],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', advertise.peer],
        ...args,
      ],
      { cwd: this.cwd, ...(env === undefined ? {} : { env }) },
    );
  }
}

/** A confetd of any kind. */
export function spawnConfetd(args: readonly string[], options: ChildOptions = {}): Child {
  return new Child(process.execPath, [built(CONFETD), ...args], options);
}

export function runConfetd(
  args: readonly string[],
  options: ChildOptions & { readonly timeoutMs?: number } = {},
): Promise<Result> {
  return run(process.execPath, [built(CONFETD), ...args], options);
}

export function confetctl(
  args: readonly string[],
  options: ChildOptions & { readonly timeoutMs?: number } = {},
): Promise<Result> {
  return run(process.execPath, [built(CONFETCTL), ...args], options);
}

export function spawnConfetctl(args: readonly string[], options: ChildOptions = {}): Child {
  return new Child(process.execPath, [built(CONFETCTL), ...args], options);
}

function built(program: string): string {
  if (!existsSync(join(ROOT, 'dist/main/confetd.cjs'))) throw new Error('dist/ is missing: npm run build');
  return program;
}

/** Thrown inside {@link eventually}: trying again is in vain. */
class PermanentError extends Error {}

export interface WaitOptions {
  readonly timeoutMs?: number;
  readonly what?: () => string;
}

/**
 * Tries until it doesn't throw: for states that only polling shows, such as another program's file or port. Pauses longer
 * after attempts that take long, or they would use the processor time that others need to get there.
 */
export async function eventually<T>(attempt: () => T | Promise<T>, options: WaitOptions = {}): Promise<T> {
  const { timeoutMs = WAIT_MS, what = () => '' } = options;
  const deadline = Date.now() + timeoutMs;
  for (;;) {
    const startMs = performance.now();
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof PermanentError) throw error;
      if (Date.now() > deadline) throw new Error(`not in ${timeoutMs} ms: ${what()}`, { cause: error });
    }
    const elapsedMs = performance.now() - startMs;
    await new Promise((resolve) => setTimeout(resolve, Math.min(10 + 3 * elapsedMs, 100)));
  }
}

/** Resolves with the file's text once it fits. */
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
