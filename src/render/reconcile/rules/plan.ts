/** The planner: decides which of the files that differ are applied together now, and what becomes of the others. */

import type { ChangeFacts, EvaluatedFile, Moment, Reason, Result, Unchecked } from '../../model/index.ts';
import {
  changesetsOf,
  type FailedChangeset,
  forget,
  type Retries,
  type RetryBatch,
  reconsider,
} from './retries.ts';

/**
 * The kinds of batches, in the order of their priority. `correction`: new content for a changeset that has failed alone. It is
 * kept apart from the changes of healthy files, since it may well fail again.
 */
const KINDS = ['new', 'correction', 'retry'] as const;
export type BatchKind = (typeof KINDS)[number];

export interface BatchPlan<Change extends ChangeFacts = ChangeFacts> {
  /** The changes to apply, and the batch that they retry, if they do. */
  readonly changes: readonly Change[];
  readonly batch: RetryBatch | undefined;
  /** The kind of batch that goes first once this one has been tried. They alternate, so that none starves. */
  readonly next: BatchKind;
  /** The other files. */
  readonly unchecked: readonly Unchecked[];
  readonly results: readonly Result[];
  readonly retries: Retries;
}

export interface PlanInput<Change extends ChangeFacts = ChangeFacts> {
  /** With each file, all files of its changeset that aren't up to date. */
  readonly files: readonly EvaluatedFile<Change>[];
  readonly retries: Retries;
  /** The batch whose files were evaluated because its retry is due. */
  readonly due: RetryBatch | undefined;
  /** The kind of batch that goes first. */
  readonly first: BatchKind;
}

export function plan<Change extends ChangeFacts>(
  { files, retries: known, due, first }: PlanInput<Change>,
  at: Moment,
): BatchPlan<Change> {
  const all: readonly EvaluatedFile[] = files;
  const done = all.filter((file) => file.type !== 'change' && file.type !== 'unchecked');
  const { changes, blocked } = withoutBlocked(
    files.filter((file): file is Change => file.type === 'change'),
    done.filter((result) => 'reason' in result),
  );
  const changesets = changesetsOf(changes);
  // A failed changeset that has no change now leaves the retries: its keys were put back, or it has another result.
  const resolved = [...files.map(({ changeset }) => changeset), ...(due?.changesets ?? [])].filter(
    (changeset) => !changesets.has(changeset),
  );
  const remaining = forget(known, resolved, at);
  // Changesets that have failed together may pass without the one that is gone.
  const hasShrunk = remaining.failed.size < known.failed.size && remaining.failed.size > 1;
  const isResumed = changes.some(({ request }) => request === 'resume');
  const retries = hasShrunk || isResumed ? reconsider(remaining, at) : remaining;

  const requested = new Set(
    changes.filter(({ request }) => request === 'retry').map(({ changeset }) => changeset),
  );
  const dueChangesets = new Set(due?.changesets);
  const kindOf = (
    changeset: string,
    digest: string,
    failed: FailedChangeset | undefined,
  ): BatchKind | undefined => {
    // A requested retry counts as a new change, so that it waits for no backoff.
    if (failed === undefined || (requested.has(changeset) && !retries.isCombinedDue)) return 'new';
    if (dueChangesets.has(changeset) && (failed.digest === digest || retries.isCombinedDue)) return 'retry';
    // The same content has failed before, and its retry isn't due, so the changeset is left out.
    if (failed.digest === digest) return undefined;
    // The content is new. If the changeset has only failed among others, nothing shows that it was at fault.
    return failed.batchSize === 1 ? 'correction' : 'new';
  };
  const kinds = new Map(
    [...changesets].map(([changeset, { digest }]) => [
      changeset,
      kindOf(changeset, digest, retries.failed.get(changeset)),
    ]),
  );
  const present = KINDS.filter((kind) => [...kinds.values()].includes(kind));
  const chosen = present.find((kind) => KINDS.indexOf(kind) >= KINDS.indexOf(first)) ?? present[0];
  const isChosen = ({ changeset }: ChangeFacts): boolean =>
    chosen !== undefined && kinds.get(changeset) === chosen;
  // The changes that aren't in this batch. Content that has failed keeps its failure, so that callers get an answer
  // without another attempt. The rest has only lost its turn, and is deferred to the next reconcile.
  const others = changes
    .filter((change) => !isChosen(change))
    .map(({ dest, changeset }): Result => {
      const failed = retries.failed.get(changeset);
      return failed !== undefined &&
        failed.digest === changesets.get(changeset)?.digest &&
        kinds.get(changeset) !== 'new'
        ? { dest, type: 'failedInBatch', reason: failed.reason, batchSize: failed.batchSize, wasTried: false }
        : { dest, type: 'deferred', reason: { code: 'Applying' } };
    });
  return {
    changes: changes.filter(isChosen),
    batch: chosen === 'retry' ? due : undefined,
    next: (chosen && present[present.indexOf(chosen) + 1]) ?? 'new',
    unchecked: all.filter((file) => file.type === 'unchecked'),
    results: [...done, ...blocked, ...others],
    retries,
  };
}

/** Separates the changes that must not be applied without one of the `blockers`, because it is of their `[[group]]`. */
export function withoutBlocked<Change extends ChangeFacts>(
  changes: readonly Change[],
  blockers: readonly { readonly dest: string; readonly changeset: string; readonly reason: Reason }[],
): { readonly changes: readonly Change[]; readonly blocked: readonly Result[] } {
  const byChangeset = new Map(blockers.toReversed().map((blocker) => [blocker.changeset, blocker]));
  const blocked = changes.flatMap(({ dest, changeset }): Result[] => {
    const blocker = byChangeset.get(changeset);
    if (blocker === undefined) return [];
    return [
      { dest, type: 'skipped', reason: { code: 'GroupBlocked', by: blocker.dest, cause: blocker.reason } },
    ];
  });
  return { changes: changes.filter(({ changeset }) => !byChangeset.has(changeset)), blocked };
}
