import type { Clock } from '../../../../src/lib/io/clock.ts';
import type { Disk } from '../../../../src/lib/io/disk.ts';
import type { Entry, HardState } from '../../../../src/proto/generated/raft.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { Wal } from '../../../../src/store/wal/wal.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';

export const DIRECTORY = '/data/wal';
export const METADATA = { nodeId: 0xfeed_0000_0000_0001n, clusterId: 0xbeef_0000_0000_0002n };

/** An entry whose data encodes its term and index. */
export function entry(index: number, term = 1, bytes = 40): Entry {
  return { type: 0, term, index, data: Buffer.alloc(bytes, `${term}/${index};`) };
}

export function entries(from: number, to: number, term = 1, bytes = 40): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => entry(from + at, term, bytes));
}

export function state(term: number, commit: number, vote = 1n): HardState {
  return { term, vote, commit };
}

/** An empty simulated disk on which the data directory exists durably. */
export async function machine(seed = 1): Promise<SimDisk> {
  const disk = new SimDisk(new Prng(seed));
  await disk.makeDirectory('/data');
  await disk.syncDirectory('/');
  return disk;
}

export const SEGMENT = 4096;

export function createLog(
  disk: Disk,
  clock: Clock = new VirtualClock(),
  segmentBytes = SEGMENT,
): Promise<Wal> {
  return Wal.create(disk, DIRECTORY, METADATA, { clock, segmentBytes });
}

export function openLog(disk: SimDisk, afterIndex = 0, clock: Clock = new VirtualClock()) {
  return Wal.open(disk, DIRECTORY, afterIndex, { clock, segmentBytes: SEGMENT });
}
