import { addCount, type ByteString, FROM_KEY_END, prefixEnd } from '../../../lib/index.ts';
import type { StoreEvent, WatchBatch } from '../types.ts';
import type { EventSource, EventView } from './event-view.ts';
import type { HubWatcher } from './watcher.ts';

/** All watchers of the same key or range. */
export interface WatcherGroup {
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
  readonly #keys = new Map<ByteString, WatcherGroup>();
  readonly #prefixes = new Map<ByteString, WatcherGroup>();
  /** Number of groups in `#prefixes` by prefix length. */
  readonly #prefixLengths = new Map<number, number>();
  readonly #ranges = new Map<string, WatcherGroup>();
  readonly #view: EventView;

  constructor(view: EventView) {
    this.#view = view;
  }

  add(watcher: HubWatcher): void {
    const { key, end } = watcher.spec;
    const { groups, name } = this.#locate(key, end);
    let group = groups.get(name);
    if (group === undefined) {
      group = { key, end, watchers: new Set(), events: [] };
      groups.set(name, group);
      if (groups === this.#prefixes) addCount(this.#prefixLengths, name.length, 1);
    }
    group.watchers.add(watcher);
  }

  remove(watcher: HubWatcher): void {
    const { groups, name } = this.#locate(watcher.spec.key, watcher.spec.end);
    const group = groups.get(name);
    if (group?.watchers.delete(watcher) !== true || group.watchers.size > 0) return;
    groups.delete(name);
    if (groups === this.#prefixes) addCount(this.#prefixLengths, name.length, -1);
  }

  get isEmpty(): boolean {
    return this.#keys.size + this.#prefixes.size + this.#ranges.size === 0;
  }

  watchers(): HubWatcher[] {
    const groups = [this.#keys, this.#prefixes, this.#ranges].flatMap((map) => [...map.values()]);
    return groups.flatMap((group) => [...group.watchers]);
  }

  /**
   * Delivers one revision to the watchers of its keys. `onBackpressure` is called for each watcher whose sink asks to
   * pause.
   */
  deliver(
    revision: number,
    events: readonly EventSource[],
    committedAtMs: number | undefined,
    onBackpressure: (watcher: HubWatcher) => void,
  ): void {
    const batches = new PendingBatches(revision, committedAtMs);
    this.collect(batches, events);
    batches.deliver(onBackpressure);
  }

  /**
   * Assigns events to the watchers of their keys, to be delivered when the revision is complete. One revision at a
   * time.
   */
  collect(batches: PendingBatches, events: readonly EventSource[]): void {
    const view = this.#view;
    for (const event of events) {
      const key = view.watchKey(event);
      this.#match(key, (group) => batches.add(group, event));
      if (view.affectsSubtree(event)) this.#matchSubtree(key, (group) => batches.add(group, event));
    }
  }

  /** Finds the watchers of longer keys with this prefix. */
  #matchSubtree(prefix: ByteString, onMatch: (group: WatcherGroup) => void): void {
    for (const groups of [this.#keys, this.#prefixes]) {
      for (const [key, group] of groups) {
        if (key.length > prefix.length && key.startsWith(prefix)) onMatch(group);
      }
    }
  }

  #match(key: ByteString, onMatch: (group: WatcherGroup) => void): void {
    const exact = this.#keys.get(key);
    if (exact !== undefined) onMatch(exact);
    for (const length of this.#prefixLengths.keys()) {
      // The empty prefix stands for all keys, and the empty key isn't one.
      if (length > key.length || key === '') continue;
      const group = this.#prefixes.get(key.slice(0, length));
      if (group !== undefined) onMatch(group);
    }
    for (const group of this.#ranges.values()) {
      if (key >= group.key && (group.end === FROM_KEY_END || key < group.end)) onMatch(group);
    }
  }

  #locate(key: ByteString, end: ByteString): { groups: Map<string, WatcherGroup>; name: string } {
    if (end === '') return { groups: this.#keys, name: key };
    if (end === FROM_KEY_END && key === '\0') return { groups: this.#prefixes, name: '' };
    if (key !== '' && end === prefixEnd(key)) return { groups: this.#prefixes, name: key };
    return { groups: this.#ranges, name: `${key.length}:${key}${end}` };
  }
}

/** The events of one revision by watcher, delivered when all of them have been collected. */
export class PendingBatches {
  readonly revision: number;
  readonly #committedAtMs: number | undefined;
  readonly #groups: WatcherGroup[] = [];

  constructor(revision: number, committedAtMs: number | undefined) {
    this.revision = revision;
    this.#committedAtMs = committedAtMs;
  }

  add(group: WatcherGroup, event: EventSource): void {
    if (group.events.length === 0) this.#groups.push(group);
    group.events.push(event.load());
  }

  /** Delivers the revision. `onBackpressure` is called for each watcher whose sink asks to pause. */
  deliver(onBackpressure: (watcher: HubWatcher) => void): void {
    for (const group of this.#groups) {
      const batch = { revision: this.revision, events: group.events, committedAtMs: this.#committedAtMs };
      group.events = [];
      deliverToGroup(group, batch, onBackpressure);
    }
  }

  /** Discards the revision without delivering it. */
  discard(): void {
    for (const group of this.#groups) group.events = [];
  }
}

function deliverToGroup(
  group: WatcherGroup,
  batch: WatchBatch,
  onBackpressure: (watcher: HubWatcher) => void,
): void {
  let puts: WatchBatch | undefined;
  let deletes: WatchBatch | undefined;
  for (const watcher of group.watchers) {
    const { noPut, noDelete } = watcher.spec;
    // Skip watchers that start later, including any that a sink has just added, and those that have ended.
    if (watcher.from > batch.revision || watcher.state === 'ended' || (noPut && noDelete)) continue;
    let filtered = batch;
    if (noPut) filtered = deletes ??= filterBatch(batch, 'delete');
    if (noDelete) filtered = puts ??= filterBatch(batch, 'put');
    if (filtered.events.length > 0 && !watcher.sink.deliver(filtered)) onBackpressure(watcher);
  }
}

function filterBatch(batch: WatchBatch, type: StoreEvent['type']): WatchBatch {
  return { ...batch, events: batch.events.filter((event) => event.type === type) };
}
