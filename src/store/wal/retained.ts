import { assert } from '../../lib/index.js';
import type { Disk } from '../../lib/io/index.js';
import type { Entry } from '../../proto/generated/raft.js';
import type { EntryIndex } from './entry-index.js';
import { closedError, writeError } from './errors.js';
import { readExtent } from './read-back.js';
import type { Segment } from './segment.js';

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
