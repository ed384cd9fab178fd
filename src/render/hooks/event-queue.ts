import { coalesceEvents, type HookEvent } from './event.ts';
import type { Gap, HookBatch, HookInput } from './input.ts';

export interface QueueLimits {
  /**
   * Limits for the events, and for the bytes of their keys and values, that are kept individually. Above either one,
   * the queue overflows.
   */
  readonly maxEvents: number;
  readonly maxBytes: number;
  /** Maximum number of keys after an overflow with `drop`; the oldest ones are dropped. */
  readonly maxKeys: number;
}

/**
 * What a queue does above its limits. `keep`: nothing, because its owner stops adding events. `merge`: it keeps only the
 * last event of each key. `drop`: it also limits the keys, and reports a gap.
 */
export type Overflow = 'keep' | 'merge' | 'drop';

export const DEFAULT_LIMITS: QueueLimits = { maxEvents: 10_000, maxBytes: 8 << 20, maxKeys: 100_000 };

/** Limit for the keys and values after compaction, as a multiple of `maxBytes`. */
const MAX_BYTES_FACTOR = 8;

/** The events that wait for a hook's next run, in order. */
export class EventQueue {
  readonly #limits: QueueLimits;
  readonly #overflow: Overflow;
  #events: HookEvent[] = [];
  #bytes = 0;
  #count = 0;
  #revision = 0;
  #gap: Gap | undefined;
  /**
   * Compaction costs time in proportion to the number of keys, so the next one waits until the number of events has
   * doubled.
   */
  #compactAt: number;
  #compactAtBytes: number;

  constructor(limits: QueueLimits = DEFAULT_LIMITS, overflow: Overflow = 'drop') {
    this.#overflow = overflow;
    this.#limits = limits;
    this.#compactAt = limits.maxEvents;
    this.#compactAtBytes = limits.maxBytes;
  }

  get isEmpty(): boolean {
    return this.#count === 0 && this.#gap === undefined;
  }

  get gap(): Gap | undefined {
    return this.#gap;
  }

  get events(): readonly HookEvent[] {
    return this.#events;
  }

  /** An upper estimate of the events' memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of changes that the events represent. */
  get count(): number {
    return this.#count;
  }

  /** Whether some events have been replaced by later ones of the same key. */
  get isCoalesced(): boolean {
    return this.#count > this.#events.length;
  }

  add(batch: HookBatch | HookInput): void {
    this.#push({ count: batch.events.length, ...batch });
  }

  /** Returns the events of a failed run to the front of the queue. */
  requeue(input: HookInput): void {
    const newer = this.drain();
    this.#push(input);
    if (newer !== undefined) this.#push(newer);
  }

  /** Removes and returns all events; undefined if there are none. */
  drain(): HookInput | undefined {
    if (this.isEmpty) return undefined;
    const input = {
      revision: this.#revision,
      events: this.#events,
      gap: this.#gap,
      count: this.#count,
    };
    this.#events = [];
    this.#gap = undefined;
    this.#bytes = this.#count = 0;
    this.#compactAt = this.#limits.maxEvents;
    this.#compactAtBytes = this.#limits.maxBytes;
    return input;
  }

  #push(input: HookInput): void {
    const total = this.#events.length + input.events.length;
    for (const event of input.events) {
      this.#events.push(event);
      this.#bytes += estimateBytes(event);
      // The keys that exist are in memory anyway, so they don't count against the limits.
      if (event.change === 'existing') {
        this.#compactAt++;
        this.#compactAtBytes += estimateBytes(event);
      }
      if (this.#overflow === 'keep') continue;
      if (this.#events.length > this.#compactAt || this.#bytes > this.#compactAtBytes) this.#compact();
    }
    this.#count += input.count;
    this.#gap = input.gap ?? this.#gap;
    // Merging loses the earlier values of a key, so it is a gap too, even if no key was dropped.
    if (this.#overflow === 'drop' && this.#events.length < total)
      this.#gap = { cause: this.#gap?.cause ?? 'dropped', revision: input.revision };
    this.#revision = input.revision;
  }

  /** Keeps one event for each key, at the position of its last one. */
  #compact(): void {
    const last = new Map<string, HookEvent>();
    for (const event of this.#events) {
      const older = last.get(event.key);
      last.delete(event.key);
      last.set(event.key, older === undefined ? event : coalesceEvents(older, event));
    }
    const { maxEvents, maxBytes, maxKeys } = this.#limits;
    let bytes = [...last.values()].reduce((sum, event) => sum + estimateBytes(event), 0);
    // The latest events of all keys may still exceed the limits; then the oldest are dropped.
    for (const [key, event] of this.#overflow === 'drop' ? last : []) {
      if (last.size <= maxKeys && (bytes <= maxBytes * MAX_BYTES_FACTOR || last.size === 1)) break;
      last.delete(key);
      bytes -= estimateBytes(event);
    }
    this.#events = [...last.values()];
    this.#bytes = bytes;
    this.#compactAt = Math.max(maxEvents, last.size * 2);
    this.#compactAtBytes = Math.max(maxBytes, bytes * 2);
  }
}

/** Upper estimate: two bytes per UTF-16 code unit, plus the overhead of the event. */
export function estimateBytes({
  key,
  value,
  previous = '',
  origin,
}: Pick<HookEvent, 'key' | 'value' | 'previous' | 'origin'>): number {
  return 2 * (key.length + value.length + previous.length + (origin?.message?.length ?? 0)) + 100;
}
