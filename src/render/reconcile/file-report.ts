import type { Dirty, ManagedFile } from '../desired/index.ts';
import { activationMethodOf, type Result } from '../model/index.ts';
import type { Batch } from './batch.ts';
import type { Evaluated } from './evaluate-all.ts';
import type { FileReport } from './reports.ts';

/** Says how a reconcile has ended for a file. `dirty` and `evaluated` are undefined if the reconcile has only finished a journal. */
export function reportOf(
  file: ManagedFile,
  result: Result,
  dirty: Dirty | undefined,
  batch: Batch,
  evaluated: Evaluated | undefined,
  endedAtMs: number,
): FileReport {
  const change = evaluated?.changes.get(file);
  const applied = batch.hasSwapped ? batch.all.get(file.dest) : undefined;
  // A new file stays in place even if its record can't be saved.
  const isWritten =
    applied !== undefined &&
    file.record.value.applied?.sha256 === applied.desired.version.sha256 &&
    (result.type === 'written' || (result.type === 'failed' && result.reason.code === 'StateFailed'));
  const wasTried = result.type === 'failedInBatch' ? result.wasTried : result.type === 'failed';
  // Whether the file is usable: a file that differs is usable as it is while its change is only put off. One that needs
  // no change, or that a guard keeps, is usable unless it has just failed its check.
  const isKept = change?.observed.file !== undefined && !wasTried;
  const isBroken = result.type === 'failed' && result.reason.code === 'CheckFailed';
  const isAsFound = evaluated?.usable.has(file) === true && !isBroken;
  const reload = isWritten ? batch.reloads.at(-1) : undefined;
  return {
    file,
    change,
    result,
    dirty,
    revision: evaluated?.keys.revision ?? 0,
    swappedAtMs: isWritten ? change?.swappedAtMs : undefined,
    // An earlier process may have swapped a file that comes from a journal.
    wasSwapped: dirty === undefined || change?.swappedAtMs !== undefined,
    isRemoved: isWritten && applied.desired.content === undefined,
    endedAtMs,
    activation: reload && activationMethodOf(reload),
    isUsable: isKept || isWritten || isAsFound || (dirty === undefined && file.isUsable),
  };
}
