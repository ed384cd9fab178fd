import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { trackChild } from '../cleanup.js';
import { withTimeout } from '../timeout.js';

const STOP_TIMEOUT_MS = 10_000;
const MAX_OUTPUT = 1 << 20;

/** A program with all processes that it starts. They are stopped together. */
export class ProcessGroup {
  readonly #child: ChildProcess;
  readonly #name: string;
  #output = '';

  constructor(command: string, args: readonly string[], cwd: string) {
    this.#name = command;
    this.#child = spawn(command, args, { cwd, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    trackChild(this.#child, () => this.#signal('SIGKILL'));
    const capture = (chunk: Buffer | Error): void => {
      this.#output = (this.#output + chunk.toString()).slice(-MAX_OUTPUT);
    };
    this.#child.stdout?.on('data', capture);
    this.#child.stderr?.on('data', capture);
    this.#child.on('error', capture);
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get output(): string {
    return this.#output;
  }

  get running(): boolean {
    const { pid, exitCode, signalCode } = this.#child;
    return pid !== undefined && exitCode === null && signalCode === null;
  }

  /** PIDs of the child processes of the main process. */
  children(): readonly number[] {
    const { pid } = this.#child;
    try {
      const text = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
      return text.split(' ').filter(Boolean).map(Number);
    } catch {
      // The process has exited.
      return [];
    }
  }

  /** The proportional set size of the child processes, in which a shared page counts once. */
  childrenBytes(): number {
    return this.children().reduce((sum, pid) => sum + proportionalBytes(pid), 0);
  }

  /** Stops the main process, then kills the rest of its group. */
  async stop(): Promise<void> {
    if (this.running) {
      const exit = once(this.#child, 'exit');
      this.#child.kill('SIGTERM');
      await withTimeout(STOP_TIMEOUT_MS, `the exit of ${this.#name}`, exit).catch(() => {});
    }
    this.#signal('SIGKILL');
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    try {
      process.kill(-pid, signal);
    } catch {
      // The group has no processes left.
    }
  }
}

function proportionalBytes(pid: number): number {
  try {
    return (
      Number(/^Pss:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1] ?? 0) * 1024
    );
  } catch {
    // The process has exited.
    return 0;
  }
}
