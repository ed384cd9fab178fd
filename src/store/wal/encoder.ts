import { crc32c } from '../../lib/index.ts';
import { ConfState, type Entry, type HardState, type SnapshotMetadata } from '../../proto/generated/raft.ts';
import { takeWriter, varintBytes, WireType, writeVarint } from '../../proto/index.ts';
import { frameBytes, LENGTH_BYTES, padBytes, writeLength } from './frame.ts';
import { RecordType } from './record.ts';

/** Upper bound for what a frame adds to its data: length field, record and entry fields, padding. */
export const FRAME_OVERHEAD = 64;

const INITIAL_BUFFER_BYTES = 256 * 1024;
/** A buffer that grew beyond this size for one huge batch is released after it. */
const MAX_RETAINED_BYTES = 8 * 1024 * 1024;
/** Maximum size of the crc field, tag and varint. */
const CRC_FIELD_BYTES = 6;

/**
 * Collects frames in a buffer that is reused for every batch, and maintains the chain's rolling CRC. Like etcd it
 * writes fields with zero values too. Entries are encoded by hand, because the generated codec would copy each one
 * three times.
 */
export class Encoder {
  #buffer = Buffer.allocUnsafe(INITIAL_BUFFER_BYTES);
  #length = 0;
  /** The CRC over all data encoded so far, in this batch and earlier ones. */
  #crc: number;

  constructor(crc: number) {
    this.#crc = crc;
  }

  /** Number of bytes added since {@link reset}. */
  get length(): number {
    return this.#length;
  }

  /** The bytes added since {@link reset}, valid until the next one. */
  get batch(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  /** Discards the batch; the CRC continues. */
  reset(): void {
    this.#length = 0;
    if (this.#buffer.length > MAX_RETAINED_BYTES) this.#buffer = Buffer.allocUnsafe(INITIAL_BUFFER_BYTES);
  }

  /** Starts a segment: its CRC continues from the last one's. */
  addCrc(): void {
    const at = this.#reserve(0);
    this.#finish(at, at + LENGTH_BYTES + 2 + CRC_FIELD_BYTES, RecordType.crc, 0);
  }

  /** Adds encoded {@link Metadata}. */
  addMetadata(data: Uint8Array): void {
    this.#addBytes(RecordType.metadata, data);
  }

  addEntry(entry: Entry): void {
    const { type, term, index, data } = entry;
    const head = 2 + 1 + varintBytes(term) + 1 + varintBytes(index);
    const bytes = head + (data.length === 0 ? 0 : 1 + varintBytes(data.length) + data.length);
    const at = this.#reserve(bytes);
    const buffer = this.#buffer;
    const start = this.#openData(at, bytes);
    let end = start;
    buffer[end++] = 0x08;
    buffer[end++] = type;
    buffer[end++] = 0x10;
    end = writeVarint(buffer, end, term);
    buffer[end++] = 0x18;
    end = writeVarint(buffer, end, index);
    if (data.length > 0) {
      buffer[end++] = 0x22;
      end = writeVarint(buffer, end, data.length);
      buffer.set(data, end);
    }
    this.#finish(at, start, RecordType.entry, bytes);
  }

  addHardState(state: HardState): void {
    const writer = takeWriter();
    writer.tag(1, WireType.Varint).uint64(state.term);
    writer.tag(2, WireType.Varint).uint64(state.vote);
    writer.tag(3, WireType.Varint).uint64(state.commit);
    this.#addBytes(RecordType.hardState, writer.finish());
  }

  /** walpb.Snapshot has index 1, term 2, conf_state 3, a different order from raftpb's. */
  addSnapshot(snapshot: SnapshotMetadata): void {
    const { index, term, confState } = snapshot;
    const writer = takeWriter().tag(1, WireType.Varint).uint64(index).tag(2, WireType.Varint).uint64(term);
    if (confState !== undefined)
      ConfState.encode(confState, writer.tag(3, WireType.LengthDelimited).fork()).join();
    this.#addBytes(RecordType.snapshot, writer.finish());
  }

  #addBytes(type: number, data: Uint8Array): void {
    const at = this.#reserve(data.length);
    const start = this.#openData(at, data.length);
    this.#buffer.set(data, start);
    this.#finish(at, start, type, data.length);
  }

  /** Makes space for a frame with `bytes` bytes of data; returns its offset. */
  #reserve(bytes: number): number {
    const needed = this.#length + bytes + FRAME_OVERHEAD;
    if (needed > this.#buffer.length) {
      const grown = Buffer.allocUnsafe(Math.max(needed, this.#buffer.length * 2));
      this.#buffer.copy(grown, 0, 0, this.#length);
      this.#buffer = grown;
    }
    return this.#length;
  }

  /**
   * Writes the tag and length of the record's data, assuming that the preceding CRC takes five bytes; returns the
   * offset of the data.
   */
  #openData(at: number, bytes: number): number {
    const field = at + LENGTH_BYTES + 2 + CRC_FIELD_BYTES;
    this.#buffer[field] = 0x1a;
    return writeVarint(this.#buffer, field + 1, bytes);
  }

  /** Updates the CRC with the data at `start`, and writes the fields before and after the data. */
  #finish(at: number, start: number, type: number, bytes: number): void {
    const buffer = this.#buffer;
    this.#crc = crc32c(this.#crc, buffer, start, start + bytes);
    const field = at + LENGTH_BYTES + 2 + CRC_FIELD_BYTES;
    const head = at + LENGTH_BYTES;
    buffer[head] = 0x08;
    buffer[head + 1] = type;
    buffer[head + 2] = 0x10;
    const crcEnd = writeVarint(buffer, head + 3, this.#crc);
    // One CRC in sixteen takes fewer than five bytes; the rest of the record is then moved up.
    if (crcEnd !== field) buffer.copyWithin(crcEnd, field, start + bytes);
    const end = crcEnd + (start - field) + bytes;
    const recordBytes = end - head;
    writeLength(buffer, at, recordBytes);
    buffer.fill(0, end, end + padBytes(recordBytes));
    this.#length = at + frameBytes(recordBytes);
  }
}
