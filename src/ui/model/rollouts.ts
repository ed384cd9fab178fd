import type { PendingFile, Rollout } from '../../fleet/index.js';
import type { HostView } from './host.js';

/** A rollout that needs to be shown, and how far it is. */
export interface Course {
  readonly rollout: Rollout;
  /** Running hosts, and how many of them have nothing left to do. */
  readonly hosts: number;
  readonly done: number;
}

/** A rollout that is running is over when all hosts have come to its revision. */
export function coursesOf(rollouts: readonly Rollout[], views: readonly HostView[]): readonly Course[] {
  return rollouts.flatMap((rollout) => {
    const { state, revision, holders } = rollout;
    const alive = views.filter(({ host }) => host.isAlive);
    // A host that the rollout has held has reported its revision already.
    const isKept = (file: PendingFile) => file.revision < revision && file.reason.includes('the rollout ');
    const late = alive.filter(
      ({ host: { report } }) =>
        !report || report.revision < revision || [...report.waiting, ...report.files].some(isKept),
    );
    const isMoving = holders.length > 0 || late.some(({ isBehind }) => isBehind);
    if (state === 'open' || (state === 'running' && !isMoving)) return [];
    return [{ rollout, hosts: alive.length, done: alive.length - late.length }];
  });
}
