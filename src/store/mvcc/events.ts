import { type ByteString, toByteString, toBytes, writeByteString } from '../../lib/index.ts';
import {
  StoredEvent,
  StoredEvent_Kind,
  StoredEvent_Previous,
  type V2Record,
} from '../../proto/generated/store.ts';
import { varintBytes, WireType, writeVarint } from '../../proto/index.ts';
import { EMPTY_VALUE } from './record.ts';
import type { KeyValue, StoreEvent } from './types.ts';

/** One change as stored in table `events`; its values are stored with the key's versions. */
export interface EventRecord {
  readonly type: StoreEvent['type'];
  readonly key: ByteString;
  /** The rows that the change has added to the key's history. */
  readonly previous: StoredEvent_Previous;
  /** The key was deleted because its lease expired or was revoked. */
  readonly expired: boolean;
}

/** When a revision was proposed, in Unix milliseconds, its author's number in table `authors`, and its message. */
export interface Stamp {
  /** 0 if neither is known. */
  readonly timeMs: number;
  readonly author: number;
  readonly message?: string | undefined;
}

export const NO_STAMP: Stamp = { timeMs: 0, author: 0 };

/** `v2` and `stamp` belong to the first event of a revision. */
export function encodeEvent(event: EventRecord, v2?: V2Record, stamp = NO_STAMP): Buffer {
  if (v2 === undefined && stamp.message === undefined) return encodePlainEvent(event, stamp);
  const { key, previous } = event;
  return StoredEvent.encode({ kind: storedKind(event), key: toBytes(key), previous, v2, ...stamp }).finish();
}

function storedKind({ type, expired }: EventRecord): StoredEvent_Kind {
  if (type === 'put') return StoredEvent_Kind.PUT;
  return expired ? StoredEvent_Kind.EXPIRE : StoredEvent_Kind.DELETE;
}

/** The byte that precedes each field of a StoredEvent: its number in store.proto, and its wire type. */
const TAG = {
  kind: (1 << 3) | WireType.Varint,
  key: (2 << 3) | WireType.LengthDelimited,
  previous: (3 << 3) | WireType.Varint,
  timeMs: (5 << 3) | WireType.Varint,
  author: (6 << 3) | WireType.Varint,
} as const;

/** Encodes a StoredEvent by hand: every put writes one, and the generated encoder is slower. */
function encodePlainEvent(event: EventRecord, { timeMs, author }: Stamp): Buffer {
  const { type, key, previous } = event;
  const keyBytes = key.length === 0 ? 0 : 1 + varintBytes(key.length) + key.length;
  const previousBytes = previous === StoredEvent_Previous.NONE ? 0 : 2;
  const timeBytes = timeMs === 0 ? 0 : 1 + varintBytes(timeMs);
  const authorBytes = author === 0 ? 0 : 1 + varintBytes(author);
  const row = Buffer.allocUnsafe(
    (type === 'delete' ? 2 : 0) + keyBytes + previousBytes + timeBytes + authorBytes,
  );
  let at = 0;
  if (type === 'delete') {
    row[at++] = TAG.kind;
    row[at++] = storedKind(event);
  }
  if (keyBytes > 0) {
    row[at++] = TAG.key;
    at = writeVarint(row, at, key.length);
    at = writeByteString(row, at, key);
  }
  if (previousBytes > 0) {
    row[at++] = TAG.previous;
    row[at++] = previous;
  }
  if (timeBytes > 0) {
    row[at++] = TAG.timeMs;
    at = writeVarint(row, at, timeMs);
  }
  if (authorBytes > 0) {
    row[at++] = TAG.author;
    writeVarint(row, at, author);
  }
  return row;
}

export interface DecodedEvent extends EventRecord, Stamp {
  readonly v2: V2Record | undefined;
}

export function decodeEvent(row: Buffer): DecodedEvent {
  const { kind, key, previous, ...revisionFields } = StoredEvent.decode(row);
  const type = kind === StoredEvent_Kind.PUT ? 'put' : 'delete';
  return {
    type,
    key: toByteString(key),
    previous,
    expired: kind === StoredEvent_Kind.EXPIRE,
    ...revisionFields,
  };
}

/** The key-value pair of a DELETE event, which has only the key and the revision. */
export function deletedKeyValue(key: ByteString, revision: number): KeyValue {
  return { key, value: EMPTY_VALUE, createRevision: 0, modRevision: revision, version: 0, lease: 0n };
}
