import { type FlagOrigin, type FlagValues, flag } from '../lib/flags/index.ts';
import { ConfetdError } from '../lib/index.ts';
import { under } from './headings.ts';

export const SNAPSHOT_FLAGS = under('History, storage and snapshots', {
  'snapshot-dir': flag.string(
    'existing directory in which this member saves snapshots regularly; default: it saves none',
  ),
  'snapshot-every': flag.seconds('interval between the snapshots in --snapshot-dir', 6 * 3_600),
  'snapshot-keep': flag.integer('number of snapshots to keep in --snapshot-dir', { min: 1, default: 28 }),
});

const MIN_INTERVAL_MS = 1_000;

/** @throws `usage` for flags that would silently leave the operator without the expected backups. */
export function checkSnapshotFlags(
  flags: FlagValues<typeof SNAPSHOT_FLAGS>,
  origins: Readonly<Record<keyof typeof SNAPSHOT_FLAGS, FlagOrigin>>,
  isMember: boolean,
): void {
  if (flags['snapshot-dir'] === '') {
    const given = (['snapshot-every', 'snapshot-keep'] as const).find((name) => origins[name] !== 'default');
    if (given !== undefined)
      throw new ConfetdError(
        'usage',
        `--${given} has no effect without --snapshot-dir: add the directory for the snapshots`,
      );
  } else if (!isMember) {
    throw new ConfetdError(
      'usage',
      "--snapshot-dir works only on a member, and this daemon isn't one: remove it",
    );
  } else if (flags['snapshot-every'] < MIN_INTERVAL_MS) {
    throw new ConfetdError('usage', `--snapshot-every must be at least ${MIN_INTERVAL_MS / 1_000}s`);
  }
}
