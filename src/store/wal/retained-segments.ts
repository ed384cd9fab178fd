import { assert, crc32c } from '../../lib/index.ts';
import type { Disk } from '../../lib/io/index.ts';
import { Entry } from '../../proto/generated/raft.ts';
import type { Record } from '../../proto/generated/wal.ts';
import type { EntryIndex, Extent } from './entry-index.ts';
import { closedError, corruptError, readError, writeError } from './errors.ts';
import { RecordType } from './record.ts';
import { scanFrames } from './scanner.ts';
import type { Segment } from './segment.ts';
import type { TermRuns } from './term-runs.ts';

/** The retained segments of an open log. Reads entries back from them, and deletes none while it is being read. */
export class RetainedSegments {
  readonly #disk: Disk;
  readonly #directory: string;
  /** Oldest first; never empty. */
  readonly #list: Segment[];
  readonly #index: EntryIndex;
  readonly #reads = new Set<Promise<unknown>>();
  #closed = false;

  constructor(disk: Disk, directory: string, list: Segment[], index: EntryIndex) {
    this.#disk = disk;
    this.#directory = directory;
    this.#list = list;
    this.#index = index;
  }

  get names(): readonly string[] {
    return this.#list.map(({ name }) => name);
  }

  get last(): Segment {
    return this.#list.at(-1) as Segment;
  }

  add(segment: Segment): void {
    this.#list.push(segment);
  }

  /** See {@link Wal.read}. */
  read(low: number, high: number, maxBytes: number): Promise<Entry[]> {
    if (this.#closed) return Promise.reject(closedError(this.#directory));
    const located = this.#index.locate(low, high, maxBytes);
    const reading = this.#read(located).finally(() => this.#reads.delete(reading));
    this.#reads.add(reading);
    return reading;
  }

  async #read({ extents, terms }: ReturnType<EntryIndex['locate']>): Promise<Entry[]> {
    // Determined before the first await: a segment that is released meanwhile is deleted only after it has been read.
    const paths = extents.map(({ sequence }) => this.#pathOf(sequence));
    const entries: Entry[] = [];
    for (const [at, extent] of extents.entries()) {
      if (this.#closed) throw closedError(this.#directory);
      for (const entry of await readExtent(this.#disk, paths[at] as string, extent, terms))
        entries.push(entry);
    }
    return entries;
  }

  #pathOf(sequence: number): string {
    const [oldest] = this.#list;
    const segment = this.#list[sequence - (oldest?.sequence ?? 0)];
    assert(segment?.sequence === sequence, `segment ${sequence} of the log is missing`);
    return `${this.#directory}/${segment.name}`;
  }

  /** Whether the oldest segment has no entry after `index`, and isn't the last one. */
  canDeleteOldest(index: number): boolean {
    return this.#list.length > 1 && (this.#list[0] as Segment).maxIndex <= index;
  }

  /** Rejects with `disk`. */
  async deleteOldest(): Promise<void> {
    const { sequence } = this.#list[0] as Segment;
    const path = this.#pathOf(sequence);
    // New reads no longer find the segment; active reads are waited for.
    this.#index.drop(sequence);
    await Promise.allSettled(this.#reads);
    try {
      await this.#disk.remove(path);
      // Sync after each removal: if a power loss undid only the first of two removals, the chain would have a gap.
      await this.#disk.syncDirectory(this.#directory);
    } catch (error) {
      throw writeError(path, error);
    }
    this.#list.shift();
  }

  /** Cancels reads, and resolves when they have ended. */
  async close(): Promise<void> {
    this.#closed = true;
    await Promise.allSettled(this.#reads);
  }
}

/** Decoding a window of entries takes a millisecond or two. */
const WINDOW_BYTES = 128 * 1024;

/**
 * Reads an extent's entries from its segment, one window at a time. Each frame's CRC is checked, continuing from the
 * CRC stored in the frame before it. The first check uses the CRC stored in the frame at `seed` as it is; if that one
 * is damaged, the check of the next frame fails. Rejects with `wal_corrupt` or `disk`, naming file and byte.
 */
async function readExtent(disk: Disk, path: string, extent: Extent, terms: TermRuns): Promise<Entry[]> {
  const entries: Entry[] = [];
  let chain: number | undefined;
  const check = ({ type, crc, data }: Record, offset: number): string | undefined => {
    if (chain === undefined) {
      chain = crc;
      return undefined;
    }
    chain = crc32c(chain, data);
    if (chain !== crc) return 'its CRC does not match its data';
    // Between the requested frames there may be hard states, and entries that were replaced.
    if (offset !== (extent.offsets[entries.length] ?? -1) * 8) return undefined;
    const index = extent.first + entries.length;
    const entry = type === RecordType.entry ? Entry.decode(data) : undefined;
    if (entry?.index !== index || entry.term !== terms.at(index)) {
      return `not entry ${index} of term ${terms.at(index)}`;
    }
    entries.push(entry);
    return undefined;
  };
  const file = await disk.open(path, 'read').catch((error: unknown) => {
    throw readError(path, error);
  });
  try {
    const size = await file.size();
    const range = { from: extent.seed, size: Math.min(size, extent.end), windowBytes: WINDOW_BYTES };
    const end = await scanFrames(file, range, check);
    const found = entries.length;
    if (end.problem !== undefined || found < extent.offsets.length) {
      throw corruptError(path, end.offset, end.problem ?? `entry ${extent.first + found} is missing`);
    }
  } catch (error) {
    throw readError(path, error);
  } finally {
    await file.close();
  }
  assert(entries.length === extent.offsets.length, 'read more entries than expected');
  return entries;
}
