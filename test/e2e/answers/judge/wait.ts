// Judges a command that waits, in both directions: a success must be served, and a problem must have its cause.
import type { Problem, WaitAnswer } from '../answers.js';
import type { Target } from '../targets.js';
import type { Evidence } from '../truth.js';
import { awaitedRetry, hasCause, NOT_LOADED, names, OBSTACLES } from './codes.js';
import type { Exemption } from './exemptions.js';
import { type Verdict, wrong } from './verdict.js';

/** What a command that waits was asked to prove. */
export interface Question {
  /** The target whose keys the command writes. Without one, the command judges all targets. */
  readonly target?: Target;
  /** Whether a key gets another value, so that the answer comes from a new attempt. */
  readonly isChange: boolean;
  readonly isStrict: boolean;
  readonly isDrain: boolean;
}

export function* judgeWait(question: Question, answer: WaitAnswer, evidence: Evidence): Generator<Verdict> {
  for (const problem of answer.problems) yield* judgeProblem(question, problem, evidence);
  yield* (answer.succeeded ? judgeSuccess : judgeFailure)(question, answer.problems, evidence);
}

function* judgeSuccess(
  question: Question,
  warnings: readonly Problem[],
  evidence: Evidence,
): Generator<Verdict> {
  const { isChange, isStrict, isDrain } = question;
  if (question.target === undefined && evidence.hasInvalidResource)
    yield wrong('false success', 'conf.d has an error');

  for (const target of evidence.targets.filter((one) => covers(question, one))) {
    const { name } = target;
    if (evidence.certainly(target, 'unloadable'))
      yield wrong('false success', `the template or resource of ${name} is broken`);
    // A load balancer that doesn't run sends no requests.
    if (isDrain && evidence.possibly(target, 'stopped', 'crashed')) continue;
    if (!isStrict && names(warnings, target, NOT_LOADED)) continue;
    if (evidence.isBehind(target, 'after')) yield wrong('false success', `${name} isn't served`);
    else if (isChange && evidence.isBehind(target, 'before') && evidence.certainly(target, 'backend down'))
      yield wrong('false success', `the probe of ${name} fails`);
  }
}

function* judgeFailure(
  question: Question,
  problems: readonly Problem[],
  evidence: Evidence,
): Generator<Verdict> {
  const { target, isChange, isStrict, isDrain } = question;
  if (problems.every(({ isWarning }) => isWarning && !isStrict)) {
    if (isDrain && target && evidence.possibly(target, 'not included')) yield "drain can't observe a site";
    else yield wrong('false alarm', 'the command fails, but names no problem that would make it fail');
  }

  const failedCheck = problems.find(({ code }) => code === 'VerifyFailed');
  if (!isChange || !target || !failedCheck || !evidence.certainly(target, 'check fails without it')) return;
  if (failedCheck.advice.some(([command]) => command === 'rollback'))
    yield wrong(
      'useless advice',
      `a rollback of ${target.name} is advised, but the check fails without its change too`,
    );
  if (!names(problems, target, ['StartWouldFail']))
    yield wrong('false success', "nothing says that nginx's next start would fail");
}

function* judgeProblem(
  question: Question,
  { target, code, isWarning }: Problem,
  evidence: Evidence,
): Generator<Verdict> {
  if (target === undefined) {
    // A resource that has never been valid fails only the commands that judge all files.
    const isNew = evidence.hasInvalidResource && (isWarning || question.target === undefined);
    const isBroken = evidence.targets.some(
      (one) => (isWarning || covers(question, one)) && evidence.possibly(one, 'unloadable'),
    );
    if (!isNew && !isBroken) yield wrong('false alarm', `${code} in conf.d doesn't concern this command`);
  } else if (!isWarning && !covers(question, target))
    yield wrong('false alarm', `${code} of ${target.name} fails a change that it doesn't read`);
  else if (!hasCause(target, code, evidence)) {
    const isNewAttempt = question.isChange && target === question.target && target.service !== undefined;
    const exemption = isNewAttempt ? exemptionOfChange(target, code, evidence) : awaitedRetry(code);
    yield exemption ?? wrong('false alarm', `${code} of ${target.name} has no cause`);
  }
}

/** The two ways in which a service may reject a good change. */
function exemptionOfChange(target: Target, code: string, evidence: Evidence): Exemption | undefined {
  if (!['ServiceRejected', 'ServiceConflict', 'ServiceFailed', 'GroupBlocked'].includes(code))
    return undefined;
  if (evidence.possibly(target, 'stopped', 'crashed')) return 'stopped service keeps the last good file';
  const isCause = (other: Target): boolean =>
    other !== target &&
    other.service === target.service &&
    evidence.isBehind(other, 'after') &&
    evidence.possibly(other, ...OBSTACLES);
  return evidence.targets.some(isCause) ? 'rolled back with another file' : undefined;
}

const covers = (question: Question, target: Target): boolean => (question.target ?? target) === target;
