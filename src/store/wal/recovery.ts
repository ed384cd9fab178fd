import { dirname } from 'node:path';
import { attempt, ConfetdError, crc32c, deferAsync, refuseNewerFormat } from '../../lib/index.ts';
import type { Disk, DiskFile } from '../../lib/io/index.ts';
import { Entry, HardState, type SnapshotMetadata } from '../../proto/generated/raft.ts';
import { Metadata, type Record } from '../../proto/generated/wal.ts';
import { BinaryReader } from '../../proto/index.ts';
import { EntryIndex, type RecordLocation } from './entry-index.ts';
import { corruptError, LOST_LOG_ADVICE } from './errors.ts';
import { RecordType, readSnapshot } from './record.ts';
import { endOfData, scanFrames } from './scanner.ts';
import { isTemporaryName, parseSegmentName, type Segment } from './segment.ts';
import { fillZeros } from './segment-file.ts';
import { WAL_FORMAT, type WalContents } from './types.ts';

/** The result of {@link recover}: the log's contents, and what is needed to continue writing. */
export interface RecoveredLog {
  readonly contents: WalContents;
  readonly segments: Segment[];
  /** The encoded metadata, which is repeated in every segment. */
  readonly metadata: Buffer;
  /** The last segment: the number of bytes used, and its size in bytes. */
  readonly tail: { readonly used: number; readonly size: number };
  /** The CRC of the chain up to that point. */
  readonly crc: number;
  /** The locations of the retained entries. */
  readonly index: EntryIndex;
}

/** The segments in a directory, oldest first. Fails if there are none, or if one is missing in between. */
async function listSegments(disk: Disk, directory: string): Promise<Segment[]> {
  const names = await disk.list(directory);
  const segments = names.map(parseSegmentName).filter((segment) => segment !== undefined);
  segments.sort((a, b) => a.sequence - b.sequence);
  if (segments.length === 0) {
    throw new ConfetdError('data_dir', `${directory} contains no log (*.wal). ${LOST_LOG_ADVICE}`);
  }
  for (const [at, segment] of segments.entries()) {
    const before = segments[at - 1];
    if (before !== undefined && segment.sequence !== before.sequence + 1) {
      throw corruptError(
        `${directory}/${segment.name}`,
        0,
        `the segment between it and ${before.name} is missing`,
      );
    }
  }
  return segments;
}

/**
 * Reads a whole log: checks every frame of every segment, returns the entries after `afterIndex`, and repairs a torn
 * tail. Everything returned is durable: the last segment, the directory and its parent are synced, because after a
 * crash of the process, data and directory entries may still be only in the page cache.
 *
 * Fails with `wal_corrupt` (naming file and byte) for damage that an interrupted write can't explain, and with
 * `data_dir` for a log in a newer format.
 */
export async function recover(disk: Disk, directory: string, afterIndex: number): Promise<RecoveredLog> {
  const segments = await listSegments(disk, directory);
  const replay = new Replay(afterIndex, (segments[0] as Segment).firstIndex);
  const chain: Chain = { crc: undefined, metadata: undefined, replay };
  const last = segments.at(-1) as Segment;
  for (const segment of segments.slice(0, -1)) {
    const path = `${directory}/${segment.name}`;
    const file = await disk.open(path, 'read');
    await using _ = deferAsync(() => file.close());
    const end = await scanSegment(file, await file.size(), path, segment, chain);
    if (end.problem !== undefined) throw corruptError(path, end.offset, end.problem);
  }

  const path = `${directory}/${last.name}`;
  const file = await disk.open(path, 'write');
  await using _ = deferAsync(() => file.close());
  const size = await file.size();
  const end = await scanSegment(file, size, path, last, chain);
  const dataEnd = await endOfData(file, end.offset, size);
  if (dataEnd > end.offset) {
    if (!end.torn)
      throw corruptError(path, end.offset, end.problem ?? 'a zero length field followed by data');
    await fillZeros(file, end.offset, dataEnd);
  }
  const contents = buildContents(path, chain, afterIndex, dataEnd - end.offset);
  await file.sync();
  for (const name of await disk.list(directory)) {
    if (isTemporaryName(name)) await disk.remove(`${directory}/${name}`);
  }
  await disk.syncDirectory(directory);
  await disk.syncDirectory(dirname(directory));
  return {
    contents,
    segments,
    metadata: chain.metadata as Buffer,
    tail: { used: end.offset, size },
    crc: chain.crc ?? 0,
    index: replay.index,
  };
}

/** State that is carried from one segment to the next. */
interface Chain {
  /** Rolling CRC; undefined before the first record. */
  crc: number | undefined;
  metadata: Buffer | undefined;
  readonly replay: Replay;
}

async function scanSegment(file: DiskFile, size: number, path: string, segment: Segment, chain: Chain) {
  let records = 0;
  const end = await scanFrames(file, { from: 0, size }, (record, offset, frameEnd) => {
    const damage = records === 0 ? openChain(record, chain) : checkCrc(record, chain);
    if (damage !== undefined) return damage;
    let problem: string | undefined;
    if (records === 1) problem = setMetadata(path, record, chain);
    else if (records > 1) {
      const location = { sequence: segment.sequence, offset, end: frameEnd };
      problem = addRecord(record, segment, location, chain.replay);
    }
    // The record's CRC is correct, so this is what was written and not a torn write, however many zeros it contains.
    if (problem !== undefined) throw corruptError(path, offset, problem);
    records++;
    return undefined;
  });
  // A segment gets its name only after its header is durable, so a torn write can't explain a missing one.
  if (records < 2)
    throw corruptError(path, end.offset, end.problem ?? 'the header of the segment is missing');
  return end;
}

/**
 * A segment's first record repeats the CRC of everything before it; the oldest remaining segment sets the starting
 * value.
 */
function openChain(record: Record, chain: Chain): string | undefined {
  if (record.type !== RecordType.crc) return 'the segment does not begin with a CRC';
  if (chain.crc !== undefined && record.crc !== chain.crc) {
    return `the segment continues CRC ${hex(record.crc)}, but the one before it ends with ${hex(chain.crc)}`;
  }
  chain.crc = record.crc;
  return undefined;
}

function checkCrc(record: Record, chain: Chain): string | undefined {
  const crc = crc32c(chain.crc ?? 0, record.data);
  if (crc !== record.crc) return `its CRC is ${hex(record.crc)}, but the data has ${hex(crc)}`;
  chain.crc = crc;
  return undefined;
}

function setMetadata(path: string, record: Record, chain: Chain): string | undefined {
  if (record.type !== RecordType.metadata) return 'the segment has no metadata after its CRC';
  const data = Buffer.from(record.data);
  if (chain.metadata !== undefined) {
    return data.equals(chain.metadata) ? undefined : 'the metadata differs from that of the previous segment';
  }
  const { format } = attempt(() => Metadata.decode(data)) ?? { format: undefined };
  if (format === undefined) return 'its data is not metadata';
  refuseNewerFormat(path, format, WAL_FORMAT);
  chain.metadata = data;
  return undefined;
}

function addRecord(
  { type, data }: Record,
  segment: Segment,
  location: RecordLocation,
  replay: Replay,
): string | undefined {
  switch (type) {
    case RecordType.entry: {
      const entry = attempt(() => Entry.decode(new BinaryReader(data, true)));
      if (entry === undefined) return 'its data is not an entry';
      segment.maxIndex = Math.max(segment.maxIndex, entry.index);
      // Only an entry that is kept is copied.
      return replay.addEntry(entry.index, entry.term, location, () => Entry.decode(data));
    }
    case RecordType.hardState: {
      const state = attempt(() => HardState.decode(data));
      if (state === undefined) return 'its data is not a hard state';
      replay.hardState = state;
      return undefined;
    }
    case RecordType.snapshot: {
      const snapshot = attempt(() => readSnapshot(data));
      if (snapshot === undefined) return 'its data is not a snapshot';
      replay.addSnapshot(snapshot, location);
      return undefined;
    }
    default:
      return `a record of type ${type} in the middle of a segment`;
  }
}

function buildContents(path: string, chain: Chain, afterIndex: number, tornBytes: number): WalContents {
  const { replay } = chain;
  const { snapshot } = replay;
  const { firstIndex } = replay.index;
  const installed = snapshot !== undefined && snapshot.index >= firstIndex - 1;
  if (firstIndex > afterIndex + 1 && !installed) {
    throw corruptError(
      path,
      0,
      `the log begins at entry ${firstIndex}, but the state contains only entries up to ${afterIndex}`,
    );
  }
  return {
    metadata: Metadata.decode(chain.metadata as Buffer),
    hardState: replay.hardState,
    entries: replay.entries,
    snapshot: snapshot !== undefined && snapshot.index > 0 ? snapshot : undefined,
    tornBytes,
  };
}

function hex(crc: number): string {
  return crc.toString(16).padStart(8, '0');
}

/**
 * Combines a log's records in the order in which they were written: an entry replaces all from its index on, and a
 * snapshot record that isn't an entry of the log restarts the log after its index, as an installed snapshot does.
 */
class Replay {
  /** The locations of all retained entries. */
  readonly index: EntryIndex;
  readonly #afterIndex: number;
  /** The entries after `afterIndex`, without gaps. */
  entries: Entry[] = [];
  hardState: HardState | undefined;
  snapshot: SnapshotMetadata | undefined;

  /** `firstIndex` is the index of the first entry that the oldest segment can contain. */
  constructor(afterIndex: number, firstIndex: number) {
    this.#afterIndex = afterIndex;
    this.index = new EntryIndex(Math.max(firstIndex, 1));
  }

  /**
   * Adds the entry at `index`; `decode` is called only if the entry is kept. Returns an error description if the entry
   * is invalid.
   */
  addEntry(index: number, term: number, location: RecordLocation, decode: () => Entry): string | undefined {
    if (index === 0) return 'an entry without an index';
    const { lastIndex } = this.index;
    if (index > lastIndex + 1) return `entry ${index} follows entry ${lastIndex}`;
    if (index <= lastIndex) this.#truncate(index);
    this.index.add(index, term, location);
    if (index > this.#afterIndex) this.entries.push(decode());
    return undefined;
  }

  addSnapshot(snapshot: SnapshotMetadata, location: RecordLocation): void {
    this.snapshot = snapshot;
    if (this.index.addSnapshot(snapshot, location)) this.entries = [];
  }

  #truncate(from: number): void {
    const first = this.entries[0];
    if (first !== undefined)
      this.entries.length = Math.min(this.entries.length, Math.max(from - first.index, 0));
  }
}
