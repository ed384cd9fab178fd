// Compares answers with the truth, in both directions: a success must be served, and a problem must have its cause.
import { failedIn, type Problem, type StatusAnswer, summaryOf, type WaitAnswer } from './answers.js';
import type { Exemption } from './exemptions.js';
import type { RunRecord, WrongAnswer } from './record.js';
import type { Target } from './targets.js';
import type { Condition, Evidence } from './truth.js';

/** The conditions that a failed attempt to apply a file can have as its cause. */
const OBSTACLES: readonly Condition[] = [
  'bad value',
  'empty list',
  'check fails',
  'port taken',
  'backend down',
];

/** The reasons that tell of an attempt, and so stay until the next one. */
const FAILED_ATTEMPTS: Readonly<Record<string, readonly Condition[]>> = {
  CheckFailed: ['bad value'],
  VerifyFailed: ['bad value', 'empty list', 'check fails'],
  ServiceConflict: ['port taken'],
  ServiceRejected: OBSTACLES,
  ServiceFailed: [...OBSTACLES, 'crashed'],
  ServiceUnreachable: ['stopped', 'crashed'],
  GroupBlocked: [],
  HookFailed: ['command fails'],
};

/** For each code, the conditions of which one must hold. Any other code is a false alarm. */
const CAUSES: Readonly<Record<string, readonly Condition[]>> = {
  ...FAILED_ATTEMPTS,
  NotRunning: ['stopped', 'crashed'],
  ServiceCrashed: ['crashed'],
  NotIncluded: ['not included'],
  Unverified: ['backend down', 'stopped', 'crashed'],
  KeysDeleted: ['empty list'],
  StartWouldFail: ['check fails'],
  Modified: ['edited'],
  EditOverwritten: ['edited'],
  Paused: ['paused'],
  ConfigInvalid: ['unloadable'],
  TemplateFailed: ['unloadable'],
};

/** The codes that say that a service doesn't serve a file. */
const NOT_SERVED = ['NotRunning', 'ServiceCrashed', 'NotIncluded'];
/** The warnings with which a file that is up to date may not be served. */
const NOT_LOADED = [...NOT_SERVED, 'Unverified'];
/** The warnings that each wait looks into again, while the status may repeat the last result. */
const RENEWED_BY_WAITS: Readonly<Record<string, Exemption>> = {
  NotIncluded: 'status misses a new link',
  StartWouldFail: 'status repeats the last check',
  Unverified: 'status repeats the last probe',
};
/** A status that takes longer may have given up looking at a service. */
const STATUS_LOOKS_MS = 1_000;

/** What a command that waits was asked to prove. */
export interface Question {
  /** The target whose keys the command writes. Without one, the command judges all targets. */
  readonly target?: Target;
  /** Whether a key gets another value, so that the answer comes from a new attempt. */
  readonly isChange: boolean;
  readonly isStrict: boolean;
  readonly isDrain: boolean;
}

export class Judge {
  readonly #targets: readonly Target[];
  readonly #record: RunRecord;

  constructor(targets: readonly Target[], record: RunRecord) {
    this.#targets = targets;
    this.#record = record;
  }

  wait(question: Question, { succeeded, problems }: WaitAnswer, evidence: Evidence): void {
    this.#record.count('answers');
    const asked = question.target === undefined ? this.#targets : [question.target];
    for (const problem of problems) {
      const { target, code, isWarning } = problem;
      if (target === undefined) this.#configError(problem, question, evidence);
      else if (!isWarning && !asked.includes(target))
        this.#record.wrong('false alarm', `${code} of ${target.name} fails a change that it doesn't read`);
      else this.#problem(target, code, evidence, question.isChange && target === question.target);
    }
    if (succeeded) this.#success(asked, question, problems, evidence);
    else this.#failure(question, problems, evidence);
  }

  #failure(
    { target, isChange, isStrict, isDrain }: Question,
    problems: readonly Problem[],
    evidence: Evidence,
  ): void {
    if (!problems.some(({ isWarning }) => !isWarning || isStrict)) {
      if (isDrain && target !== undefined && evidence.possibly(target, 'not included'))
        this.#record.exempt("drain can't observe a site");
      else
        this.#record.wrong('false alarm', 'the command fails, but names no problem that would make it fail');
    }
    const failedCheck = problems.find(
      (problem) => problem.target === target && problem.code === 'VerifyFailed',
    );
    const advisesRollback = failedCheck?.advice.some(([command]) => command === 'rollback');
    if (
      isChange &&
      advisesRollback &&
      target !== undefined &&
      evidence.certainly(target, 'check fails without it')
    )
      this.#wrong(
        'useless advice',
        target,
        "a rollback is advised, but the change isn't why the check fails",
        evidence,
      );
  }

  #success(
    asked: readonly Target[],
    question: Question,
    problems: readonly Problem[],
    evidence: Evidence,
  ): void {
    if (question.target === undefined && evidence.hasInvalidResource)
      this.#record.wrong('false success', 'conf.d has an error');
    for (const target of asked) {
      const lack = lackOfSuccess(target, question, problems, evidence);
      if (lack !== undefined) this.#wrong('false success', target, lack, evidence);
    }
  }

  status({ targets }: StatusAnswer, evidence: Evidence, { durationMs, followsWait }: StatusContext): void {
    this.#record.count('answers');
    const report = (kind: WrongAnswer, target: Target, what: string): void =>
      durationMs < STATUS_LOOKS_MS
        ? this.#wrong(kind, target, what, evidence)
        : this.#record.exempt('slow status shows what it last knew');

    for (const { target, state, problems } of targets) {
      if (state === 'pending') continue;
      const isBehind = evidence.isBehind(target, 'before') && evidence.isBehind(target, 'after');
      const isNamed = names(
        problems,
        target,
        evidence.certainly(target, 'crashed') ? ['ServiceCrashed'] : NOT_SERVED,
      );
      if (!isNamed && evidence.certainly(target, 'stopped', 'crashed')) {
        const mayBeStarting = targets.some(
          (other) => other.target.service === target.service && other.state !== 'up_to_date',
        );
        if (mayBeStarting && names(problems, target, NOT_LOADED))
          this.#record.exempt('confetd is starting the service');
        else report('false success', target, 'the status hides that its service is down');
      } else if (state === 'up_to_date' && isBehind && !names(problems, target, NOT_LOADED))
        report('false success', target, "is up to date, but isn't served");

      for (const { code } of problems) {
        // An overwritten edit is an event, and not a claim about the present.
        if (code === 'EditOverwritten' || hasCause(target, code, evidence)) continue;
        const stale = followsWait ? undefined : RENEWED_BY_WAITS[code];
        if (stale !== undefined) this.#record.exempt(stale);
        else if (code in FAILED_ATTEMPTS) this.#problem(target, code, evidence, false);
        else report('false alarm', target, `${code} has no cause`);
      }
    }
  }

  /** Compares what the commands have said while confetd was at rest. */
  agreement({ wait, local, all, succeedsAsText, isReady }: Survey): void {
    this.#record.count('comparisons');
    const disagree = (what: string): void =>
      this.#record.wrong('disagreement', `${what}, while status --local says: ${summaryOf(local)}`);
    const isFailing = local.hasConfigError || failedIn(local).length > 0;
    const isUpToDate = !local.hasConfigError && local.targets.every(({ state }) => state === 'up_to_date');

    if (summaryOf(all) !== summaryOf(local)) disagree(`status says: ${summaryOf(all)}`);
    if (all.succeeded !== local.succeeded || succeedsAsText !== local.succeeded)
      disagree('the exit codes of status differ');
    if (local.succeeded && isFailing) disagree('status exits with 0');
    if (!local.succeeded && !isFailing) disagree('status exits with 1');
    if (wait.succeeded && isFailing) disagree('wait succeeds');
    if (isReady === isUpToDate) return;
    const isOnlyEdited = local.targets.every(
      ({ state, problems }) => state === 'up_to_date' || problems[0]?.code === 'Modified',
    );
    if (isReady && isOnlyEdited && !local.hasConfigError)
      this.#record.exempt('readiness misses an edit by hand');
    else disagree(`/readyz/render ${isReady ? 'succeeds' : 'fails'}`);
  }

  #problem(target: Target, code: string, evidence: Evidence, isNewAttempt: boolean): void {
    if (hasCause(target, code, evidence)) return;
    const exemption = this.#exemptionOf(target, code, evidence, isNewAttempt);
    if (exemption === undefined) this.#wrong('false alarm', target, `${code} has no cause`, evidence);
    else this.#record.exempt(exemption);
  }

  /** Only a failed attempt may outlast its cause. `recover` in advice.ts sees to it that the next one comes. */
  #exemptionOf(
    target: Target,
    code: string,
    evidence: Evidence,
    isNewAttempt: boolean,
  ): Exemption | undefined {
    if (!(code in FAILED_ATTEMPTS)) return undefined;
    if (code === 'HookFailed') return 'hook awaits its retry';
    if (!isNewAttempt) return 'file awaits its retry';
    if (code === 'VerifyFailed' || code === 'CheckFailed') return undefined;
    if (evidence.possibly(target, 'stopped', 'crashed')) return 'stopped service keeps the last good file';
    const others = this.#targets.filter((other) => other !== target && other.service === target.service);
    const isRejected = (other: Target): boolean =>
      evidence.isBehind(other, 'after') && evidence.possibly(other, ...OBSTACLES);
    return others.some(isRejected) ? 'rolled back with another file' : undefined;
  }

  /** A resource that has never been valid fails only the commands that judge all files. */
  #configError({ code, isWarning }: Problem, { target }: Question, evidence: Evidence): void {
    const counts = (other: Target): boolean => isWarning || target === undefined || other === target;
    if (this.#targets.some((other) => counts(other) && evidence.possibly(other, 'unloadable'))) return;
    if (evidence.hasInvalidResource && (isWarning || target === undefined)) return;
    this.#record.wrong('false alarm', `${code} in conf.d doesn't concern this command`);
  }

  #wrong(kind: WrongAnswer, target: Target, what: string, evidence: Evidence): void {
    this.#record.wrong(kind, `${target.name}: ${what}`, evidence.describe(target));
  }
}

export interface StatusContext {
  readonly durationMs: number;
  /** Whether nothing has happened on the host since a wait for all files. */
  readonly followsWait: boolean;
}

export interface Survey {
  readonly wait: WaitAnswer;
  readonly local: StatusAnswer;
  readonly all: StatusAnswer;
  readonly succeedsAsText: boolean;
  readonly isReady: boolean;
}

/** Why exit code 0 is untrue for this target; undefined if it is true. */
function lackOfSuccess(
  target: Target,
  { isChange, isStrict, isDrain }: Question,
  warnings: readonly Problem[],
  evidence: Evidence,
): string | undefined {
  if (evidence.certainly(target, 'unloadable')) return "its template or resource can't be loaded";
  // A load balancer that doesn't run sends no requests.
  if (isDrain && evidence.possibly(target, 'stopped', 'crashed')) return undefined;
  const isDoubted = !isStrict && names(warnings, target, NOT_LOADED);
  if (isDoubted) return undefined;
  if (evidence.isBehind(target, 'after')) return "isn't served";
  if (isChange && evidence.isBehind(target, 'before') && evidence.certainly(target, 'backend down'))
    return 'its probe fails';
  return undefined;
}

const hasCause = (target: Target, code: string, evidence: Evidence): boolean =>
  evidence.possibly(target, ...(CAUSES[code] ?? []));

/** Whether one of the codes is reported. A wait may name the problem of a service for only some of its files. */
const names = (problems: readonly Problem[], { service }: Target, codes: readonly string[]): boolean =>
  problems.some(({ target, code }) => target?.service === service && codes.includes(code));
