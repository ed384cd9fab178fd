// Judges the status, in both directions: what is wrong must be named, and what is named must be wrong.
import type { StatusAnswer, TargetStatus } from '../answers.js';
import type { Evidence } from '../truth.js';
import { awaitedRetry, hasCause, NOT_LOADED, NOT_SERVED, names } from './codes.js';
import type { Exemption } from './exemptions.js';
import { type Verdict, wrong } from './verdict.js';

/** The warnings that each wait looks into again, while the status may repeat the last result. */
const RENEWED_BY_WAITS: Readonly<Record<string, Exemption>> = {
  NotIncluded: 'status misses a new link',
  StartWouldFail: 'status repeats the last check',
  Unverified: 'status repeats the last probe',
};
/** A status that takes longer may have given up looking at a service. */
const STATUS_LOOKS_MS = 1_000;

export interface StatusContext {
  readonly durationMs: number;
  /** Whether nothing has happened on the host since a wait for all files. */
  readonly followsWait: boolean;
}

export function* judgeStatus(
  { targets }: StatusAnswer,
  evidence: Evidence,
  context: StatusContext,
): Generator<Verdict> {
  for (const status of targets.filter(({ state }) => state !== 'pending'))
    for (const verdict of [...omissions(status, targets, evidence), ...claims(status, evidence, context)])
      yield typeof verdict === 'string' || context.durationMs < STATUS_LOOKS_MS
        ? verdict
        : 'slow status shows what it last knew';
}

function* omissions(
  { target, state, problems }: TargetStatus,
  all: readonly TargetStatus[],
  evidence: Evidence,
): Generator<Verdict> {
  const isDoubted = names(problems, target, NOT_LOADED);
  if (evidence.certainly(target, 'stopped', 'crashed')) {
    if (names(problems, target, evidence.certainly(target, 'crashed') ? ['ServiceCrashed'] : NOT_SERVED))
      return;
    const mayBeApplying = all.some(
      (one) => one.target.service === target.service && one.state !== 'up_to_date',
    );
    if (isDoubted && mayBeApplying) yield 'confetd is starting the service';
    else yield wrong('false success', `the status of ${target.name} hides that its service is down`);
  } else if (
    state === 'up_to_date' &&
    !isDoubted &&
    evidence.isBehind(target, 'before') &&
    evidence.isBehind(target, 'after')
  )
    yield wrong('false success', `${target.name} is up to date, but isn't served`);
}

function* claims(
  { target, problems }: TargetStatus,
  evidence: Evidence,
  { followsWait }: StatusContext,
): Generator<Verdict> {
  for (const { code } of problems) {
    // An overwritten edit is an event, and not a claim about the present.
    if (code === 'EditOverwritten' || hasCause(target, code, evidence)) continue;
    const exemption = awaitedRetry(code) ?? (followsWait ? undefined : RENEWED_BY_WAITS[code]);
    yield exemption ?? wrong('false alarm', `${code} of ${target.name} has no cause`);
  }
}
