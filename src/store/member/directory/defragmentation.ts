import type { Core } from '../core.js';

/**
 * Returns free space in the state's file to the disk by switching to a compact copy. The member keeps running
 * meanwhile.
 */
export class Defragmentation {
  readonly #parts: Core;
  #running: Promise<void> | undefined;

  constructor(parts: Core) {
    this.#parts = parts;
  }

  /** A call during a defragmentation waits for the one in progress. */
  run(): Promise<void> {
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #run(): Promise<void> {
    const { store, states, log } = this.#parts;
    const before = store.size().total;
    await store.replaceBackend(() => this.#copy());
    await states.forget();
    log.info({ before, after: store.size().total }, 'defragmented the state');
  }

  async #copy() {
    const { states, halt } = this.#parts;
    try {
      return await states.defragment();
    } catch (error) {
      // It is unknown which state is the live one.
      if (states.isUncertain) halt.because(error);
      throw error;
    }
  }
}
