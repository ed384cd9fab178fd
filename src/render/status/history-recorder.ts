import { isDeepStrictEqual } from 'node:util';
import type { Mirror } from '../../backends/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import {
  combineUndos,
  type Evaluation,
  endingOf,
  isForeign,
  isRedefinedOnHost,
  type ManagedFile,
  type Sensitivity,
  undoOf,
} from '../desired/index.ts';
import { type Reason, type Reload, stateOf } from '../model/index.ts';
import type { FileReport } from '../reconcile/index.ts';
import { missedChange } from './missed-change.ts';

export interface HistoryRecorderDeps {
  readonly clock: Clock;
  readonly sensitivity: Pick<Sensitivity, 'isSensitive'>;
}

/** Writes what happens to files to their histories. Who may see a file's text depends on what it records. */
export class HistoryRecorder {
  readonly #deps: HistoryRecorderDeps;

  constructor(deps: HistoryRecorderDeps) {
    this.#deps = deps;
  }

  recordEvaluation(file: ManagedFile, evaluation: Readonly<Evaluation>): void {
    const { reason, desired, observed, differences, deferred, paused } = evaluation;
    const { resource, history, renderer } = file;
    history.paused = paused?.desired;
    history.pausedFailure = paused?.failure;
    if ((desired ?? deferred) !== undefined) history.isPrivate ||= renderer.inputs.isPrivate;
    const before = deferred?.before ?? observed?.file?.content;
    if (differences.length > 0 || deferred !== undefined)
      history.replacesForeign = before !== undefined && isForeign(file, before);
    if (deferred !== undefined && !isDeepStrictEqual(before, deferred.desired.content)) {
      const { content: after, revision } = deferred.desired;
      const versions = { before, after, revision, isSensitive: this.#deps.sensitivity.isSensitive(resource) };
      history.recordUnwritten(versions, stateOf(reason) === 'Failed');
    } else if (reason !== undefined || differences.length === 0) history.forgetUnwritten();
  }

  recordSwap({ history }: ManagedFile): void {
    history.totals.swaps++;
    history.totals.swappedAt = this.#deps.clock.wallMs();
  }

  recordReload(files: readonly ManagedFile[], { result, isRuntimeUpdate, isInterrupted }: Reload): void {
    if (isRuntimeUpdate || isInterrupted) return;
    for (const { history } of files)
      history.totals[result.status === 'rejected' ? 'failedReloads' : 'reloads']++;
  }

  recordChange({ file, change, result, revision, swappedAtMs }: FileReport): void {
    if (change === undefined) return;
    const { history, resource } = file;
    const versions = {
      before: change.observed.file?.content,
      after: change.desired.content,
      revision,
      isSensitive: this.#deps.sensitivity.isSensitive(resource),
    };
    history.recordLines(versions);
    if (!('reason' in result) || swappedAtMs !== undefined) history.recordWritten(versions);
    else history.recordUnwritten(versions, stateOf(result.reason) === 'Failed');
  }

  recordOutcome(
    outcome: FileReport,
    reason: Reason | undefined,
    beganAtMs: number,
    keys: () => Mirror,
  ): void {
    const { file, dirty, revision, swappedAtMs, endedAtMs } = outcome;
    const { history, resource, record, renderer } = file;
    const { trigger = 'retry', cause } = dirty ?? {};
    const hasFailed = stateOf(reason) === 'Failed';
    if (hasFailed) history.totals.failures++;
    // After an edit of the template, a key that has also changed meanwhile is no likely cause.
    const first =
      history.isEmpty && hasFailed && !isRedefinedOnHost(file.definition, record.value.applied)
        ? missedChange(resource, record.value, renderer.dependencies, keys())
        : undefined;
    // A change that arrives before the first reconcile must not be named as the cause of an earlier one's failure.
    const beforeCause = cause ? (dirty?.extent?.revision ?? cause.revision - 1) : Number.POSITIVE_INFINITY;
    const missed = first && first.extent.revision < beforeCause ? first : undefined;
    const at = this.#deps.clock.wallMs();
    const written = swappedAtMs !== undefined;
    const change = missed?.cause ?? cause;
    const undo = change && undoOf(missed ?? dirty ?? {}, keys());
    // An edited template needn't work with the earlier keys, so their rollback is advised only until they are written.
    if (undo && history.undo.isFollowedBy(undo) && isRedefinedOnHost(file.definition, record.value.applied))
      history.undo.clear();
    history.undo.record(endingOf(reason ?? file.reloadFailure), undo, written || change !== undefined);
    const tried =
      outcome.change?.desired.version ?? (reason === undefined ? record.value.applied : undefined);
    if (tried !== undefined) history.undo.onContent(tried.sha256);
    if (missed !== undefined) {
      const extent = combineUndos([missed.all, ...(dirty?.extent ? [dirty.extent] : [])]);
      history.undo.widen(undoOf({ extent }, keys()));
    }
    history.record(
      { at, durationMs: endedAtMs - beganAtMs, trigger, revision, written, reason },
      cause,
      change,
    );
    // The deletion of an item has the same trigger.
    if (trigger === 'configuration' && !resource.absent) history.recordEdit();
  }
}
