import { assert, crc32c } from '../../lib/index.js';
import type { Disk } from '../../lib/io/index.js';
import { Entry } from '../../proto/generated/raft.js';
import type { Record } from '../../proto/generated/wal.js';
import type { Extent } from './entry-index.js';
import { corruptError, readError } from './errors.js';
import { RecordType } from './record.js';
import { scanFrames } from './scanner.js';
import type { TermRuns } from './term-runs.js';

/** Decoding a window of entries takes a millisecond or two. */
const WINDOW_BYTES = 128 * 1024;

/**
 * Reads an extent's entries from its segment, one window at a time. Each frame's CRC is checked, continuing from the
 * CRC stored in the frame before it. The first check uses the CRC stored in the frame at `seed` as it is; if that one
 * is damaged, the check of the next frame fails. Rejects with `wal_corrupt` or `disk`, naming file and byte.
 */
export async function readExtent(
  disk: Disk,
  path: string,
  extent: Extent,
  terms: TermRuns,
): Promise<Entry[]> {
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
