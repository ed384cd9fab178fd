import type { HookBatch, HookEvent, HookInput } from './input.js';

export interface PendingLimits {
  /**
   * Limits for the events, and for the bytes of their keys and values, that are kept individually. Above either one,
   * only the last event of each key is kept.
   */
  readonly maxEvents: number;
  readonly maxBytes: number;
  /** Maximum number of keys in that case; the oldest ones are dropped, and counted. */
  readonly maxKeys: number;
}

const DEFAULT_LIMITS: PendingLimits = { maxEvents: 10_000, maxBytes: 8 << 20, maxKeys: 100_000 };

/** Pending changes for the next run, in order and with bounded memory. */
export class Pending {
  readonly #limits: PendingLimits;
  #events: HookEvent[] = [];
  #bytes = 0;
  #count = 0;
  #dropped = 0;
  #revision = 0;
  /**
   * Compaction costs time in proportion to the number of keys, so the next one waits until the number of events has
   * doubled.
   */
  #compactAt: number;
  #compactAtBytes: number;

  constructor(limits: PendingLimits = DEFAULT_LIMITS) {
    this.#limits = limits;
    this.#compactAt = limits.maxEvents;
    this.#compactAtBytes = limits.maxBytes;
  }

  get empty(): boolean {
    return this.#count === 0;
  }

  /** Whether events are being merged by key. */
  get merged(): boolean {
    return this.#count > this.#events.length;
  }

  add(batch: HookBatch): void {
    this.#push({ ...batch, count: batch.events.length, dropped: 0 });
  }

  /** Returns the events of a failed run to the front of the queue. */
  putBack(input: HookInput): void {
    const since = this.take();
    this.#push(input);
    if (since !== undefined) this.#push(since);
  }

  /** Takes all pending events; undefined if there are none. */
  take(): HookInput | undefined {
    if (this.empty) return undefined;
    const taken = {
      revision: this.#revision,
      events: this.#events,
      count: this.#count,
      dropped: this.#dropped,
    };
    this.#events = [];
    this.#bytes = this.#count = this.#dropped = 0;
    this.#compactAt = this.#limits.maxEvents;
    this.#compactAtBytes = this.#limits.maxBytes;
    return taken;
  }

  #push(input: HookInput): void {
    for (const event of input.events) {
      this.#events.push(event);
      this.#bytes += sizeOf(event);
      if (this.#events.length > this.#compactAt || this.#bytes > this.#compactAtBytes) this.#compact();
    }
    this.#count += input.count;
    this.#dropped += input.dropped;
    this.#revision = Math.max(this.#revision, input.revision);
  }

  /** Keeps only the last event of each key, at its position. */
  #compact(): void {
    const last = new Map<string, HookEvent>();
    for (const event of this.#events) {
      last.delete(event.key);
      last.set(event.key, event);
    }
    const { maxEvents, maxBytes, maxKeys } = this.#limits;
    let bytes = [...last.values()].reduce((sum, event) => sum + sizeOf(event), 0);
    // The latest events of all keys may still exceed the limits; then the oldest are dropped.
    for (const [key, event] of last) {
      if (last.size <= maxKeys && (bytes <= maxBytes * MAX_BYTES_FACTOR || last.size === 1)) break;
      last.delete(key);
      bytes -= sizeOf(event);
      this.#dropped++;
    }
    this.#events = [...last.values()];
    this.#bytes = bytes;
    this.#compactAt = Math.max(maxEvents, last.size * 2);
    this.#compactAtBytes = Math.max(maxBytes, bytes * 2);
  }
}

/** Limit for the keys and values after merging, as a multiple of `maxBytes`. */
const MAX_BYTES_FACTOR = 8;

/** Upper estimate: two bytes per UTF-16 code unit, plus the overhead of the event. */
function sizeOf({ key, value }: HookEvent): number {
  return 2 * (key.length + value.length) + 100;
}
