// What `apply` does if somebody has written between its plan and its write.

import type { Clock } from '../../../../../lib/io/index.ts';
import type { Plan, PlannedKeyChange } from '../../../keys/plan.ts';
import { Conflict } from '../../../keys/write.ts';

interface Steps {
  readonly clock: Clock;
  readonly makePlan: () => Promise<Plan>;
  /** Returns the revisions that it has created. */
  readonly write: (plan: Plan) => Promise<readonly number[]>;
}

/**
 * Writes a plan, or after a conflict what remains of it, which may be nothing. That leaves the keys as the first plan would
 * have, so its review still holds. Fails if a key has got any other value, which may come from a newer file.
 */
export async function writeRemaining(
  first: Plan,
  timeoutMs: number,
  { clock, makePlan, write }: Steps,
): Promise<{ readonly plan: Plan; readonly revisions: readonly number[] }> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  let plan = first;
  while (plan.changes.length > 0) {
    try {
      return { plan, revisions: await write(plan) };
    } catch (error) {
      if (!(error instanceof Conflict)) throw error;
      plan = await makePlan();
      const reviewed = new Set(first.changes.map(versionOf));
      const isLate = clock.monotonicMs() >= deadlineMs;
      if (plan.changes.some((change) => isLate || !reviewed.has(versionOf(change)))) throw error;
    }
  }
  return { plan, revisions: [] };
}

/** Identifies a key in the state in which it was read. */
function versionOf({ key, before }: PlannedKeyChange): string {
  return `${before?.modRevision ?? 0} ${key.toString('latin1')}`;
}
