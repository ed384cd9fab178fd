import { dirname } from 'node:path';
import { assert, ConfetdError } from '../../lib/index.ts';
import { BlockingWritePolicy, type Clock, type Disk } from '../../lib/io/index.ts';
import type { Entry, HardState, SnapshotMetadata } from '../../proto/generated/raft.ts';
import { Metadata } from '../../proto/generated/wal.ts';
import { Encoder, FRAME_OVERHEAD } from './encoder.ts';
import { EntryIndex, type RecordLocation } from './entry-index.ts';
import { closedError, writeError } from './errors.ts';
import { Preallocator } from './preallocator.ts';
import { recover } from './recovery.ts';
import { RetainedSegments } from './retained-segments.ts';
import { newSegment, parseSegmentName, SEGMENT_BYTES, type Segment } from './segment.ts';
import { activateSegment, preallocateFile, type Tail } from './segment-file.ts';
import { WAL_FORMAT, type WalContents, type WalOptions } from './types.ts';

/** Approximate number of bytes encoded per event loop iteration: 1 ms. */
const SLICE_BYTES = 128 * 1024;

/** The initial state of an open log. */
interface InitialState {
  readonly segments: Segment[];
  readonly metadata: Uint8Array;
  readonly tail: Tail;
  readonly encoder: Encoder;
  readonly index: EntryIndex;
  readonly hardState?: HardState | undefined;
}

/**
 * The write-ahead log, in etcd's format: a chain of segments of framed records under one rolling CRC32C.
 *
 * A batch is written to one segment, in space that was filled with zeros before: one durable write (O_DSYNC) that
 * doesn't change the file's size. Only one call of {@link append} or {@link saveSnapshot} at a time. After a failed
 * write or sync the contents of the disk are unknown, so every later call rejects with the same `disk` error.
 */
export class Wal {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #onSync: ((durationMs: number) => void) | undefined;
  readonly #metadata: Uint8Array;
  readonly #encoder: Encoder;
  readonly #preallocator: Preallocator;
  readonly #segments: RetainedSegments;
  #tail: Tail;
  readonly #index: EntryIndex;
  #hardState: HardState | undefined;
  readonly #blockingWritePolicy = new BlockingWritePolicy();
  #writing: Promise<void> | undefined;
  #releasing: Promise<void> | undefined;
  #releaseIndex = 0;
  #failure: ConfetdError | undefined;
  #closed = false;

  private constructor(disk: Disk, directory: string, options: WalOptions, initial: InitialState) {
    this.#disk = disk;
    this.#directory = directory;
    this.#clock = options.clock;
    this.#onSync = options.onSync;
    this.#preallocator = new Preallocator(disk, directory, options);
    this.#metadata = initial.metadata;
    this.#encoder = initial.encoder;
    this.#segments = new RetainedSegments(disk, directory, initial.segments, initial.index);
    this.#tail = initial.tail;
    this.#index = initial.index;
    this.#hardState = initial.hardState;
    this.#prepareNext();
  }

  /**
   * Creates an empty log in `directory`, which is created with its parents if missing. When this resolves, the
   * directory's contents and its entry in its parent are durable. Fails with `data_dir` if there already is a log, and
   * with `disk` if the disk is full or broken.
   */
  static async create(
    disk: Disk,
    directory: string,
    metadata: Omit<Metadata, 'format'>,
    options: WalOptions,
  ): Promise<Wal> {
    await disk.makeDirectory(directory);
    if ((await disk.list(directory)).some((name) => parseSegmentName(name) !== undefined)) {
      throw new ConfetdError(
        'data_dir',
        `${directory} already contains a log: set --data-dir to another directory`,
      );
    }
    const encoded = Metadata.encode({ ...metadata, format: WAL_FORMAT }).finish();
    const encoder = new Encoder(0);
    encoder.addCrc();
    encoder.addMetadata(encoded);
    // The starting point for a reader that needs no snapshot; etcd can't open a log without it.
    encoder.addSnapshot({ index: 0, term: 0, confState: undefined });
    const segment = newSegment(0, 0);
    const bytes = Math.max(options.segmentBytes ?? SEGMENT_BYTES, encoder.batch.length);
    const path = `${directory}/${segment.name}`;
    try {
      const prepared = await preallocateFile(disk, directory, 0, bytes);
      const tail = await activateSegment(disk, directory, prepared, segment, encoder);
      await disk.syncDirectory(dirname(directory));
      const initial = { segments: [segment], metadata: encoded, tail, encoder, index: new EntryIndex(1) };
      return new Wal(disk, directory, options, initial);
    } catch (error) {
      throw writeError(path, error);
    }
  }

  /**
   * Opens and reads the log in `directory`: checks every retained record, returns the entries after `afterIndex` and
   * removes a torn tail. Fails with `wal_corrupt` (naming file and byte) for damage that an interrupted write can't
   * explain, or if the log begins after `afterIndex` + 1, and with `data_dir` for a directory without a log or a log
   * in a newer format. The caller must check that the log reaches as far as the state.
   */
  static async open(
    disk: Disk,
    directory: string,
    afterIndex: number,
    options: WalOptions,
  ): Promise<{ wal: Wal; contents: WalContents }> {
    const recovered = await recover(disk, directory, afterIndex);
    const { contents, segments, metadata, tail, crc, index } = recovered;
    const path = `${directory}/${(segments.at(-1) as Segment).name}`;
    const file = await disk.open(path, 'durable');
    const wal = new Wal(disk, directory, options, {
      segments,
      metadata,
      tail: { file, path, bytes: tail.size, used: tail.used },
      encoder: new Encoder(crc),
      index,
      hardState: contents.hardState,
    });
    return { wal, contents };
  }

  /** Index of the newest entry, or of the snapshot from which the log continues. */
  get lastIndex(): number {
    return this.#index.lastIndex;
  }

  /** Index of the first entry that {@link read} can return; `lastIndex` + 1 if there is none. */
  get firstIndex(): number {
    return this.#index.firstIndex;
  }

  /** The term of a retained entry, or of the one before the first if it is known; undefined for any other. */
  term(index: number): number | undefined {
    return this.#index.term(index);
  }

  /** Names of the retained segments, oldest first. */
  get segments(): readonly string[] {
    return this.#segments.names;
  }

  /**
   * Appends entries and, if it changed, the hard state. The entries' indexes must be consecutive, starting at no more
   * than `lastIndex` + 1; a lower start replaces existing entries. Resolves when everything is durable; undefined if it
   * already is, because the disk is fast.
   */
  append(entries: readonly Entry[], hardState: HardState | undefined): Promise<void> | undefined {
    return this.#exclusive(() => this.#append(entries, hardState));
  }

  /**
   * Durably records an installed snapshot with its hard state. The log continues after the snapshot's index, and its
   * previous entries become invalid unless the snapshot is itself an entry of the log.
   */
  saveSnapshot(snapshot: SnapshotMetadata, hardState?: HardState): Promise<void> {
    return this.#exclusive(async () => {
      const conf = snapshot.confState;
      const members = (conf?.voters.length ?? 0) + (conf?.learners.length ?? 0);
      await this.#ensureSpace(3 * FRAME_OVERHEAD + 10 * members);
      this.#encoder.addSnapshot(snapshot);
      const location = this.#locate(0, this.#encoder.length);
      // A log must never end before its commit index, so the hard state is limited to the snapshot's index; later
      // entries will raise it.
      const { index } = snapshot;
      const state = hardState && { ...hardState, commit: Math.min(hardState.commit, index) };
      if (state !== undefined) this.#encoder.addHardState(state);
      await this.#write();
      this.#index.addSnapshot(snapshot, location);
      this.#hardState = state ?? this.#hardState;
    });
  }

  /**
   * Reads back entries [low, high), which must all be retained: at least one, then as many as fit into `maxBytes` of
   * the log. Can run while entries are appended and segments released; the caller limits the number of concurrent
   * reads. Rejects with `wal_corrupt` or `disk`, naming file and byte, and with `cancelled` once the log is closed.
   */
  read(low: number, high: number, maxBytes: number): Promise<Entry[]> {
    return this.#segments.read(low, high, maxBytes);
  }

  /**
   * Deletes the oldest segments whose entries are all at or below `index`, but never the last segment. Can run while
   * entries are appended; concurrent calls share one run.
   */
  release(index: number): Promise<void> {
    this.#releaseIndex = Math.max(this.#releaseIndex, index);
    this.#releasing ??= this.#deleteReleased().finally(() => {
      this.#releasing = undefined;
    });
    return this.#releasing;
  }

  /** Stops all work and closes the files. Calls that wait for disk space are cancelled. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const reading = this.#segments.close();
    await this.#preallocator.close();
    await this.#writing?.catch(() => undefined);
    await this.#releasing?.catch(() => undefined);
    await reading;
    await this.#tail.file.close();
  }

  #exclusive<Work extends Promise<void> | undefined>(work: () => Work): Work | Promise<void> {
    assert(this.#writing === undefined, 'only one write to the log at a time');
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#closed) return Promise.reject(closedError(this.#directory));
    const writing = work();
    if (writing === undefined) return writing;
    this.#writing = writing.finally(() => {
      this.#writing = undefined;
    });
    return this.#writing;
  }

  #append(entries: readonly Entry[], hardState: HardState | undefined): Promise<void> | undefined {
    const changed = hardState !== undefined && !sameState(hardState, this.#hardState) ? hardState : undefined;
    if (entries.length === 0 && changed === undefined) return undefined;
    let bytes = FRAME_OVERHEAD;
    let next = entries[0]?.index ?? 0;
    assert(next <= this.lastIndex + 1, `entry ${next} appended after ${this.lastIndex}`);
    for (const entry of entries) {
      assert(entry.index === next++, 'entries appended out of order');
      bytes += entry.data.length + FRAME_OVERHEAD;
    }
    if (bytes > SLICE_BYTES || !this.#hasSpace(bytes)) return this.#appendInSlices(entries, changed, bytes);
    const locations = entries.map((entry) => this.#encode(entry));
    return this.#finish(entries, locations, changed);
  }

  /**
   * Encodes a large batch in time slices, such as the thousands of entries that a lagging follower receives at once.
   */
  async #appendInSlices(
    entries: readonly Entry[],
    hardState: HardState | undefined,
    bytes: number,
  ): Promise<void> {
    await this.#ensureSpace(bytes);
    const locations: RecordLocation[] = [];
    let yieldAt = SLICE_BYTES;
    for (const entry of entries) {
      if (this.#encoder.length > yieldAt) {
        yieldAt = this.#encoder.length + SLICE_BYTES;
        await this.#clock.yield();
      }
      locations.push(this.#encode(entry));
    }
    await this.#finish(entries, locations, hardState);
  }

  /** Adds the hard state to the batch of these entries, and writes it. */
  #finish(
    entries: readonly Entry[],
    locations: readonly RecordLocation[],
    hardState: HardState | undefined,
  ): Promise<void> | undefined {
    if (hardState !== undefined) this.#encoder.addHardState(hardState);
    const writing = this.#write();
    if (writing !== undefined) return writing.then(() => this.#appended(entries, locations, hardState));
    this.#appended(entries, locations, hardState);
    return undefined;
  }

  #appended(
    entries: readonly Entry[],
    locations: readonly RecordLocation[],
    hardState: HardState | undefined,
  ): void {
    this.#hardState = hardState ?? this.#hardState;
    const segment = this.#segments.last;
    for (const [at, { index, term }] of entries.entries()) {
      this.#index.add(index, term, locations[at] as RecordLocation);
      segment.maxIndex = Math.max(segment.maxIndex, index);
    }
  }

  /** Adds an entry to the batch. */
  #encode(entry: Entry): RecordLocation {
    const begin = this.#encoder.length;
    this.#encoder.addEntry(entry);
    return this.#locate(begin, this.#encoder.length);
  }

  /** The location of bytes [begin, end) of the batch. */
  #locate(begin: number, end: number): RecordLocation {
    const { used } = this.#tail;
    const { sequence } = this.#segments.last;
    return { sequence, offset: used + begin, end: used + end };
  }

  /**
   * Writes the encoder's batch at the end of the tail, which must have space for it. Returns undefined if it is durable
   * already.
   */
  #write(): Promise<void> | undefined {
    const { file, path, used, bytes } = this.#tail;
    const { batch } = this.#encoder;
    assert(used + batch.length <= bytes, 'a batch does not fit into its segment');
    const startMs = this.#clock.monotonicMs();
    if (file.writeBlocking === undefined || !this.#blockingWritePolicy.allows(batch.length)) {
      return file.write(used, batch).then(
        () => this.#written(startMs, 'recordPooled'),
        (error) => {
          throw this.#fail(writeError(path, error));
        },
      );
    }
    try {
      file.writeBlocking(used, batch);
    } catch (error) {
      return Promise.reject(this.#fail(writeError(path, error)));
    }
    this.#written(startMs, 'recordBlocking');
    return undefined;
  }

  /** The batch is durable. */
  #written(startMs: number, how: 'recordPooled' | 'recordBlocking'): void {
    const nowMs = this.#clock.monotonicMs();
    this.#blockingWritePolicy[how](nowMs - startMs, nowMs);
    this.#onSync?.(nowMs - startMs);
    this.#tail.used += this.#encoder.length;
    this.#encoder.reset();
    this.#prepareNext();
  }

  #hasSpace(bytes: number): boolean {
    return this.#tail.used + bytes <= this.#tail.bytes;
  }

  /** Moves on to the next segment if the tail has less than `bytes` left. */
  async #ensureSpace(bytes: number): Promise<void> {
    if (this.#hasSpace(bytes)) return;
    const head = this.#metadata.length + 3 * FRAME_OVERHEAD;
    const segment = newSegment(this.#segments.last.sequence + 1, this.lastIndex + 1);
    try {
      const prepared = await this.#preallocator.take(segment.sequence, head + bytes);
      this.#encoder.addCrc();
      this.#encoder.addMetadata(this.#metadata);
      if (this.#hardState !== undefined) this.#encoder.addHardState(this.#hardState);
      const full = this.#tail;
      this.#tail = await activateSegment(this.#disk, this.#directory, prepared, segment, this.#encoder);
      this.#segments.add(segment);
      await full.file.close();
    } catch (error) {
      if (this.#closed && error instanceof ConfetdError) throw error;
      throw this.#fail(writeError(`${this.#directory}/${segment.name}`, error));
    }
  }

  /** Starts preparing the next segment when the tail is half full, or at once if the disk had no space for the last. */
  #prepareNext(): void {
    if (this.#closed || this.#preallocator.started) return;
    if (this.#tail.used * 2 < this.#tail.bytes && !this.#preallocator.isDiskFull) return;
    const sequence = this.#segments.last.sequence + 1;
    this.#preallocator.start(sequence).catch((error: unknown) => {
      if (!this.#closed) this.#fail(writeError(`${this.#directory}/${newSegment(sequence, 0).name}`, error));
    });
  }

  async #deleteReleased(): Promise<void> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#closed || !this.#segments.canDeleteOldest(this.#releaseIndex)) return;
      await this.#segments.deleteOldest().catch((error: ConfetdError) => {
        throw this.#fail(error);
      });
    }
  }

  #fail(error: ConfetdError): ConfetdError {
    this.#failure ??= error;
    return this.#failure;
  }
}

function sameState(a: HardState, b: HardState | undefined): boolean {
  return b !== undefined && a.term === b.term && a.vote === b.vote && a.commit === b.commit;
}
