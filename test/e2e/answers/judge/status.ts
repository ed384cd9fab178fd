// Judges the status, in both directions: what is wrong must be named, and what is named must be wrong.
import type { StatusAnswer, TargetStatus } from '../answers.ts';
import type { Target } from '../targets.ts';
import type { Evidence } from '../truth.ts';
import { awaitedRetry, hasCause, NOT_LOADED, NOT_SERVED, names } from './codes.ts';
import { type Verdict, wrong } from './verdict.ts';

/** A status that takes longer may have given up looking at a service. */
const STATUS_LOOKS_MS = 1_000;

export function* judgeStatus(
  { targets }: StatusAnswer,
  evidence: Evidence,
  durationMs: number,
): Generator<Verdict> {
  for (const status of targets.filter(({ state }) => state !== 'pending'))
    for (const verdict of [...omissions(status, targets, evidence), ...claims(status, targets, evidence)])
      yield typeof verdict === 'string' || durationMs < STATUS_LOOKS_MS
        ? verdict
        : 'slow status shows what it last knew';
}

function* omissions(
  { target, state, problems }: TargetStatus,
  all: readonly TargetStatus[],
  evidence: Evidence,
): Generator<Verdict> {
  const isDown = target.pitfall !== undefined && evidence.certainly(target, 'no server up');
  if (
    isDown &&
    !names(
      all.flatMap((one) => one.problems),
      target,
      ['BackendDown'],
    )
  )
    yield wrong('false success', 'the status hides that a backend has no server up');
  const isDoubted = names(problems, target, NOT_LOADED);
  if (evidence.certainly(target, 'stopped', 'crashed')) {
    if (names(problems, target, evidence.certainly(target, 'crashed') ? ['ServiceCrashed'] : NOT_SERVED))
      return;
    if (isDoubted && mayBeApplying(target, all)) yield 'confetd is starting the service';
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
  all: readonly TargetStatus[],
  evidence: Evidence,
): Generator<Verdict> {
  for (const { code } of problems) {
    // An overwritten edit is an event, and not a claim about the present.
    if (code === 'EditOverwritten' || hasCause(target, code, evidence)) continue;
    if (code === 'NotIncluded' && mayBeApplying(target, all)) yield 'busy status misses a new link';
    else yield awaitedRetry(code) ?? wrong('false alarm', `${code} of ${target.name} has no cause`);
  }
}

/** Whether a change or a retry of the target's service may be under way. */
const mayBeApplying = ({ service }: Target, all: readonly TargetStatus[]): boolean =>
  all.some(({ target, state }) => target.service === service && state !== 'up_to_date');
