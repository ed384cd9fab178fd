import { type ByteString, FROM_KEY_END, prefixEnd } from '../../../lib/index.js';
import type { StoreEvent, WatchBatch } from '../types.js';
import type { EventSource, EventView } from './event-view.js';
import type { HubWatcher } from './watcher.js';

/** All watchers of the same key or range. */
export interface Group {
  readonly key: ByteString;
  readonly end: ByteString;
  readonly watchers: Set<HubWatcher>;
  /** Events of the revision that is being delivered. */
  events: StoreEvent[];
}

/**
 * Finds the watchers of a key: by the key itself, by its prefixes of each watched length, and by checking every range
 * that isn't a prefix. Watchers of the same range share one batch, however many there are.
 */
export class WatcherIndex {
  readonly #keys = new Map<ByteString, Group>();
  readonly #prefixes = new Map<ByteString, Group>();
  /** Number of groups in `#prefixes` by prefix length. */
  readonly #prefixLengths = new Map<number, number>();
  readonly #ranges = new Map<string, Group>();
  readonly #view: EventView;

  constructor(view: EventView) {
    this.#view = view;
  }

  add(watcher: HubWatcher): void {
    const { key, end } = watcher.spec;
    const { groups, name } = this.#place(key, end);
    let group = groups.get(name);
    if (group === undefined) {
      group = { key, end, watchers: new Set(), events: [] };
      groups.set(name, group);
      if (groups === this.#prefixes) this.#countLength(name.length, 1);
    }
    group.watchers.add(watcher);
  }

  remove(watcher: HubWatcher): void {
    const { groups, name } = this.#place(watcher.spec.key, watcher.spec.end);
    const group = groups.get(name);
    if (group?.watchers.delete(watcher) !== true || group.watchers.size > 0) return;
    groups.delete(name);
    if (groups === this.#prefixes) this.#countLength(name.length, -1);
  }

  get isEmpty(): boolean {
    return this.#keys.size + this.#prefixes.size + this.#ranges.size === 0;
  }

  watchers(): HubWatcher[] {
    const groups = [this.#keys, this.#prefixes, this.#ranges].flatMap((map) => [...map.values()]);
    return groups.flatMap((group) => [...group.watchers]);
  }

  /**
   * Delivers one revision to all watchers of its keys. `full` is called for watchers that accepted it and want no more
   * for now.
   */
  tell(
    revision: number,
    events: readonly EventSource[],
    committedAtMs: number | undefined,
    full: (watcher: HubWatcher) => void,
  ): void {
    const gathered = new PendingBatches(revision, committedAtMs);
    this.gather(gathered, events);
    gathered.tell(full);
  }

  /**
   * Assigns events to the watchers of their keys, to be delivered when the revision is complete. One revision at a
   * time.
   */
  gather(gathered: PendingBatches, events: readonly EventSource[]): void {
    const view = this.#view;
    for (const event of events) {
      const key = view.keyOf(event);
      this.#match(key, (group) => gathered.add(group, event));
      if (view.reachesBelow(event)) this.#matchBelow(key, (group) => gathered.add(group, event));
    }
  }

  /** Finds the watchers of longer keys with this prefix. */
  #matchBelow(prefix: ByteString, found: (group: Group) => void): void {
    for (const groups of [this.#keys, this.#prefixes]) {
      for (const [key, group] of groups) {
        if (key.length > prefix.length && key.startsWith(prefix)) found(group);
      }
    }
  }

  #match(key: ByteString, found: (group: Group) => void): void {
    const exact = this.#keys.get(key);
    if (exact !== undefined) found(exact);
    for (const length of this.#prefixLengths.keys()) {
      // The empty prefix stands for all keys, and the empty key isn't one.
      if (length > key.length || key === '') continue;
      const group = this.#prefixes.get(key.slice(0, length));
      if (group !== undefined) found(group);
    }
    for (const group of this.#ranges.values()) {
      if (key >= group.key && (group.end === FROM_KEY_END || key < group.end)) found(group);
    }
  }

  #place(key: ByteString, end: ByteString): { groups: Map<string, Group>; name: string } {
    if (end === '') return { groups: this.#keys, name: key };
    if (end === FROM_KEY_END && key === '\0') return { groups: this.#prefixes, name: '' };
    if (key !== '' && end === prefixEnd(key)) return { groups: this.#prefixes, name: key };
    return { groups: this.#ranges, name: `${key.length}:${key}${end}` };
  }

  #countLength(length: number, by: 1 | -1): void {
    const count = (this.#prefixLengths.get(length) ?? 0) + by;
    if (count === 0) this.#prefixLengths.delete(length);
    else this.#prefixLengths.set(length, count);
  }
}

/** The events of one revision by watcher, delivered when all of them have been gathered. */
export class PendingBatches {
  readonly revision: number;
  readonly #committedAtMs: number | undefined;
  readonly #touched: Group[] = [];

  constructor(revision: number, committedAtMs: number | undefined) {
    this.revision = revision;
    this.#committedAtMs = committedAtMs;
  }

  add(group: Group, event: EventSource): void {
    if (group.events.length === 0) this.#touched.push(group);
    group.events.push(event.load());
  }

  /** Delivers the revision. `full` is called for watchers that accepted it and want no more for now. */
  tell(full: (watcher: HubWatcher) => void): void {
    for (const group of this.#touched) {
      const batch = { revision: this.revision, events: group.events, committedAtMs: this.#committedAtMs };
      group.events = [];
      tellGroup(group, batch, full);
    }
  }

  /** Discards the revision without delivering it. */
  drop(): void {
    for (const group of this.#touched) group.events = [];
  }
}

function tellGroup(group: Group, batch: WatchBatch, full: (watcher: HubWatcher) => void): void {
  let puts: WatchBatch | undefined;
  let deletes: WatchBatch | undefined;
  for (const watcher of group.watchers) {
    const { noPut, noDelete } = watcher.spec;
    // Skip watchers that start later, including any that a sink has just added, and those that have ended.
    if (watcher.from > batch.revision || watcher.state === 'ended' || (noPut && noDelete)) continue;
    let own = batch;
    if (noPut) own = deletes ??= only(batch, 'delete');
    if (noDelete) own = puts ??= only(batch, 'put');
    if (own.events.length > 0 && !watcher.sink.deliver(own)) full(watcher);
  }
}

function only(batch: WatchBatch, type: StoreEvent['type']): WatchBatch {
  return { ...batch, events: batch.events.filter((event) => event.type === type) };
}
