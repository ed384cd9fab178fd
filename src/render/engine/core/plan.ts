/** The planner: decides which of the files that differ are applied together now, and what becomes of the others. */
import { forget, type Retries, recall } from './batch.js';
import type { Reason } from './reasons.js';
import type { Moment } from './types.js';
import { type Change, destsOf, type Evaluation, type Result } from './types.js';

/**
 * The kinds of batches, in the order of their priority. `correction`: new content for a file that has failed alone. It is
 * kept apart from the changes of healthy files, since it may well fail again.
 */
const KINDS = ['new', 'correction', 'retry'] as const;
export type BatchKind = (typeof KINDS)[number];

export interface Plan {
  /** The batch to apply. */
  readonly changes: readonly Change[];
  readonly isRetry: boolean;
  /** The kind of batch that goes first once this one has been tried. They alternate, so that none starves. */
  readonly next: BatchKind;
  /** The other files. */
  readonly results: readonly Result[];
  readonly retries: Retries;
}

export interface PlanInput {
  readonly files: readonly Evaluation[];
  readonly isAtomic: boolean;
  readonly retries: Retries;
  /** The suspects that were evaluated because their retry is due. */
  readonly due: readonly string[];
  /** The kind of batch that goes first. */
  readonly first: BatchKind;
}

export function plan({ files, isAtomic, retries: known, due, first }: PlanInput, at: Moment): Plan {
  const changes = files.filter((file) => file.type === 'change');
  const results = files.filter((file) => file.type !== 'change');
  const blocker = isAtomic ? results.find((result) => 'reason' in result) : undefined;
  if (blocker !== undefined) {
    const all = [...results, ...blockedBy(blocker, changes)];
    return {
      changes: [],
      isRetry: false,
      next: 'new',
      results: all,
      retries: forget(known, [...destsOf(all), ...due], at),
    };
  }

  const differing = new Set(destsOf(changes));
  const resolved = [...destsOf(results), ...due].filter((dest) => !differing.has(dest));
  const retries = recall(forget(known, resolved, at), changes, isAtomic, at);

  const dueSet = new Set(due);
  const kinds = new Map(changes.map((change) => [change, kindOf(change, retries, dueSet)]));
  const present = KINDS.filter((kind) => [...kinds.values()].includes(kind));
  const chosen = present.find((kind) => KINDS.indexOf(kind) >= KINDS.indexOf(first)) ?? present[0];
  const isIncluded = (change: Change): boolean =>
    chosen !== undefined && (isAtomic || kinds.get(change) === chosen);
  const others = changes
    .filter((change) => !isIncluded(change))
    .map((change): Result => {
      const { dest, digest } = change;
      const suspect = retries.suspects.get(dest);
      return suspect?.digest === digest && kinds.get(change) !== 'new'
        ? { dest, type: 'suspect', reason: suspect.reason, wasTried: false }
        : { dest, type: 'deferred', reason: { code: 'Applying' } };
    });
  return {
    changes: changes.filter(isIncluded),
    isRetry: chosen === 'retry',
    next: (chosen && present[present.indexOf(chosen) + 1]) ?? 'new',
    results: [...results, ...others],
    retries,
  };
}

/** Undefined if the change is known to fail, and isn't due. */
function kindOf(
  { dest, digest, request }: Change,
  { suspects, isJointDue }: Retries,
  due: ReadonlySet<string>,
): BatchKind | undefined {
  const suspect = suspects.get(dest);
  if (suspect === undefined || (request === 'retry' && !isJointDue)) return 'new';
  if (due.has(dest)) return 'retry';
  if (suspect.digest === digest) return undefined;
  return suspect.batchSize === 1 ? 'correction' : 'new';
}

/** The results of changes that must not be applied without another file of their `[[group]]`. */
export function blockedBy(
  { dest: by, reason: cause }: { readonly dest: string; readonly reason: Reason },
  changes: readonly Change[],
): readonly Result[] {
  return changes.map(({ dest }) => ({ dest, type: 'skipped', reason: { code: 'GroupBlocked', by, cause } }));
}
