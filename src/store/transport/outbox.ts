import { type Message, MessageType } from '../../proto/generated/raft.ts';
import type { PreparedMessage } from './message-encoder.ts';

/** The bounded queue of messages for one peer. Urgent messages have priority over those that carry entries. */
export class Outbox {
  readonly #urgent = new MessageQueue();
  readonly #bulk = new MessageQueue();
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#urgent.isEmpty && this.#bulk.isEmpty;
  }

  /** Returns false, and discards the message, if there is no space. */
  push(prepared: PreparedMessage, maxBytes: number): boolean {
    if (this.#bytes + prepared.bytes > maxBytes) return false;
    this.#bytes += prepared.bytes;
    (isUrgent(prepared.message) ? this.#urgent : this.#bulk).push(prepared);
    return true;
  }

  /** The next messages to send: at least one if there is any, and at most `maxBytes` beyond the first. */
  take(maxBytes: number): PreparedMessage[] {
    const batch: PreparedMessage[] = [];
    const remainingBytes = this.#urgent.take(batch, maxBytes);
    this.#bulk.take(batch, remainingBytes);
    for (const { bytes } of batch) this.#bytes -= bytes;
    return batch;
  }

  clear(): void {
    this.#urgent.clear();
    this.#bulk.clear();
    this.#bytes = 0;
  }
}

/**
 * Appends and proposals carry entries and are sent in order. All other messages are small, and a delay could cause an
 * election. They may arrive before appends that were sent earlier: a heartbeat's commit index never exceeds what its
 * receiver has acknowledged, votes and responses are independent, and raft doesn't require any order.
 */
export function isUrgent({ type }: Message): boolean {
  return type !== MessageType.APP && type !== MessageType.PROP;
}

class MessageQueue {
  #queue: PreparedMessage[] = [];
  #next = 0;

  get isEmpty(): boolean {
    return this.#next === this.#queue.length;
  }

  push(prepared: PreparedMessage): void {
    this.#queue.push(prepared);
  }

  /** Moves messages to `batch`, which then contains at least one; returns what is left of `maxBytes`. */
  take(batch: PreparedMessage[], maxBytes: number): number {
    let remainingBytes = maxBytes;
    for (; this.#next < this.#queue.length; this.#next++) {
      const prepared = this.#queue[this.#next] as PreparedMessage;
      if (prepared.bytes > remainingBytes && batch.length > 0) break;
      remainingBytes -= prepared.bytes;
      batch.push(prepared);
    }
    // Release the messages taken: immediately if the queue is empty, otherwise when they are the larger part of it.
    if (this.isEmpty) this.clear();
    else if (this.#next > 32 && this.#next * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#next);
      this.#next = 0;
    }
    return remainingBytes;
  }

  clear(): void {
    this.#queue = [];
    this.#next = 0;
  }
}
