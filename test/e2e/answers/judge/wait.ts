// Judges a command that waits, in both directions: a success must be served, and a problem must have its cause.
import type { PrintedProblem, WaitAnswer } from '../answers.ts';
import type { Target } from '../targets.ts';
import type { Evidence } from '../truth.ts';
import { awaitedRetry, DOUBTS, HARMS, HOLDS, hasCause, NOT_LOADED, names, OBSTACLES } from './codes.ts';
import type { Exemption } from './exemptions.ts';
import type { Harms } from './harms.ts';
import { covers, type WaitQuestion } from './question.ts';
import { type Verdict, wrong } from './verdict.ts';

export function* judgeWait(
  question: WaitQuestion,
  answer: WaitAnswer,
  evidence: Evidence,
  harms: Harms,
): Generator<Verdict> {
  yield* judgeStoring(question, answer, evidence);
  if (!answer.isStored) return;
  for (const problem of answer.problems) yield* judgeProblem(question, problem, evidence);
  yield* (answer.succeeded ? judgeSuccess : judgeFailure)(question, answer, evidence, harms);
}

/** A change is refused only for a fault of its own that can be foreseen, and always if nothing else is wrong with its file. */
function* judgeStoring(
  { target, key, removesLastServer, wasSound, isChange, isStrict, isForced }: WaitQuestion,
  { isStored }: WaitAnswer,
  evidence: Evidence,
): Generator<Verdict> {
  if (target === undefined || isForced) {
    if (!isStored) yield wrong('false alarm', 'the command is refused');
    return;
  }
  // The first observation has the proposed keys.
  const isBadValue = key === 'limit' && evidence.has(target, 'before', 'bad value');
  const isTakenPort = key === 'port' && evidence.has(target, 'before', 'port taken');
  if (!isStored) {
    const overwritesEdit = isStrict && evidence.possibly(target, 'edited');
    if (!removesLastServer && !overwritesEdit && !(isChange && (isBadValue || isTakenPort)))
      yield wrong('false alarm', 'the command is refused');
    return;
  }
  if (!isChange || evidence.possibly(target, 'not included', 'paused', 'unloadable')) return;
  if (removesLastServer && !evidence.possibly(target, ...HOLDS))
    yield wrong('false success', `the removal of the last server of ${target.name} is stored`);
  if (wasSound && isBadValue)
    yield wrong('false success', `a value that fails the check of ${target.name} is stored`);
  if (wasSound && isTakenPort && !evidence.possibly(target, ...HOLDS))
    yield wrong('false success', `a port of ${target.name} that is taken is stored`);
}

function* judgeSuccess(
  question: WaitQuestion,
  { problems: warnings }: WaitAnswer,
  evidence: Evidence,
  harms: Harms,
): Generator<Verdict> {
  const { isChange, isStrict, isDrain } = question;
  if (question.target === undefined && evidence.hasInvalidResource)
    yield wrong('false success', 'conf.d has an error');
  if (harms.mustFail(question, evidence)) yield wrong('false success', 'the value does harm');

  for (const target of evidence.targets.filter((one) => covers(question, one))) {
    const { name } = target;
    if (evidence.certainly(target, 'unloadable'))
      yield wrong('false success', `the template or resource of ${name} is broken`);
    // A load balancer that doesn't run sends no requests.
    const mayBeDown = evidence.possibly(target, 'stopped', 'crashed');
    if (mayBeDown && (isDrain || (!isStrict && names(warnings, target, NOT_LOADED)))) continue;
    // A site that was disabled on purpose fails only the changes that no other file reads.
    const isDisabled = evidence.possibly(target, 'not included') && names(warnings, target, ['NotIncluded']);
    if (isDisabled && !isStrict && question.target === undefined) continue;
    if (isDisabled) yield wrong('false success', `no loaded file reads the keys of ${name}`);
    else if (evidence.isBehind(target, 'after')) yield wrong('false success', `${name} isn't served`);
    else if (isChange && evidence.isBehind(target, 'before') && evidence.certainly(target, 'backend down')) {
      if (isStrict || !names(warnings, target, ['Unverified']))
        yield wrong('false success', `the probe of ${name} fails`);
    } else if (question.removesLastServer && isChange)
      yield wrong('false success', `${name} is left without a server`);
    else if (isStillDown(question, evidence))
      yield wrong('false success', 'the health check is corrected, but no server is up yet');
  }
}

/** After the correction of a health check, HAProxy needs several checks to take a server for up. */
function isStillDown({ target, key, isChange }: WaitQuestion, evidence: Evidence): boolean {
  return (
    isChange &&
    target !== undefined &&
    key === target.pitfall?.key &&
    evidence.has(target, 'after', 'no server up') &&
    !evidence.has(target, 'after', 'wrong health check', 'application down')
  );
}

/** The rule: what is known to be wrong is a failure, and only `--strict` fails on a doubt. */
function mayFail(question: WaitQuestion, problem: PrintedProblem, evidence: Evidence, harms: Harms): boolean {
  const { target, code, isWarning } = problem;
  if (target !== undefined && HARMS.includes(code)) return harms.mayFail(question, target, evidence);
  if (question.isStrict) return true;
  if (code === 'NotIncluded') return target === question.target;
  if (target !== undefined && code === 'LastServerRemoved')
    return (
      target === question.target &&
      (question.removesLastServer || !evidence.has(target, 'before', 'no server in place'))
    );
  return !isWarning && !DOUBTS.includes(code);
}

function* judgeFailure(
  question: WaitQuestion,
  { problems, isUnobservable }: WaitAnswer,
  evidence: Evidence,
  harms: Harms,
): Generator<Verdict> {
  const { target, key, isChange } = question;
  if (isUnobservable) {
    // A running nginx may have loaded a file that is gone, and that file may name any server.
    const isHidden = (one: Target): boolean =>
      evidence.possibly(one, 'include is missing') ||
      (one === target && evidence.possibly(one, 'not included'));
    if (evidence.targets.some(isHidden)) yield "drain can't observe nginx";
    else yield wrong('false alarm', "the drain can't observe a load balancer whose files are all there");
  } else if (!problems.some((problem) => mayFail(question, problem, evidence, harms)))
    yield wrong('false alarm', 'the command fails, but names no problem that would make it fail');

  // No value of `text` is ever at fault.
  const blamesText = ({ code, advice: [first = []] }: PrintedProblem): boolean =>
    code === 'ServiceRejected' && first[0] === 'rollback' && first[1] === `/${target?.name}/text`;
  if (key === 'text' && target && evidence.certainly(target, 'stopped') && problems.some(blamesText))
    yield wrong('useless advice', `a stopped service can't have rejected the text of ${target.name}`);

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
  question: WaitQuestion,
  { target, code, isWarning }: PrintedProblem,
  evidence: Evidence,
): Generator<Verdict> {
  if (target === undefined) {
    // A resource that has never been valid fails only the commands that judge all files.
    const isNew = evidence.hasInvalidResource && (isWarning || question.target === undefined);
    const isBroken = evidence.targets.some(
      (one) => (isWarning || covers(question, one)) && evidence.possibly(one, 'unloadable'),
    );
    if (!isNew && !isBroken) yield wrong('false alarm', `${code} in conf.d doesn't concern this command`);
  } else if (!isWarning && !covers(question, target) && !HARMS.includes(code))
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
