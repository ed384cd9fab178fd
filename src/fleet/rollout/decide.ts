/** Decides what a host does with a change. `docs/decisions/0032-the-records-of-the-fleet.md` has the reasons. */
import type { RolloutStop, SlotRequest } from '../../render/index.ts';
import { haltReason } from './list.ts';
import {
  type Candidate,
  isCovered,
  isSameTester,
  isSubset,
  type RolloutRecord,
  type Tester,
} from './record.ts';

/** Hosts that a change reaches within this time are admitted in the order of their names. */
const GATHER_MS = 1_000;
/** A host whose service is stopped leaves the others this long to ask for an untested change. */
const STOPPED_DELAY_MS = 3_000;
/** The host where a change has failed gets this long to begin with new content, before the others count as blocked. */
const RETRY_GRACE_MS = 10_000;
/** For conditions that end without a write of the record. None of them lasts longer in a larger fleet. */
const SLOT_POLL_MS = 1_000;
const VERDICT_POLL_MS = 5_000;

/** A host's entry in the queue. */
export interface Place {
  readonly round: number;
  readonly canTest: boolean;
  /** `expiring`: the host has a slot, but its lease wouldn't outlast the change. */
  readonly slot: 'none' | 'held' | 'expiring';
}

export interface Situation {
  readonly request: SlotRequest;
  /** This host; undefined while another one reports under its name, so that neither acts for the other. */
  readonly self: Tester | undefined;
  readonly record: RolloutRecord;
  /**
   * The `modRevision` of the record. Hosts that join the queue in a later round are behind those of an earlier one, and
   * the first host of a round writes the record, so nobody is overtaken twice by the same host.
   */
  readonly round: number;
  /** The record's revision if the host has the same keys, and otherwise the higher one of its own change. */
  readonly revision: number;
  /** The holders of the other slots, and whether any host holds one or waits for one. */
  readonly holders: readonly Candidate[];
  readonly isBusy: boolean;
  /** The rollout is halted at a host that has left, or was forgotten. */
  readonly isFailedHostGone: boolean;
  readonly place: Place | undefined;
  /** How long ago the host first asked with this content, and in which round. */
  readonly asked: { readonly agoMs: number; readonly round: number };
}

/** With `recheckMs`, the step may change after that time without any event. */
interface Denial {
  readonly recheckMs?: number;
  readonly goodRevision?: number | undefined;
}

export type RolloutDecision =
  /** Change without a slot. */
  | { readonly is: 'Proceed' }
  /** Change in the slot that the host holds. `record` is to be written with that. */
  | { readonly is: 'Begin'; readonly record: RolloutRecord | undefined }
  /** Join the queue, instead of any place that the host has. */
  | { readonly is: 'Join'; readonly round: number; readonly delayMs: number }
  | ({ readonly is: 'Stay' } & Denial)
  /** Wait outside of the queue. */
  | ({ readonly is: 'Wait'; readonly reason: string } & Denial)
  | ({ readonly is: 'Stop'; readonly reason: RolloutStop } & Denial);

export function decide(situation: Situation): RolloutDecision {
  const { request, record } = situation;
  const { phase } = record;
  if (record.pause !== undefined || phase.state === 'aborted') return stop(situation, '', '');
  const tester = phase.state === 'halted' ? phase.failure : rejecterOf(situation);
  if (tester !== undefined) return whileRejected(situation, tester);
  if (phase.state === 'open' && isHurried(situation)) return { is: 'Proceed' };
  return request.isInUse && !request.isReadOnly ? inQueue(situation, GATHER_MS) : asNewHost(situation);
}

/**
 * The host that has to pass a template or a definition of the request before any other may use it.
 *
 * If hosts have different versions of a wrong template, nothing protects one with its own version once the halt has
 * ended.
 */
function rejecterOf({ request: { templates, definitions }, self, record }: Situation): Tester | undefined {
  const own = new Set([...templates, ...definitions]);
  const testers = record.rejected.filter(({ digests }) => digests.some((digest) => own.has(digest)));
  return testers.find((tester) => self === undefined || !isSameTester(tester, self)) ?? testers[0];
}

/** Only `tester` may change. The others are pending while it may yet pass their content, so that a wait doesn't fail too early. */
function whileRejected(situation: Situation, tester: Tester): RolloutDecision {
  const { request, self, record, holders, asked } = situation;
  const { phase, rejected } = record;
  const { host } = tester;
  if (self !== undefined && isSameTester(self, tester) && !request.isReadOnly)
    return request.canTest || (phase.state === 'halted' && phase.failure.wasStopped)
      ? inQueue(situation, 0)
      : stop(situation, host, "the service is stopped, so it can't test the change: start it");
  if (situation.isFailedHostGone) return stop(situation, host, '');
  const hasFailed =
    phase.state === 'halted' &&
    request.revision <= phase.failure.revision &&
    isSubset(
      request.edits,
      rejected.flatMap(({ digests }) => digests),
    );
  const graceMs = RETRY_GRACE_MS + request.spreadMs - asked.agoMs;
  if (!hasFailed && (graceMs > 0 || holders.some((holder) => isSameTester(holder, tester)))) {
    const reason = `waits until ${host}, where the rollout of ${request.rollout} has failed, has tested the change`;
    return {
      is: 'Wait',
      reason,
      recheckMs: graceMs > 0 ? graceMs : VERDICT_POLL_MS,
      goodRevision: goodRevisionOf(situation),
    };
  }
  const detail = phase.state === 'halted' ? '' : `deploy the templates and conf.d that ${host} has now`;
  return { ...stop(situation, host, detail), ...(self === undefined && { recheckMs: VERDICT_POLL_MS }) };
}

/** `host` is where the rollout was halted, or '' for an operator. A pause takes precedence. */
function stop(situation: Situation, host: string, advice: string): RolloutDecision & { is: 'Stop' } {
  const { rollout, isNew } = situation.request;
  const goodRevision = goodRevisionOf(situation);
  const lack =
    situation.record.good === undefined
      ? 'no good revision is known: undo or correct the change'
      : "its templates or conf.d aren't the last good ones: deploy those, or correct the change";
  const detail = advice || (isNew && goodRevision === undefined ? `this host is new, and ${lack}` : '');
  const { phase, pause } = situation.record;
  const undos = phase.state === 'halted' ? phase.failure.undos : undefined;
  const reason: RolloutStop =
    pause !== undefined
      ? { code: 'RolloutPaused', rollout, detail, ...pause }
      : { ...haltReason(rollout, { host, undos }, situation.isFailedHostGone), detail };
  return { is: 'Stop', reason, goodRevision };
}

/** The revision that a new host may render with the templates that it has. */
function goodRevisionOf(situation: Situation): number | undefined {
  const { request, record } = situation;
  const { good, revision } = record;
  if (!request.isNew) return undefined;
  if (record.pause === undefined && hasPassed({ ...situation, revision })) return revision;
  return good && isCovered(request, good) ? good.revision : undefined;
}

/** Whether a host like this one has passed these keys. Other hosts may not even read those that have changed for it. */
function hasPassed({ request, record, revision }: Situation): boolean {
  const { phase } = record;
  return (
    phase.state === 'running' &&
    revision === record.revision &&
    phase.passed.some((digests) => isCovered(request, digests))
  );
}

/** Whether `rollout now` was meant for this change: the host was waiting with it, or other hosts were. */
function isHurried({ request: { edits, hasKeyChange }, record, round, revision, asked }: Situation): boolean {
  const isKnown = isSubset(edits, record.edits) && (edits.length > 0 || hasKeyChange);
  return revision === record.revision && (asked.round < round || isKnown);
}

/** A new host needs no slot, and a read-only run gets none. Neither takes a change that other hosts are about to test. */
function asNewHost(situation: Situation): RolloutDecision {
  const { request, isBusy } = situation;
  if (!isBusy || hasPassed(situation)) return { is: 'Proceed' };
  const reason = `waits until another host has tested the change in the rollout of ${request.rollout}`;
  return { is: 'Wait', reason, recheckMs: VERDICT_POLL_MS, goodRevision: goodRevisionOf(situation) };
}

function inQueue(situation: Situation, gatherMs: number): RolloutDecision {
  const { request, round, revision, holders, place, asked } = situation;
  const { canTest } = request;
  const delayMs = canTest ? gatherMs : Math.max(gatherMs, STOPPED_DELAY_MS + request.spreadMs - asked.agoMs);
  if (place?.canTest !== canTest) return { is: 'Join', round, delayMs };
  if (place.slot === 'none') return { is: 'Stay' };
  if (place.slot === 'expiring') return { is: 'Join', round: place.round, delayMs: 0 };
  // Stopped hosts are the last of their round, so in the current round no host that can test is behind them.
  const isLast =
    place.round === round &&
    asked.agoMs >= STOPPED_DELAY_MS + request.spreadMs &&
    holders.every((holder) => !holder.canTest);
  if (!canTest && !hasPassed(situation) && !isLast) return { is: 'Join', round, delayMs };
  // Two changes of keys never overlap.
  if (holders.some(({ attempt }) => attempt !== undefined && attempt.revision !== revision))
    return { is: 'Stay', recheckMs: SLOT_POLL_MS };
  return { is: 'Begin', record: recordAtBegin(situation, canTest && place.round === round) };
}

/** Hosts may all have different templates, so only the first of a round records its own. */
function recordAtBegin(
  { request, record, revision }: Situation,
  isFirstOfRound: boolean,
): RolloutRecord | undefined {
  const { templates, definitions, edits, previous } = request;
  const { state } = record.phase;
  if (state === 'halted') return revision > record.revision ? { ...record, revision } : undefined;
  const isNewChange =
    revision > record.revision || state === 'open' || (isFirstOfRound && !isSubset(edits, record.edits));
  if (!isNewChange) return isFirstOfRound ? record : undefined;
  return {
    ...record,
    revision,
    templates,
    definitions,
    edits,
    good: previous ?? record.good,
    phase: { state: 'testing' },
    hasHostLeft: undefined,
  };
}
