/** How what has happened on a host changes the record: a failure halts the rollout, and only that host's recovery ends the halt. */
import type { RolloutReport, SlotOutcome } from '../../render/index.js';
import { type Attempt, type Failure, isSameTester, type RolloutRecord, type Tester } from './record.js';

const MAX_REASON_LENGTH = 1_000;
const MAX_DESTS = 32;
const MAX_DIGESTS = 1_024;

/** Returns the record after the end of a slot. There is no `attempt` if the host needed none, or if it expired during a restart. */
export function afterOutcome(
  record: RolloutRecord,
  self: Tester,
  attempt: Attempt | undefined,
  outcome: SlotOutcome,
): RolloutRecord {
  const { phase } = record;
  if (outcome.type === 'failed' && attempt !== undefined) return afterFailure(record, self, attempt, outcome);
  if (outcome.type === 'unchanged' || (outcome.type === 'failed' && !outcome.isInPlace)) return record;
  if (phase.state === 'halted') {
    const isEnough =
      outcome.type === 'passed' || (outcome.type === 'untested' && phase.failure.wasStopped === true);
    const failure = { ...phase.failure, isInPlace: !isEnough };
    return isSameTester(failure, self) ? { ...record, phase: { ...phase, failure } } : record;
  }
  if (outcome.type !== 'passed' || attempt === undefined) return record;
  const next = withoutRejected(record, self, attempt);
  const { revision, templates, edits } = attempt;
  return phase.state === 'testing' && revision === record.revision
    ? { ...next, templates, edits, phase: { state: 'running' } }
    : next;
}

/**
 * Ends a halt if the files that have failed are up to date on this host: they have passed with new content, or the change
 * was undone. The success of another file shows nothing, because a host applies new changes without the failed ones.
 */
export function afterRecovery(record: RolloutRecord, self: Tester, report: RolloutReport): RolloutRecord {
  const { phase } = record;
  if (phase.state !== 'halted' || !isSameTester(phase.failure, self)) return record;
  const { dests, isInPlace, revision, wasStopped } = phase.failure;
  const isBehind = report.behind.some((dest) => dests.length === 0 || dests.includes(dest));
  if (isInPlace || isBehind || report.revision < revision) return record;
  const digests = new Set([...report.templates, ...report.definitions]);
  return {
    ...withoutRejected(record, self, report),
    // A host that lags behind may still have the keys that have failed.
    revision: Math.max(record.revision, report.revision),
    templates: report.templates,
    edits: record.edits.filter((digest) => digests.has(digest)),
    phase: { state: wasStopped ? 'testing' : 'running' },
  };
}

function afterFailure(
  record: RolloutRecord,
  self: Tester,
  { observedRevision: revision, templates, definitions, edits, previous, wasStopped }: Attempt,
  outcome: Extract<SlotOutcome, { type: 'failed' }>,
): RolloutRecord {
  const { phase } = record;
  const before = phase.state === 'halted' ? phase.failure : undefined;
  const { host, service } = before ?? self;
  const rejecting = (digests: readonly string[]): RolloutRecord => ({
    ...record,
    rejected: { host, service, digests: union(record.rejected?.digests ?? [], digests) },
  });
  // This host was in its slot when the rollout was halted. Another one can't clear what only this one has.
  if (phase.state === 'aborted' || (before !== undefined && !isSameTester(before, self)))
    return rejecting(edits);
  const dests = [...new Set([...(before?.dests ?? []), ...outcome.dests])];
  const failure: Failure = {
    host,
    service,
    reason: outcome.reason.slice(0, MAX_REASON_LENGTH),
    revision,
    dests: dests.length > MAX_DESTS || before?.dests.length === 0 ? [] : dests,
    isInPlace: outcome.isInPlace || before?.isInPlace === true,
    wasStopped: wasStopped === true && before?.wasStopped !== false,
  };
  return {
    // Nothing says which of them is at fault, or whether the keys only fail with one of them.
    ...rejecting([...templates, ...definitions]),
    edits: union(record.edits, edits),
    good: before === undefined ? (previous ?? record.good) : record.good,
    phase: { state: 'halted', failure },
  };
}

/** What the host that has rejected them works with now is no longer rejected. What it has replaced stays so. */
function withoutRejected(
  record: RolloutRecord,
  self: Tester,
  { templates, definitions }: Pick<Attempt, 'templates' | 'definitions'>,
): RolloutRecord {
  const { rejected } = record;
  if (rejected === undefined || !isSameTester(rejected, self)) return record;
  const working = new Set([...templates, ...definitions]);
  const digests = rejected.digests.filter((digest) => !working.has(digest));
  return { ...record, rejected: digests.length === 0 ? undefined : { ...rejected, digests } };
}

function union(earlier: readonly string[], later: readonly string[]): readonly string[] {
  return [...new Set([...earlier, ...later])].slice(-MAX_DIGESTS);
}
