import type { Processes, ProcessInfo } from './host.js';
import { processKey } from './process/tree.js';

/** The pressure is 1 at this many generations of old workers, or when they use this share of the memory. */
const MAX_GENERATIONS = 16;
const MAX_MEMORY_SHARE = 0.25;

/**
 * The workers that reloads have replaced, but that keep running until their last connection closes. They are remembered
 * at each reload, because not every service shows which of its workers are old.
 */
export class OldWorkers {
  readonly #processes: Processes;
  /** By process, the number of the reload that replaced it. */
  #generations = new Map<string, number>();
  #reloads = 0;

  constructor(processes: Processes) {
    this.#processes = processes;
  }

  /** Records a verified reload. `replaced` are all children of the main process from before it. */
  recordReload(replaced: readonly ProcessInfo[]): void {
    const generation = ++this.#reloads;
    const keys = replaced.map(processKey);
    this.#generations = new Map(keys.map((key) => [key, this.#generations.get(key) ?? generation]));
  }

  /** See Preparation.pressure. */
  async pressure(main: ProcessInfo): Promise<number> {
    const processes = this.#processes;
    // Other programs, such as Apache's piped loggers, aren't workers.
    const workers = (await processes.children(main.pid)).filter(
      (child) => child.program === main.program && this.#generations.has(processKey(child)),
    );
    if (workers.length === 0) return 0;
    const generations = new Set(workers.map((worker) => this.#generations.get(processKey(worker))));
    const sizes = await Promise.all(workers.map(({ pid }) => processes.memoryBytes(pid)));
    const share = sizes.reduce((sum, size) => sum + size, 0) / (await processes.memoryLimitBytes(main.pid));
    return Math.max(generations.size / MAX_GENERATIONS, share / MAX_MEMORY_SHARE);
  }
}
