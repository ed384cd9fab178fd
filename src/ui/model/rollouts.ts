import type { Rollout } from '../../fleet/rollout-record.js';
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
    const late = alive.filter(
      ({ host: { report } }) =>
        report === undefined ||
        report.revision < revision ||
        // A host that was held by the rollout has reported its revision already.
        [...report.waiting, ...report.files].some(
          (file) => file.revision < revision && file.reason.includes('the rollout '),
        ),
    );
    const isMoving = holders.length > 0 || late.some(({ isBehind }) => isBehind);
    if (state === 'open' || (state === 'running' && !isMoving)) return [];
    return [{ rollout, hosts: alive.length, done: alive.length - late.length }];
  });
}
