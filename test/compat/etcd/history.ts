import type { Event } from '../../../src/proto/generated/etcd_kv.js';
import {
  KVService,
  LeaseService,
  type WatchCreateRequest,
  type WatchCreateRequest_FilterType,
} from '../../../src/proto/generated/etcd_rpc.js';
import type { Revisions, Step } from './request-generator.js';
import { bytes, type Rpc, type WatchStream } from './rpc.js';

interface Watch {
  readonly id: bigint;
  readonly request: WatchCreateRequest;
  /** The first revision whose events the watch receives. */
  readonly from: number;
  /** Whether the start revision is compacted, in which case a second response cancels the watch. */
  readonly compacted: boolean;
}

/** Executes a random history on one server. A watch on all keys records the events that other watches must match. */
export class History {
  readonly #name: string;
  readonly #rpc: Rpc;
  readonly #fullStream: WatchStream;
  readonly #testStream: WatchStream;
  readonly #watches: Watch[] = [];
  readonly #open: Watch[] = [];

  private constructor(name: string, rpc: Rpc) {
    this.#name = name;
    this.#rpc = rpc;
    this.#fullStream = rpc.watchStream();
    this.#testStream = rpc.watchStream();
  }

  static async begin(name: string, rpc: Rpc): Promise<History> {
    const history = new History(name, rpc);
    await history.#fullStream.created({ key: bytes('\0'), rangeEnd: bytes('\0') });
    return history;
  }

  /** Executes a step. Returns the response, without the parts that may differ between two correct servers. */
  async execute(step: Step, revisions: Revisions): Promise<unknown> {
    switch (step.kind) {
      case 'put':
        return this.#rpc.outcome(KVService.put, step.request);
      case 'range':
        return this.#rpc.outcome(KVService.range, step.request);
      case 'deleteRange':
        return this.#rpc.outcome(KVService.deleteRange, step.request);
      case 'txn':
        return this.#rpc.outcome(KVService.txn, step.request);
      case 'compact':
        // Watches must catch up first, or their events and previous values would depend on a race with the compaction.
        await this.waitForWatches(revisions);
        return this.#rpc.outcome(KVService.compact, step.request);
      case 'grant':
        return this.#rpc.outcome(LeaseService.leaseGrant, step.request);
      case 'revoke':
        return this.#rpc.outcome(LeaseService.leaseRevoke, step.request);
      case 'leases': {
        const { leases, ...rest } = await this.#rpc.call(LeaseService.leaseLeases, {});
        // etcd sorts leases by their remaining TTL, which depends on timing.
        return { ...rest, leases: new Set(leases.map(({ ID }) => ID)) };
      }
      case 'timeToLive': {
        const outcome = await this.#rpc.outcome(LeaseService.leaseTimeToLive, step.request);
        if (!('response' in outcome)) return outcome;
        const { TTL, keys, ...rest } = outcome.response;
        // The remaining TTL depends on timing, and etcd returns the keys in the order of a hash table.
        return {
          ...rest,
          keys: new Set(keys.map((key) => key.toString('latin1'))),
          TTL: Math.ceil(TTL / 100),
        };
      }
      case 'watch':
        return this.#watch(step.request, revisions);
      case 'unwatch': {
        const watch = this.#open[0];
        if (watch === undefined) return undefined;
        await this.waitForWatches(revisions);
        this.#open.shift();
        const before = this.#testStream.responses.length;
        this.#testStream.stop(watch.id);
        return this.#testStream.waitFor(() =>
          this.#testStream.responses.slice(before).find(({ canceled }) => canceled),
        );
      }
    }
  }

  /** Waits until every watch has received its events up to the current revision. */
  async waitForWatches({ revision }: Revisions): Promise<void> {
    await this.#fullStream.waitFor(() => {
      const last = this.allEvents().at(-1);
      const seen = last?.kv?.modRevision ?? this.#fullStream.responses[0]?.header?.revision ?? 0;
      return seen >= revision ? true : undefined;
    });
    for (const watch of this.#open) {
      const expected = this.#expectedEvents(watch).length;
      await this.#testStream
        .waitFor(() => (this.#testStream.events(watch.id).length >= expected ? true : undefined))
        .catch((error) => {
          const actual = this.#testStream.events(watch.id).length;
          throw new Error(
            `${this.#name}: watch ${watch.id} got ${actual} of ${expected} events: ${format(watch.request)}`,
            {
              cause: error,
            },
          );
        });
    }
  }

  /** Returns every event since the start of the history, in order. */
  allEvents(): readonly Event[] {
    return this.#fullStream.responses.flatMap(({ events }) => events);
  }

  /** Returns the events that each watch has received. */
  eventsByWatch(): readonly { readonly request: string; readonly events: readonly Event[] }[] {
    return this.#watches.map((watch) => ({
      request: format(watch.request),
      events: this.#testStream.events(watch.id),
    }));
  }

  /** Throws if a watch received an unexpected event or missed one, or if a revision was split across responses. */
  verifyWatches(): void {
    for (const watch of this.#watches) {
      const actual = this.#testStream.events(watch.id).map(({ type, kv }) => ({ type, kv }));
      // A cancelled watch lacks the events after its cancellation.
      const expected = this.#expectedEvents(watch).slice(
        0,
        this.#open.includes(watch) ? undefined : actual.length,
      );
      if (
        JSON.stringify(actual, jsonReplacer) !==
        JSON.stringify(
          expected.map(({ type, kv }) => ({ type, kv })),
          jsonReplacer,
        )
      ) {
        throw new Error(
          `${this.#name}: watch ${format(watch.request)} got\n${format(actual)}\nand not\n${format(expected)}`,
        );
      }
    }
    for (const watchStream of [this.#fullStream, this.#testStream]) {
      const newest = new Map<bigint, number>();
      for (const { watchId, events, header } of watchStream.responses) {
        const first = events[0]?.kv?.modRevision;
        const last = events.at(-1)?.kv?.modRevision;
        if (first === undefined || last === undefined) continue;
        const before = newest.get(watchId) ?? 0;
        if (first <= before)
          throw new Error(`${this.#name}: watch ${watchId}: revision ${first} after ${before}, or split`);
        if ((header?.revision ?? 0) < last)
          throw new Error(`${this.#name}: watch ${watchId}: an event ahead of its header`);
        newest.set(watchId, last);
      }
    }
  }

  end(): void {
    this.#fullStream.cancel();
    this.#testStream.cancel();
  }

  async #watch(original: WatchCreateRequest, revisions: Revisions): Promise<unknown> {
    const request = await this.#withObservableStart(original, revisions);
    const created = await this.#testStream.created(request);
    const { canceled, watchId: id } = created;
    if (canceled) return created;
    const from = request.startRevision === 0 ? revisions.revision + 1 : request.startRevision;
    const watch = { id, request, from, compacted: from < revisions.compacted };
    if (!watch.compacted) {
      this.#watches.push(watch);
      this.#open.push(watch);
      return created;
    }
    const cancellation = await this.#testStream.waitFor(() =>
      this.#testStream.responses.find((response) => response.watchId === id && response.canceled),
    );
    return [created, cancellation];
  }

  /**
   * A watch that starts in the past but matches no past event gives no sign of having caught up, so a later compaction
   * might cancel it. Such a watch is changed to start at the current revision.
   */
  async #withObservableStart(
    original: WatchCreateRequest,
    revisions: Revisions,
  ): Promise<WatchCreateRequest> {
    const { startRevision: from } = original;
    if (from < Math.max(1, revisions.compacted) || from > revisions.revision) return original;
    await this.waitForWatches(revisions);
    return this.#expectedEvents({ request: original, from }).length > 0
      ? original
      : { ...original, startRevision: 0 };
  }

  #expectedEvents({ request, from }: Pick<Watch, 'request' | 'from'>): readonly Event[] {
    const { rangeEnd, filters } = request;
    // An empty key means the smallest possible key.
    const key = request.key.length === 0 ? bytes('\0') : request.key;
    return this.allEvents().filter((event) => {
      const at = event.kv?.key ?? bytes('');
      if ((event.kv?.modRevision ?? 0) < from) return false;
      // PUT is type 0 and NOPUT filter 0, DELETE 1 and NODELETE 1.
      if (filters.some((filter: WatchCreateRequest_FilterType) => Number(filter) === Number(event.type)))
        return false;
      if (rangeEnd.length === 0) return at.equals(key);
      return at.compare(key) >= 0 && (rangeEnd.equals(bytes('\0')) || at.compare(rangeEnd) < 0);
    });
  }
}

/** Formats a value for error messages, with keys and values as text and IDs in hex. */
export function format(value: unknown): string {
  return JSON.stringify(value, jsonReplacer);
}

function jsonReplacer(_name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString(16);
  if (
    typeof value === 'object' &&
    value !== null &&
    'type' in value &&
    value.type === 'Buffer' &&
    'data' in value
  ) {
    return Buffer.from(value.data as number[]).toString('latin1');
  }
  return value;
}
