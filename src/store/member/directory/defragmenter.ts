import type { Log } from '../../../lib/io/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { DiskReserve } from './disk-reserve.ts';
import type { StateDirectory } from './state-directory.ts';

export interface DefragmenterDeps {
  readonly log: Log;
  readonly store: Pick<Store, 'replaceBackend' | 'size'>;
  readonly stateDirectory: Pick<StateDirectory, 'defragment' | 'isUncertain' | 'removePrevious'>;
  readonly reserve: Pick<DiskReserve, 'refill' | 'use'>;
  /** Halts the member. */
  readonly onFatalError: (error: unknown) => void;
}

/**
 * Returns free space in the database file to the disk by switching to a compact copy. The member keeps running
 * meanwhile.
 */
export class Defragmenter {
  readonly #deps: DefragmenterDeps;
  #running: Promise<void> | undefined;

  constructor(deps: DefragmenterDeps) {
    this.#deps = deps;
  }

  /** A call during a defragmentation waits for the one in progress. */
  run(): Promise<void> {
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #run(): Promise<void> {
    const { store, stateDirectory, reserve, log } = this.#deps;
    const before = store.size().total;
    await store.replaceBackend(() => this.#copy());
    await stateDirectory.removePrevious();
    await reserve.refill();
    log.info({ before, after: store.size().total }, 'defragmented the state');
  }

  async #copy() {
    const { stateDirectory, reserve, onFatalError } = this.#deps;
    try {
      return await reserve.use(() => stateDirectory.defragment());
    } catch (error) {
      // It is unknown whether the old database or its copy will be opened after a restart.
      if (stateDirectory.isUncertain) onFatalError(error);
      throw error;
    }
  }
}
