import { messageOf } from '../../../lib/index.ts';
import type { Bcrypt } from '../../../store/auth/index.ts';
import { startThread } from '../../adapters/start-thread.ts';
import { Rpc } from '../rpc.ts';

/** Runs bcrypt in a worker thread, which is started for the first password. */
export class BcryptClient implements Bcrypt {
  #rpc: Rpc<Bcrypt> | undefined;

  hash(password: string, cost: number): Promise<string> {
    return this.#connect().call('hash', password, cost);
  }

  matches(password: string, hash: string): Promise<boolean> {
    return this.#connect().call('matches', password, hash);
  }

  #connect(): Rpc<Bcrypt> {
    if (this.#rpc !== undefined) return this.#rpc;
    const worker = startThread('bcrypt-thread');
    const rpc = new Rpc<Bcrypt>(worker);
    this.#rpc = rpc;
    // An 'error' event is always followed by 'exit'.
    let exitReason = 'exited';
    worker.on('error', (error) => {
      exitReason = `failed: ${messageOf(error)}`;
    });
    worker.on('exit', () => {
      // The next password starts another thread.
      this.#rpc = undefined;
      rpc.close(new Error(`the thread that hashes passwords ${exitReason}`));
    });
    // The thread must not keep the process alive. This comes last, because a new 'message' listener would undo it.
    worker.unref();
    return rpc;
  }
}
