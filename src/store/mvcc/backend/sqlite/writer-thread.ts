// Calls from the member's thread to a `SqliteWriter` in another thread: both ends of the messages.
import type { MessagePort, Worker } from 'node:worker_threads';
import { messageOf } from '../../../../lib/index.ts';
import { resultCode, SqliteError } from './errors.ts';
import type { SqliteWriter } from './writer.ts';

type Method = keyof SqliteWriter;

interface Call {
  readonly id: number;
  readonly method: Method;
  readonly argument: unknown;
  /** The memory in the argument that was moved to the writing thread. */
  readonly moved: readonly ArrayBuffer[];
}

interface Reply {
  readonly id: number;
  /** Cloning an error would lose its result code. */
  readonly error?: { readonly message: string; readonly errcode: number | undefined };
}

/** Runs in the writing thread, and answers the calls of a {@link WriterThread}. */
export function serveWriter(port: MessagePort, writer: SqliteWriter): void {
  const answer = async ({ id, method, argument }: Call): Promise<Reply> => {
    try {
      await Reflect.apply(writer[method], writer, [argument]);
      return { id };
    } catch (error) {
      return { id, error: { message: messageOf(error), errcode: resultCode(error) } };
    }
  };
  port.on('message', (call: Call) => {
    // The memory moves back, since this thread allocates so little that V8 would collect it only at 64 MB.
    const { moved } = call;
    void answer(call).then((reply) => port.postMessage({ ...reply, moved }, [...moved]));
  });
}

/** The writing thread, as the member's thread sees it. The thread begins the calls in the order in which they are made. */
export class WriterThread {
  readonly #worker: Worker;
  readonly #pending = new Map<number, { resolve(): void; reject(error: Error): void }>();
  #lastId = 0;
  /** Why the thread is gone. */
  #death: Error | undefined;

  /** `onDeath` is called once if the thread ends before {@link stop}. All calls then reject with the same error. */
  constructor(worker: Worker, onDeath: (error: Error) => void) {
    this.#worker = worker;
    const die = (reason: string) => {
      if (this.#death !== undefined) return;
      this.#death = new Error(`the thread that writes it has ended (${reason})`);
      for (const call of this.#pending.values()) call.reject(this.#death);
      this.#pending.clear();
      onDeath(this.#death);
    };
    worker.on('error', (error) => die(messageOf(error)));
    worker.on('exit', (code) => die(`exit code ${code}`));
    worker.on('message', ({ id, error }: Reply) => {
      const call = this.#pending.get(id);
      this.#pending.delete(id);
      if (error === undefined) call?.resolve();
      else call?.reject(new SqliteError(error.message, error.errcode));
    });
  }

  /** Calls a method of the writer. `moved` is memory in the argument that this thread gives up, instead of copying it. */
  call<Name extends Method>(
    method: Name,
    argument?: Parameters<SqliteWriter[Name]>[0],
    moved: readonly ArrayBuffer[] = [],
  ): Promise<void> {
    if (this.#death !== undefined) return Promise.reject(this.#death);
    const id = ++this.#lastId;
    this.#worker.postMessage({ id, method, argument, moved } satisfies Call, moved);
    return new Promise((resolve, reject) => this.#pending.set(id, { resolve, reject }));
  }

  /** Closes the database, and ends the thread. No call may be in progress. */
  async stop(): Promise<void> {
    // Everything that was written is durable by now, so a failure to close loses nothing.
    await this.call('close').catch(() => {});
    this.#death ??= new Error('the database is closed');
    await this.#worker.terminate();
  }

  /** Lets the process end although the thread hangs in a call. */
  abandon(): void {
    this.#worker.unref();
  }
}
