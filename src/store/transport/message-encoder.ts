import { type Entry, Message } from '../../proto/generated/raft.ts';
import {
  EMPTY,
  MESSAGE_PREFIX_BYTES,
  varintBytes,
  writeMessagePrefix,
  writeVarint,
} from '../../proto/index.ts';

/** A message that can be added to a batch. */
export interface PreparedMessage {
  readonly message: Message;
  /** The encoded message without its entries. */
  readonly head: Buffer;
  /** The encoded entries, which the messages to several followers share. */
  readonly entries: Buffer;
  /** Total size of `head` and `entries`. */
  readonly bytes: number;
}

/** Field number and wire type of MessageBatch.messages. */
const MESSAGES_TAG = 0x1a;
const NO_FIELDS = Message.fromPartial({});

/** Encodes batches of raft messages. Entries are encoded once for all followers, and copied only into the batch. */
export class MessageEncoder {
  #latest: { readonly entries: readonly Entry[]; readonly encoded: Buffer } = { entries: [], encoded: EMPTY };

  prepare(message: Message): PreparedMessage {
    const entries = this.#encodeEntries(message.entries);
    const head = Message.encode(entries.length === 0 ? message : { ...message, entries: [] }).finish();
    return { message, head, entries, bytes: head.length + entries.length };
  }

  /** Caches the last result, because consecutive messages to different followers usually carry the same entries. */
  #encodeEntries(entries: Entry[]): Buffer {
    if (entries.length === 0) return EMPTY;
    const { length } = entries;
    const latest = this.#latest;
    // Entries are immutable, and equal first and last entries imply equal entries in between (log matching).
    if (
      latest.entries.length === length &&
      latest.entries[0] === entries[0] &&
      latest.entries[length - 1] === entries[length - 1]
    )
      return latest.encoded;
    // Concatenating protobuf messages merges their fields, so a message with only entries can follow the head.
    const encoded = Message.encode({ ...NO_FIELDS, entries }).finish();
    this.#latest = { entries, encoded };
    return encoded;
  }

  /** A gRPC frame with a MessageBatch of these messages. */
  encode(messages: readonly PreparedMessage[]): Buffer {
    let total = 0;
    for (const { bytes } of messages) total += 1 + varintBytes(bytes) + bytes;
    const frame = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES + total);
    let at = writeMessagePrefix(frame, total);
    for (const { head, entries, bytes } of messages) {
      frame[at] = MESSAGES_TAG;
      at = writeVarint(frame, at + 1, bytes);
      at += head.copy(frame, at);
      at += entries.copy(frame, at);
    }
    return frame;
  }
}
