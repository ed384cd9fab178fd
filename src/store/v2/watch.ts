import { prefixEnd } from '../../lib/index.ts';
import type { Store, StoreEvent, WatchBatch, Watcher, WatchSink } from '../mvcc/index.ts';
import type { EventTranslator } from './events.ts';
import { isHiddenFrom, subtreePrefix } from './paths.ts';
import type { V2WatchSink, V2WatchSpec } from './types.ts';

/** Watches a path in the store's history and delivers one event at a time. */
export class NodeWatcher implements Watcher, WatchSink {
  readonly #translator: EventTranslator;
  readonly #spec: V2WatchSpec;
  readonly #sink: V2WatchSink;
  readonly #watcher: Watcher;
  /** The undelivered remainder of a revision during which the sink asked to pause. */
  #pending: { readonly batch: WatchBatch; readonly from: number } | undefined;
  #cancelled = false;

  constructor(store: Store, events: EventTranslator, spec: V2WatchSpec, sink: V2WatchSink) {
    this.#translator = events;
    this.#spec = spec;
    this.#sink = sink;
    const key = subtreePrefix(spec.path);
    const end = spec.recursive ? prefixEnd(key) : '';
    this.#watcher = store.watchPaths({ key, end, startRevision: spec.startIndex }, this);
  }

  get synced(): boolean {
    return this.#pending === undefined && this.#watcher.synced;
  }

  get position(): number {
    return this.#pending?.batch.revision ?? this.#watcher.position;
  }

  resume(): void {
    const pending = this.#pending;
    this.#pending = undefined;
    if (pending === undefined || this.#deliverFrom(pending.batch, pending.from)) this.#watcher.resume();
  }

  cancel(): void {
    this.#cancelled = true;
    this.#pending = undefined;
    this.#watcher.cancel();
  }

  deliver(batch: WatchBatch): boolean {
    return this.#deliverFrom(batch, 0);
  }

  compacted(compactRevision: number): void {
    this.#sink.compacted(compactRevision);
  }

  /**
   * Delivers the events from position `from` on. Returns false if the sink asked to pause or the watch was cancelled.
   */
  #deliverFrom(batch: WatchBatch, from: number): boolean {
    const { revision, events } = batch;
    for (let at = from; at < events.length; at++) {
      const source = events[at] as StoreEvent;
      const event = this.#translator.translate(source, revision);
      if (event === undefined || isHiddenFrom(this.#spec.path, event.node.path)) continue;
      const wantsMore = this.#sink.deliver(event);
      if (this.#cancelled) return false;
      if (wantsMore) continue;
      if (at + 1 < events.length) this.#pending = { batch, from: at + 1 };
      return false;
    }
    return true;
  }
}
