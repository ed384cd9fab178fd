import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { trackChild } from '../cleanup.ts';
import { sleep, withTimeout } from '../timeout.ts';

const STOP_TIMEOUT_MS = 10_000;
const MAX_OUTPUT = 1 << 20;
/** Processes are idle when they use at most `usedMs` of processor time within `forMs`. */
const IDLE = { usedMs: 10, forMs: 300, timeoutMs: 120_000 };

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
    return childrenOf(this.#child.pid);
  }

  /** The proportional set size of the child processes, in which a shared page counts once. */
  childrenBytes(): number {
    return this.children().reduce((sum, pid) => sum + proportionalBytes(pid), 0);
  }

  /** Stops the main process, then kills the rest of its group. */
  async stop(timeoutMs = STOP_TIMEOUT_MS): Promise<void> {
    if (this.running) {
      const exit = once(this.#child, 'exit');
      this.#child.kill('SIGTERM');
      await withTimeout(timeoutMs, `the exit of ${this.#name}`, exit).catch(() => {});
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

/** The processor time that these processes and their descendants have used, in steps of 10 ms. */
export function processorMs(pids: readonly (number | undefined)[]): number {
  return 10 * pids.reduce((sum: number, pid) => sum + processorTicks(pid), 0);
}

/** Waits until these processes and their descendants no longer use the processor. */
export async function untilIdle(pids: readonly (number | undefined)[]): Promise<void> {
  for (const deadline = performance.now() + IDLE.timeoutMs; performance.now() < deadline;) {
    const before = processorMs(pids);
    await sleep(IDLE.forMs);
    if (Math.abs(processorMs(pids) - before) <= IDLE.usedMs) return;
  }
  throw new Error(`the programs are still busy after ${IDLE.timeoutMs} ms`);
}

function childrenOf(pid: number | undefined): readonly number[] {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').split(' ').filter(Boolean).map(Number),
    );
  } catch {
    // The process has exited.
    return [];
  }
}

/** The processor time of a process and of all its descendants, including those that have exited. */
function processorTicks(pid: number | undefined): number {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // After the name, which may contain spaces: utime, stime, cutime and cstime are the 12th to 15th field.
    const own = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 15)
      .map(Number);
    return [...own, ...childrenOf(pid).map(processorTicks)].reduce((sum, ticks) => sum + ticks);
  } catch {
    // The process has exited.
    return 0;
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
