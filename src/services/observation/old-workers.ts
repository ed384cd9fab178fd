import type { WorkerSlots } from '../drivers/driver.ts';
import type { Processes, ProcessInfo } from '../os/operating-system.ts';
import { processKey, workersOf } from '../process/tree.ts';
import type { Pressure } from '../types.ts';

/** The level of the pressure is 1 when old workers take this share of the memory, or of the slots that they could take. */
const MEMORY_SHARE = 0.25;
const SLOT_SHARE = 0.5;

/**
 * How many slots a change has to leave free for its rollback. The reserve is at most what old workers take, so that a
 * service that is too large for two reloads at once can still be changed.
 */
export function rollbackReserve({ needed, old }: WorkerSlots): number {
  return Math.min(needed, old);
}

/**
 * The workers that reloads have replaced, but that keep running until their last connection closes. They are remembered
 * at each reload, because not every service shows which of its workers are old.
 */
export class OldWorkers {
  readonly #processes: Processes;
  #replaced: ReadonlySet<string> = new Set();

  constructor(processes: Processes) {
    this.#processes = processes;
  }

  /** Records a verified reload. `replaced` are all children of the main process from before it. */
  recordReload(replaced: readonly ProcessInfo[]): void {
    this.#replaced = new Set(replaced.map(processKey));
  }

  /** `slots` is undefined for a service without a known limit of processes. */
  async pressure(main: ProcessInfo, slots: WorkerSlots | undefined): Promise<Pressure> {
    const ofMemory = (await this.#memoryShare(main)) / MEMORY_SHARE;
    // Waiting is of no use for a reload that wouldn't fit even without old workers. Such a reload is refused.
    if (slots === undefined || slots.old === 0 || slots.needed > slots.free + slots.old)
      return { level: ofMemory, resource: 'memory' };
    const { free, old, needed } = slots;
    const ofSlots = old / (old + Math.max(0, free - needed)) / SLOT_SHARE;
    return {
      level: Math.max(ofMemory, ofSlots),
      resource: ofSlots > ofMemory ? 'processes' : 'memory',
      isFull: free < needed + rollbackReserve(slots),
    };
  }

  async #memoryShare(main: ProcessInfo): Promise<number> {
    const processes = this.#processes;
    const old = (await workersOf(main, processes)).filter((one) => this.#replaced.has(processKey(one)));
    if (old.length === 0) return 0;
    return (
      (await processes.memoryBytes(old.map(({ pid }) => pid))) / (await processes.memoryLimitBytes(main.pid))
    );
  }
}
