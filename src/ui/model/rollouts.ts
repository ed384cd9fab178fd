import { isObsoleteHalt, type PendingFile, type Rollout } from '../../fleet/index.js';
import type { HostView } from './host.js';

/** A rollout and its progress. */
export interface RolloutProgress {
  readonly rollout: Rollout;
  /** Number of live hosts, and how many of them have finished. */
  readonly hosts: number;
  readonly done: number;
}

/**
 * Returns the rollouts to display: paused ones, halted ones while they affect a host, and running ones until all hosts
 * have reached their revision.
 */
export function activeRollouts(
  rollouts: readonly Rollout[],
  views: readonly HostView[],
): readonly RolloutProgress[] {
  const hosts = views.map(({ host }) => host);
  return rollouts.flatMap((rollout) => {
    if (isObsoleteHalt(rollout, hosts)) return [];
    const { name, state, revision, slotHolders } = rollout;
    const alive = views.filter(({ host }) => host.isAlive);
    // A host reports the rollout's revision even while the rollout blocks its files, so the files are checked too.
    const awaitsRollout = (file: PendingFile) => file.revision < revision && file.reason.rollout === name;
    const lagging = alive.filter(
      ({ host: { report } }) =>
        !report || report.revision < revision || [...report.waiting, ...report.files].some(awaitsRollout),
    );
    const isInProgress = slotHolders.length > 0 || lagging.some(({ isBehind }) => isBehind);
    if (state === 'open' || (state === 'running' && !isInProgress)) return [];
    return [{ rollout, hosts: alive.length, done: alive.length - lagging.length }];
  });
}
