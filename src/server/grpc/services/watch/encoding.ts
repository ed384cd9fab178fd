import { ownedBytes } from '../../../../lib/index.ts';
import { Event, Event_EventType as EventType } from '../../../../proto/generated/etcd_kv.ts';
import { WatchResponse } from '../../../../proto/generated/etcd_rpc.ts';
import { EMPTY, takeWriter, WireType } from '../../../../proto/index.ts';
import { type StoreEvent, toRpcKeyValue, type WatchBatch } from '../../../../store/mvcc/index.ts';

/*
 * Concatenating encoded protobuf messages merges their fields. So each part of a response that many watchers share is
 * encoded once, as a response that has only that field.
 */

/** The field number of WatchResponse.events. */
const EVENTS_FIELD = 11;
const NO_FIELDS = WatchResponse.fromPartial({});
const FRAGMENT = encodeFields({ fragment: true });

const MAX_CACHED_EVENTS = 256;
const MAX_CACHED_BYTES = 1024 * 1024;
/** More events than this take too long to encode in one iteration of the event loop. */
const MAX_SHORT_EVENTS = 5_000;

function encodeFields(fields: Partial<WatchResponse>): Buffer {
  return WatchResponse.encode({ ...NO_FIELDS, ...fields }).finish();
}

/** Returns the same buffer each time for the ID 0, which most watchers have: see {@link EventCache.response}. */
export function encodeWatchId(watchId: bigint): Buffer {
  return watchId === 0n ? EMPTY : ownedBytes(encodeFields({ watchId }));
}

/** The encoded event field of a response. */
export function encodeEvent(event: StoreEvent, withPrevious: boolean): Buffer {
  const type = event.type === 'put' ? EventType.PUT : EventType.DELETE;
  const previous = withPrevious ? event.previous() : undefined;
  const prevKv = previous && toRpcKeyValue(previous);
  const writer = takeWriter().tag(EVENTS_FIELD, WireType.LengthDelimited).fork();
  return Event.encode({ type, kv: toRpcKeyValue(event.kv), prevKv }, writer)
    .join()
    .finish();
}

/** Assembles a WatchResponse from encoded fields. */
export function joinResponse(
  header: Buffer,
  watchId: Buffer,
  events: readonly Buffer[],
  fragment: boolean,
): Buffer {
  const fields = fragment ? [header, watchId, FRAGMENT, ...events] : [header, watchId, ...events];
  return Buffer.concat(fields);
}

/** An encoded response with its inputs, which are compared by identity. */
interface SharedResponse {
  readonly batch: WatchBatch;
  readonly header: Buffer;
  readonly watchId: Buffer;
  readonly withPrevious: boolean;
  readonly bytes: Buffer;
}

/**
 * Caches encoded events while many watchers receive the same ones: with 500 watchers of a key, an event is encoded
 * once. All streams of a server share one cache.
 */
export class EventCache {
  readonly #plain = new Map<StoreEvent, Buffer>();
  readonly #withPrevious = new Map<StoreEvent, Buffer>();
  #bytes = 0;
  #last: SharedResponse | undefined;
  readonly #hasLargePrevious = new WeakMap<WatchBatch, boolean>();

  /** Whether a batch must be encoded in time slices. Its previous values may be on the disk, and of any total size. */
  isLong(batch: WatchBatch, withPrevious: boolean): boolean {
    const { events } = batch;
    if (events.length > MAX_SHORT_EVENTS) return true;
    if (!withPrevious || events.length === 1) return false;
    return this.#hasLargePrevious.getOrInsertComputed(batch, () => {
      let bytes = 0;
      return events.some((event) => {
        bytes += this.encode(event, true).length;
        return bytes > MAX_CACHED_BYTES;
      });
    });
  }

  /**
   * The response with all events of a batch. Watchers of the same range get the same batch, and the only watcher of a
   * stream usually has the ID 0, so that they share the response as well. It must not be modified.
   */
  response(batch: WatchBatch, header: Buffer, watchId: Buffer, withPrevious: boolean): Buffer {
    const last = this.#last;
    if (
      last !== undefined &&
      last.batch === batch &&
      last.header === header &&
      last.watchId === watchId &&
      last.withPrevious === withPrevious
    )
      return last.bytes;
    const events = batch.events.map((event) => this.encode(event, withPrevious));
    const bytes = joinResponse(header, watchId, events, false);
    this.#last =
      bytes.length > MAX_CACHED_BYTES ? undefined : { batch, header, watchId, withPrevious, bytes };
    return bytes;
  }

  /** The encoded event field. The buffer is shared and must not be modified. */
  encode(event: StoreEvent, withPrevious: boolean): Buffer {
    const cache = withPrevious ? this.#withPrevious : this.#plain;
    const cached = cache.get(event);
    if (cached !== undefined) return cached;
    const bytes = encodeEvent(event, withPrevious);
    if (
      this.#plain.size + this.#withPrevious.size >= MAX_CACHED_EVENTS ||
      this.#bytes + bytes.length > MAX_CACHED_BYTES
    ) {
      this.#plain.clear();
      this.#withPrevious.clear();
      this.#bytes = 0;
    }
    if (bytes.length <= MAX_CACHED_BYTES) {
      cache.set(event, bytes);
      this.#bytes += bytes.length;
    }
    return bytes;
  }
}
