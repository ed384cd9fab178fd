import type { Table } from './lmdb-rows.js';

/**
 * Keeps the memory in which lmdb queues the writes of a batch until the batch is over.
 *
 * The queue is a chain of buffers. lmdb drops a buffer when the last write in it is marked as done, but the thread that
 * does the writes then still reads the address of the next buffer from it. If the thread is interrupted there for long
 * enough, the buffer is garbage-collected and its memory is used for something else. The thread then takes what it finds
 * for a write and marks it as done, which damages the heap of the process. See docs/decisions/0002.
 */
export class QueueMemory {
  readonly #buffers: Buffer[] = [];

  /** The same table, for writes. */
  writer(table: Table): Table {
    const writeKey: Table['writeKey'] = (key, target, start) => {
      if (this.#buffers.at(-1) !== target) this.#buffers.push(target);
      return table.writeKey(key, target, start);
    };
    return Object.create(table, { writeKey: { value: writeKey } }) as Table;
  }

  /** The thread has ended. */
  release(): void {
    this.#buffers.length = 0;
  }
}
