import { Worker } from 'node:worker_threads';
import type { Bcrypt } from '../../auth/bcrypt.js';
import { messageOf } from '../../base/errors.js';
import type { BcryptResult, BcryptTask } from './bcrypt-thread.js';

interface Waiting {
  done(result: BcryptResult): void;
  failed(error: Error): void;
}

/** Runs bcrypt in a separate thread, which starts with the first password. */
export class BcryptWorker implements Bcrypt {
  #worker: Worker | undefined;
  /** In the order of their tasks. */
  #waiting: Waiting[] = [];

  hash(password: string, cost: number): Promise<string> {
    return this.#run({ password, cost }) as Promise<string>;
  }

  matches(password: string, hash: string): Promise<boolean> {
    return this.#run({ password, hash }) as Promise<boolean>;
  }

  #run(task: BcryptTask): Promise<BcryptResult> {
    this.#worker ??= this.#start();
    this.#worker.postMessage(task);
    return new Promise((done, failed) => this.#waiting.push({ done, failed }));
  }

  #start(): Worker {
    const worker = new Worker(new URL('./bcrypt-thread.cjs', import.meta.url));
    worker.on('message', (result: BcryptResult) => this.#waiting.shift()?.done(result));
    // An error is followed by the exit. Failing at both would also hit the tasks of the next thread.
    let ending = 'exited';
    worker.on('error', (error) => {
      ending = `failed: ${messageOf(error)}`;
    });
    worker.on('exit', () => this.#fail(`the thread that hashes passwords ${ending}`));
    // It has nothing to finish when the daemon ends. Adding a listener would undo this.
    worker.unref();
    return worker;
  }

  /** The next task starts another thread. */
  #fail(reason: string): void {
    this.#worker = undefined;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const task of waiting) task.failed(new Error(reason));
  }
}
