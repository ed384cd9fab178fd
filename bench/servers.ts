import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { peer as pathOf } from '../test/support/peers.ts';
import { claimPort } from '../test/support/ports.ts';
import { makeDirectory, removeDirectory, trackChild } from './cleanup.ts';
import { type Command, NODE_FLAGS, selected } from './distributions.ts';
import { LoadClient } from './grpc-load.ts';
import { PATHS, range } from './messages.ts';
import { sleep, withTimeout } from './timeout.ts';

export type ServerKind = 'confetd' | 'etcd';

const START_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 30_000;
const MAX_OUTPUT = 1 << 16;

/** A server under test with its own directory. */
export class Server {
  readonly kind: ServerKind;
  /** HOST:PORT. */
  readonly endpoint: string;
  readonly directory: string;
  readonly #peerPort: number;
  readonly #flags: () => readonly string[];
  readonly #command: Command;
  #process: ChildProcess | undefined;
  #output = '';

  private constructor(
    kind: ServerKind,
    directory: string,
    ports: [number, number],
    flags: () => readonly string[],
    command: Command = kind === 'etcd' ? [pathOf('etcd') ?? 'etcd'] : selected.confetd,
  ) {
    this.kind = kind;
    this.directory = directory;
    this.endpoint = `127.0.0.1:${ports[0]}`;
    this.#peerPort = ports[1];
    this.#flags = flags;
    this.#command = command;
  }

  /** Starts a new, empty server and waits until it serves. It only stores keys, unless confetd is given other flags. */
  static async start(kind: ServerKind, flags?: readonly string[], command?: Command): Promise<Server> {
    const server = await Server.prepare(
      kind,
      () => flags ?? (kind === 'confetd' ? ['--no-render'] : []),
      command,
    );
    try {
      await server.run();
    } catch (error) {
      await server.remove();
      throw error;
    }
    return server;
  }

  /**
   * Chooses ports and a directory without starting the server. The flags are added last, so they take precedence, and
   * may contain the ports of other servers. `command` replaces the usual program of this kind.
   */
  static async prepare(kind: ServerKind, flags: () => readonly string[], command?: Command): Promise<Server> {
    const directory = await makeDirectory(kind);
    return new Server(kind, directory, [await claimPort(), await claimPort()], flags, command);
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  get peerUrl(): string {
    return `http://127.0.0.1:${this.#peerPort}`;
  }

  get dataDirectory(): string {
    return join(this.directory, 'data');
  }

  /** Starts or restarts the server. Returns the milliseconds until a linearizable read succeeds. */
  async run(timeoutMs = START_TIMEOUT_MS): Promise<number> {
    const began = performance.now();
    const client = `http://${this.endpoint}`;
    const peer = this.peerUrl;
    const flags = [
      '--name=bench',
      `--data-dir=${this.dataDirectory}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=bench=${peer}`,
      '--quota-backend-bytes=8589934592',
      ...this.#flags(),
    ];
    const [command, ...args] = this.#command;
    const child = spawn(command, [...args, ...flags], {
      stdio: ['ignore', 'pipe', 'pipe'],
      cwd: this.directory,
    });
    trackChild(child);
    this.#process = child;
    this.#output = '';
    const capture = (chunk: Buffer) => {
      this.#output = (this.#output + chunk.toString()).slice(-MAX_OUTPUT);
    };
    child.stdout?.on('data', capture);
    child.stderr?.on('data', capture);
    child.once('error', capture);
    for (;;) {
      if (child.pid === undefined) throw new Error(`${command} can't be started`);
      if (this.#hasExited) throw new Error(`${this.kind} exited immediately:\n${this.#output.slice(-4_000)}`);
      if (performance.now() - began > timeoutMs) {
        throw new Error(`${this.kind} doesn't serve:\n${this.#output.slice(-4_000)}`);
      }
      if (await this.#serves()) return performance.now() - began;
      await sleep(2);
    }
  }

  async #serves(): Promise<boolean> {
    let probe: LoadClient | undefined;
    try {
      probe = await LoadClient.connect(this.endpoint, 1, { timeoutMs: 1000 });
      await withTimeout(1000, 'a first read', probe.call(PATHS.range, range('bench')));
      return true;
    } catch {
      return false;
    } finally {
      probe?.close();
    }
  }

  get running(): boolean {
    return !this.#hasExited;
  }

  get #hasExited(): boolean {
    const child = this.#process;
    return child === undefined || child.exitCode !== null || child.signalCode !== null;
  }

  /** Fails if the server doesn't exit. */
  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const child = this.#process;
    if (child?.pid === undefined || this.#hasExited) return;
    const exit = once(child, 'exit');
    child.kill(signal);
    await withTimeout(STOP_TIMEOUT_MS, `the exit of ${this.kind} after ${signal}`, exit);
  }

  async remove(): Promise<void> {
    // A profile is written only at a normal exit.
    await this.stop(NODE_FLAGS.length > 0 ? 'SIGTERM' : 'SIGKILL');
    await removeDirectory(this.directory);
  }

  /** Anonymous resident memory in bytes, without the pages of mapped files, which the kernel can drop. */
  anonymousBytes(): number {
    return this.#statusBytes('RssAnon');
  }

  /** The most resident memory since {@link resetPeakBytes}, with the pages of mapped files. */
  peakBytes(): number {
    return this.#statusBytes('VmHWM');
  }

  resetPeakBytes(): void {
    writeFileSync(`/proc/${this.pid}/clear_refs`, '5');
  }

  #statusBytes(field: string): number {
    const status = readFileSync(`/proc/${this.pid}/status`, 'utf8');
    const kilobytes = new RegExp(`${field}:\\s+(\\d+) kB`).exec(status)?.[1];
    if (kilobytes === undefined) throw new Error(`this kernel doesn't report ${field}`);
    return Number(kilobytes) * 1024;
  }

  /** Processor time since its start, in milliseconds. */
  cpuMs(): number {
    const stat = readFileSync(`/proc/${this.pid}/stat`, 'utf8');
    // After the name, which may contain spaces: utime and stime are the 12th and 13th field, in ticks of 10 ms.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return (Number(fields[11]) + Number(fields[12])) * 10;
  }

  /** The end of the server's output. */
  get output(): string {
    return this.#output;
  }
}

/** The version that a program prints, as MAJOR.MINOR.PATCH. */
export function programVersion(path: string, flag = '--version'): string {
  // nginx and consul-template write it to standard error.
  const text = execFileSync('sh', ['-c', '"$0" "$1" 2>&1', path, flag], { encoding: 'utf8' });
  return /\d+\.\d+\.\d+/.exec(text)?.[0] ?? 'unknown';
}
