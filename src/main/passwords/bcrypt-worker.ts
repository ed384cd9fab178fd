import { Worker } from 'node:worker_threads';
import { messageOf } from '../../lib/index.js';
import type { Bcrypt } from '../../store/auth/index.js';
import { Calls } from '../rendering/calls.js';

/** Runs bcrypt in a separate thread, which starts with the first password. */
export class BcryptWorker implements Bcrypt {
  #calls: Calls<Bcrypt> | undefined;

  hash(password: string, cost: number): Promise<string> {
    return this.#thread().call('hash', password, cost);
  }

  matches(password: string, hash: string): Promise<boolean> {
    return this.#thread().call('matches', password, hash);
  }

  #thread(): Calls<Bcrypt> {
    if (this.#calls !== undefined) return this.#calls;
    const worker = new Worker(new URL('./bcrypt-thread.cjs', import.meta.url));
    const calls = new Calls<Bcrypt>(worker);
    this.#calls = calls;
    // An error is followed by the exit.
    let ending = 'exited';
    worker.on('error', (error) => {
      ending = `failed: ${messageOf(error)}`;
    });
    worker.on('exit', () => {
      // The next password starts another thread.
      this.#calls = undefined;
      calls.end(new Error(`the thread that hashes passwords ${ending}`));
    });
    // It has nothing to finish when the daemon ends. Adding a listener would undo this.
    worker.unref();
    return calls;
  }
}
