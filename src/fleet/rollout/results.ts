/** How what has happened on a host changes the record: a failure halts the rollout, and only that host's recovery ends the halt. */
import type { RolloutReport, SlotOutcome } from '../../render/index.ts';
import {
  type Attempt,
  type Digests,
  type Failure,
  isCovered,
  isSameTester,
  type RolloutRecord,
  type Tester,
} from './record.ts';

const MAX_REASON_LENGTH = 1_000;
const MAX_DESTS = 32;
const MAX_DIGESTS = 1_024;
const MAX_TESTERS = 8;
/** Each kind of host that passes a change writes the record, and hosts may all have different templates. */
const MAX_PASSED = 8;

/** Returns the record after the end of a slot. There is no `attempt` if the host needed none, or if it expired during a restart. */
export function afterOutcome(
  record: RolloutRecord,
  self: Tester,
  attempt: Attempt | undefined,
  outcome: SlotOutcome,
): RolloutRecord {
  const { phase } = record;
  if (outcome.type === 'failed' && attempt !== undefined)
    return outcome.mayBeLeaving === true && record.hasHostLeft !== true
      ? afterOutcome({ ...record, hasHostLeft: true }, self, attempt, { type: 'untested' })
      : afterFailure(record, self, attempt, outcome);
  if (outcome.type === 'unchanged' || (outcome.type === 'failed' && !outcome.isInPlace)) return record;
  if (phase.state === 'halted') {
    const isEnough =
      outcome.type === 'passed' || (outcome.type === 'untested' && phase.failure.wasStopped === true);
    const failure = { ...phase.failure, isInPlace: !isEnough };
    return isSameTester(failure, self) ? { ...record, phase: { ...phase, failure } } : record;
  }
  if (outcome.type !== 'passed' || attempt === undefined) return record;
  const next = withoutRejected(record, self, attempt);
  const { revision, templates, definitions, edits } = attempt;
  const own = { templates, definitions };
  if (revision !== record.revision) return next;
  if (phase.state === 'testing')
    return { ...next, ...own, edits, phase: { state: 'running', passed: [own] } };
  const isNews =
    phase.state === 'running' &&
    phase.passed.length < MAX_PASSED &&
    !phase.passed.some((digests) => isCovered(own, digests));
  return isNews ? { ...next, phase: { ...phase, passed: [...phase.passed, own] } } : next;
}

/**
 * Ends a halt if the files that have failed are up to date on this host: they have passed with new content, or the change
 * was undone. The success of another file shows nothing, because a host applies new changes without the failed ones.
 * The halt lasts while another change waits there, since the fault may only have moved to another file.
 */
export function afterRecovery(record: RolloutRecord, self: Tester, report: RolloutReport): RolloutRecord {
  const { phase } = record;
  if (phase.state !== 'halted' || !isSameTester(phase.failure, self)) return record;
  const { dests, isInPlace, revision, wasStopped } = phase.failure;
  const isBehind = report.behind.some((dest) => dests.length === 0 || dests.includes(dest));
  if (isInPlace || isBehind || report.isWaiting || report.revision < revision) return record;
  const own = { templates: report.templates, definitions: report.definitions };
  const digests = new Set([...own.templates, ...own.definitions]);
  const isTested = !wasStopped && report.behind.length === 0;
  return {
    ...withoutRejected(record, self, report),
    // A host that lags behind may still have the keys that have failed.
    revision: Math.max(record.revision, report.revision),
    ...own,
    edits: record.edits.filter((digest) => digests.has(digest)),
    hasHostLeft: undefined,
    phase: isTested ? { state: 'running', passed: [own] } : { state: 'testing' },
  };
}

function afterFailure(
  record: RolloutRecord,
  self: Tester,
  { observedRevision: revision, templates, definitions, edits, previous, wasStopped, hadReport }: Attempt,
  outcome: Extract<SlotOutcome, { type: 'failed' }>,
): RolloutRecord {
  const { phase } = record;
  const before = phase.state === 'halted' ? phase.failure : undefined;
  // This host was in its slot when the rollout was halted, so the keys, which the first one tests, are the likely cause.
  if (phase.state === 'aborted' || (before !== undefined && !isSameTester(before, self)))
    return withRejected(record, self, edits);
  const { host, service } = self;
  const dests = [...new Set([...(before?.dests ?? []), ...outcome.dests])];
  const failure: Failure = {
    host,
    service,
    reason: outcome.reason.slice(0, MAX_REASON_LENGTH),
    revision,
    // The failure of another file doesn't replace the one that has halted the rollout.
    undos: dests.length > outcome.dests.length ? before?.undos : outcome.undos,
    dests: dests.length > MAX_DESTS || before?.dests.length === 0 ? [] : dests,
    isInPlace: outcome.isInPlace || before?.isInPlace === true,
    wasStopped: wasStopped === true && before?.wasStopped !== false,
    hadReport,
  };
  return {
    // Nothing says which of them is at fault, or whether the keys only fail with one of them.
    ...withRejected(record, self, [...templates, ...definitions]),
    edits: union(record.edits, edits),
    good: before === undefined ? (previous ?? record.good) : record.good,
    phase: { state: 'halted', failure },
  };
}

/**
 * Records the digests that this host has rejected. One that another host rejected first stays with that host, so that two
 * hosts never wait for each other.
 */
function withRejected(record: RolloutRecord, self: Tester, failed: readonly string[]): RolloutRecord {
  const { host, service } = self;
  const others = record.rejected.filter((tester) => !isSameTester(tester, self));
  const taken = new Set(others.flatMap(({ digests }) => digests));
  const earlier = record.rejected.find((tester) => isSameTester(tester, self))?.digests ?? [];
  const digests = union(earlier, failed).filter((digest) => !taken.has(digest));
  const rejected = digests.length === 0 ? others : [...others, { host, service, digests }];
  return { ...record, rejected: rejected.slice(-MAX_TESTERS) };
}

/** What the host that has rejected them works with now is no longer rejected. What it has replaced stays so. */
function withoutRejected(
  record: RolloutRecord,
  self: Tester,
  { templates, definitions }: Digests,
): RolloutRecord {
  const working = new Set([...templates, ...definitions]);
  const rejected = record.rejected.flatMap((tester) => {
    if (!isSameTester(tester, self)) return tester;
    const digests = tester.digests.filter((digest) => !working.has(digest));
    return digests.length === 0 ? [] : { ...tester, digests };
  });
  return { ...record, rejected };
}

function union(earlier: readonly string[], later: readonly string[]): readonly string[] {
  return [...new Set([...earlier, ...later])].slice(-MAX_DIGESTS);
}
