import { crc32c, isReservedKey } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { Pair } from '../source.ts';

/** A restore loses the newest changes, so a few of them are enough to show it. */
const RECENT_CHANGES = 64;
const PAIRS_PER_SLICE = 1_000;

/** A summary of a set of pairs that is cheap to update. confetd's own keys don't count. */
export interface Fingerprint {
  count: number;
  /** The exclusive or of the checksums of all pairs. */
  digest: number;
  /** The newest puts and deletions, newest first, and at most one for each key. */
  recent: readonly { readonly key: string; readonly modRevision: number }[];
}

export async function fingerprintOf(pairs: readonly Pair[], clock: Clock): Promise<Fingerprint> {
  const fingerprint: Fingerprint = { count: 0, digest: 0, recent: [] };
  // Keys are often written in order. Going backward then finds the recent changes first.
  for (const [index, pair] of pairs.toReversed().entries()) {
    addChange(fingerprint, pair, undefined, pair);
    if ((index + 1) % PAIRS_PER_SLICE === 0) await clock.yield();
  }
  return fingerprint;
}

export function addChange(
  fingerprint: Fingerprint,
  { key, modRevision }: Fingerprint['recent'][number],
  before: Pair | undefined,
  after: Pair | undefined,
): void {
  if (isReservedKey(key)) return;
  fingerprint.count += Number(after !== undefined) - Number(before !== undefined);
  fingerprint.digest ^= checksum(before) ^ checksum(after);
  if (modRevision <= (fingerprint.recent[RECENT_CHANGES - 1]?.modRevision ?? 0)) return;
  fingerprint.recent = [{ key, modRevision }, ...fingerprint.recent.filter((other) => other.key !== key)]
    .sort((a, b) => b.modRevision - a.modRevision)
    .slice(0, RECENT_CHANGES);
}

export function isSameKeys(one: Fingerprint, other: Fingerprint): boolean {
  return one.count === other.count && one.digest === other.digest;
}

/** Whether puts and deletions after `revision` can have turned the keys of that revision into `pairs`. */
export async function canBecome(
  known: Fingerprint,
  revision: number,
  pairs: readonly Pair[],
  clock: Clock,
): Promise<boolean> {
  // Each pair that hasn't been written since must be one of the known pairs.
  const older = pairs.filter(({ modRevision }) => modRevision <= revision);
  const kept = await fingerprintOf(older, clock);
  if (kept.count >= known.count) return isSameKeys(kept, known);
  const changedAt = new Map(known.recent.map(({ key, modRevision }) => [key, modRevision]));
  return (
    (kept.recent[0]?.modRevision ?? 0) <= (known.recent[0]?.modRevision ?? 0) &&
    older.every(({ key, modRevision }) => modRevision >= (changedAt.get(key) ?? 0))
  );
}

function checksum(pair: Pair | undefined): number {
  if (pair === undefined) return 0;
  const crc = crc32c(0, Buffer.from(`${pair.modRevision} ${pair.key}\0${pair.value}`));
  // A CRC is linear, so without the multiplication, the same difference in two pairs would cancel out.
  return Math.imul(crc, 0x9e3779b1);
}
