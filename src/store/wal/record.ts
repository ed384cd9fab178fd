import { ConfState, type SnapshotMetadata } from '../../proto/generated/raft.ts';
import { Record } from '../../proto/generated/wal.ts';
import { BinaryReader } from '../../proto/index.ts';

/** The types of a {@link Record}. */
export const RecordType = { metadata: 1, entry: 2, hardState: 3, crc: 4, snapshot: 5 } as const;

/** Decodes the record in `buffer[at, end)`, whose data remains a part of the buffer. Undefined if there is none. */
export function readRecord(buffer: Buffer, at: number, end: number): Record | undefined {
  const reader = new BinaryReader(buffer, true);
  reader.pos = at;
  try {
    return Record.decode(reader, end - at);
  } catch {
    return undefined;
  }
}

/** Decodes a walpb.Snapshot, whose fields have other numbers than raftpb's. Throws if the bytes aren't one. */
export function readSnapshot(data: Buffer): SnapshotMetadata {
  const reader = new BinaryReader(data);
  const snapshot: SnapshotMetadata = { index: 0, term: 0, confState: undefined };
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === 0x08) snapshot.index = reader.uint64Number();
    else if (tag === 0x10) snapshot.term = reader.uint64Number();
    else if (tag === 0x1a) snapshot.confState = ConfState.decode(reader, reader.uint32());
    else reader.skip(tag & 7, tag >>> 3);
  }
  return snapshot;
}
