import type { Client } from '../../../client/index.js';
import { type KeyRange, mapConcurrently, storeOrigin, toBytes } from '../../../lib/index.js';
import { byteText } from '../../../lib/text/index.js';
import { type Event, Event_EventType } from '../../../proto/generated/etcd_kv.js';
import type { Change, ChangeBatch, Snapshot, SourceListener, Subtree } from '../source.js';
import { inKeyRanges, keyRanges } from '../subtree.js';
import { withLease } from './decode.js';

export const MAX_CONCURRENT_RANGES = 8;

/**
 * Tracks the revision that one watch has reached since its snapshot, and delivers each newer revision to the listener
 * once.
 */
export class WatchPosition {
  readonly #subtrees: readonly Subtree[];
  readonly #listener: Pick<SourceListener, 'changes'>;
  readonly #origin: string;
  #delivered: number;
  /** The revision of the newest event, and the number of keys in the subtrees at that revision. */
  #watched: { readonly revision: number; readonly count: number };

  constructor(subtrees: readonly Subtree[], snapshot: Snapshot, listener: Pick<SourceListener, 'changes'>) {
    this.#subtrees = subtrees;
    this.#listener = listener;
    this.#origin = snapshot.origin;
    this.#delivered = snapshot.revision;
    this.#watched = { revision: snapshot.revision, count: snapshot.pairs.length };
  }

  /** The newest revision that has been delivered to the listener. */
  get revision(): number {
    return this.#delivered;
  }

  /**
   * Delivers the events of a watch response. Revisions that touch none of the subtrees become batches without changes,
   * because callers may be waiting for them.
   */
  events(events: readonly Event[]): void {
    const changes: Change[] = [];
    let { revision, count } = this.#watched;
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const { modRevision } = kv;
      const key = byteText(kv.key);
      revision = Math.max(revision, modRevision);
      if (!inKeyRanges(this.#subtrees, key)) continue;
      if (type === Event_EventType.DELETE) {
        changes.push({ type: 'delete', key, modRevision });
        count--;
      } else {
        const pair = withLease({ key, value: byteText(kv.value), modRevision }, kv.lease);
        changes.push({ type: 'put', pair });
        if (kv.createRevision === modRevision) count++;
      }
    }
    this.#watched = { revision, count };
    this.#deliver({ revision, changes, committedAtMs: undefined });
  }

  /** Advances the listener to `revision` without any changes, as for a watch progress notification. */
  progress(revision: number): void {
    this.#deliver({ revision, changes: [], committedAtMs: undefined });
  }

  /**
   * Returns the store's newest revision if the keys are still those that the watch has reported: none has been modified
   * since, and there are as many. A progress request would be cheaper, but older versions of etcd respond to it ahead
   * of pending events.
   */
  async unchangedUntil(client: Pick<Client, 'range'>, signal: AbortSignal): Promise<number | undefined> {
    const watched = this.#watched;
    const options = { signal, requireLeader: true };
    const bounds = ({ key, end }: KeyRange) => ({ key: toBytes(key), rangeEnd: toBytes(end) });
    const ranges = keyRanges(this.#subtrees);
    if (ranges[0] === undefined) return undefined;
    const { header } = await client.range({ ...bounds(ranges[0]), countOnly: true }, options);
    if (header === undefined || storeOrigin(header.clusterId, header.raftTerm) !== this.#origin)
      return undefined;
    const { revision } = header;
    const modified = { revision, minModRevision: watched.revision + 1, keysOnly: true, limit: 1 };
    // The count of a response is that of the whole range, without the filter.
    const responses = await mapConcurrently(ranges, MAX_CONCURRENT_RANGES, (range) =>
      client.range({ ...bounds(range), ...modified }, options),
    );
    const count = responses.reduce((sum, response) => sum + response.count, 0);
    return count === watched.count && responses.every(({ kvs }) => kvs.length === 0) ? revision : undefined;
  }

  #deliver(batch: ChangeBatch): void {
    if (batch.revision <= this.#delivered) return;
    this.#delivered = batch.revision;
    this.#listener.changes(batch);
  }
}
