import { crc32c } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { MAX_ENCODED_KEY_BYTES } from './keys.js';
import type { Version, VersionScan } from './read/version-scan.js';
import { copyHeader, HEADER_BYTES, modRevisionOf, supersededAt, VALUE_OFFSET } from './record.js';

/** A hash takes about a second for a million keys, so it alternates between working and pausing for this long. */
export const HASH_STEP_MS = 1;
/** Rows per chunk; the number adapts so that a chunk has about `CHUNK_BYTES`. */
const MAX_CHUNK_ROWS = 100;
const INITIAL_CHUNK_ROWS = 8;
const CHUNK_BYTES = 128 * 1024;

/** The hash that members compare: with equal revisions and compacted revisions, the hashes must be equal. */
export interface StoreHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactedRevision: number;
}

/** Hashed for each version: the key's length, the key, the record's header, the value's length and the value. */
const LENGTH_BYTES = 4;
const HEAD_BYTES = 2 * LENGTH_BYTES + MAX_ENCODED_KEY_BYTES + HEADER_BYTES;

/**
 * CRC32C of "key" and of every version readable between two revisions, both inclusive, in the order of (key, revision).
 * It doesn't depend on the progress of background deletion or on later writes, which both differ between members.
 */
export class VersionHash {
  readonly #compacted: number;
  readonly #revision: number;
  readonly #head = Buffer.alloc(HEAD_BYTES);
  #hash = crc32c(0, Buffer.from('key'));
  #chunkRows = INITIAL_CHUNK_ROWS;

  constructor(compacted: number, revision: number) {
    this.#compacted = compacted;
    this.#revision = revision;
  }

  get value(): number {
    return this.#hash;
  }

  /** Adds the next versions of a scan, for {@link HASH_STEP_MS}. */
  step(scan: VersionScan, clock: Clock): void {
    const deadlineMs = clock.monotonicMs() + HASH_STEP_MS;
    do {
      let bytes = 1;
      const versions = scan.slice(this.#chunkRows);
      for (const version of versions) {
        this.add(version);
        bytes += version.record.length;
      }
      if (versions.length > 0)
        this.#chunkRows = Math.min(
          Math.max(Math.floor((CHUNK_BYTES * versions.length) / bytes), 1),
          MAX_CHUNK_ROWS,
        );
    } while (!scan.done && clock.monotonicMs() < deadlineMs);
  }

  add({ key, record }: Version): void {
    const endRevision = supersededAt(record);
    if (modRevisionOf(record) > this.#revision || (endRevision !== 0 && endRevision <= this.#compacted))
      return;
    const head = this.#head;
    let at = head.writeUInt32BE(key.length, 0);
    at += head.write(key, at, 'latin1');
    at = copyHeader(head, at, record, endRevision > this.#revision ? 0 : endRevision);
    at = head.writeUInt32BE(record.length - VALUE_OFFSET, at);
    this.#hash = crc32c(crc32c(this.#hash, head, 0, at), record, VALUE_OFFSET);
  }
}
