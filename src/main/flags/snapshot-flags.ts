import type { FlagValues, Origin } from '../../lib/flags/index.js';
import { type FlagSet, flag } from '../../lib/flags/index.js';
import { ConfetdError } from '../../lib/index.js';

export const SNAPSHOT_FLAGS = {
  'snapshot-dir': flag.string(
    'existing directory in which this member saves snapshots regularly; default: it saves none',
  ),
  'snapshot-every': flag.seconds('interval between the snapshots in --snapshot-dir', 6 * 3_600),
  'snapshot-keep': flag.integer('number of snapshots to keep in --snapshot-dir', { min: 1, default: 28 }),
} satisfies FlagSet;

const SHORTEST_MS = 1_000;

/** Fails with `usage` for flags that would leave the user without the backups that he expects. */
export function checkSnapshotFlags(
  flags: FlagValues<typeof SNAPSHOT_FLAGS>,
  origins: Readonly<Record<keyof typeof SNAPSHOT_FLAGS, Origin>>,
  isMember: boolean,
): void {
  if (flags['snapshot-dir'] === '') {
    const stray = (['snapshot-every', 'snapshot-keep'] as const).find((name) => origins[name] !== 'default');
    if (stray !== undefined)
      refuse(`--${stray} has no effect without --snapshot-dir: add the directory for the snapshots`);
  } else if (!isMember) {
    refuse('--snapshot-dir works only on a member, and this daemon is none: remove it');
  } else if (flags['snapshot-every'] < SHORTEST_MS) {
    refuse(`--snapshot-every must be at least ${SHORTEST_MS / 1_000}s`);
  }
}

function refuse(sentence: string): never {
  throw new ConfetdError('usage', sentence);
}
