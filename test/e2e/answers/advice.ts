// Does what confetd advises, and judges whether that helps.
import { eventually } from '../../support/daemon.ts';
import { failedIn, isAtRest, type StatusAnswer, summaryOf, type TargetStatus } from './answers.ts';
import type { Operator } from './operator.ts';
import { conditionsOf } from './truth.ts';

/** Each round ends with an attempt by confetd, and all causes are gone, so few are needed. */
const MAX_ROUNDS = 10;
/** The test waits for a retry that is due within this time. */
const PATIENCE_MS = 10_000;
/** confetd looks at everything once a minute. */
const PROGRESS_MS = 90_000;

/** If the first advice for a file is a rollback, runs the advised rollbacks until one has removed the cause. */
export async function followRollbacks(operator: Operator, hasRestarted: boolean): Promise<void> {
  const { host, record } = operator;
  const problems = (await operator.status()).targets.flatMap((status) => status.problems);
  const {
    target,
    code,
    advice = [],
  } = problems.find((problem) => problem.advice[0]?.[0] === 'rollback') ?? {};
  if (target === undefined) return;

  const before = conditionsOf(host, target);
  for (const rollback of advice.filter(([command]) => command === 'rollback')) {
    if ((await operator.follow(rollback)).code !== 0)
      record.wrong('useless advice', `${rollback.join(' ')} fails`);
    const { problems: left } = await operator.waitForAll();
    const after = conditionsOf(host, target);
    if (before.some((condition) => !after.includes(condition))) return;
    if (!left.some((problem) => problem.target === target && problem.code === code)) return;
  }
  if (hasRestarted && before.includes('empty list')) record.exempt('rollback misses a deletion');
  else record.wrong('useless advice', `${target.name} still has ${code} after the advised rollbacks`);
}

/** All troubles are gone, so `wait --strict` must come to succeed. */
export async function recover(operator: Operator): Promise<void> {
  const { record } = operator;
  await repeatFailedChange(operator);
  for (let round = 0; round < MAX_ROUNDS; round++) {
    if ((await operator.waitForAll(true)).succeeded || record.wrongAnswers.length > 0) return;
    const status = await operator.status();
    const failed = failedIn(status);
    const isDueSoon = ({ retryAtMs = Number.POSITIVE_INFINITY }: TargetStatus) =>
      retryAtMs < Date.now() + PATIENCE_MS;
    const stuck = failed.some(isDueSoon) ? undefined : failed.find(mayNeedRetry);
    if (stuck !== undefined) await followRetry(operator, stuck);
    else if (failed.length > 0 && !(await makesProgress(operator, status))) break;
  }
  record.wrong('false alarm', `the host doesn't recover: ${summaryOf(await operator.glance())}`);
}

/** A deployment that is run again must look again, as `confetctl wait` does. */
async function repeatFailedChange(operator: Operator): Promise<void> {
  const [only, ...others] = failedIn(await operator.glance());
  if (only === undefined || others.length > 0 || (await operator.repeat(only.target)).succeeded) return;
  const [failed] = failedIn(await operator.glance());
  if (failed === undefined || !(await operator.waitForAll(true)).succeeded) return;
  if (Date.now() < (failed.retryAtMs ?? Number.POSITIVE_INFINITY) && failed.target !== operator.host.hook)
    operator.record.wrong(
      'disagreement',
      `a repeated put of ${failed.target.name} fails, but wait succeeds before a retry is due`,
    );
}

function mayNeedRetry({ retryAtMs, problems: [reason] }: TargetStatus): boolean {
  return retryAtMs !== undefined || reason?.code === 'ServiceRejected';
}

async function followRetry(operator: Operator, { target, retryAtMs, problems }: TargetStatus): Promise<void> {
  const { record } = operator;
  record.exempt(retryAtMs === undefined ? 'rejected content needs retry' : 'retry is far off');
  const retry = problems.flatMap(({ advice }) => advice).find(([command]) => command === 'retry');
  if (retry === undefined && retryAtMs === undefined) {
    record.wrong('useless advice', `${target.name} needs a retry, which nothing advises`);
    return;
  }
  await operator.follow(retry ?? ['retry', target.dest]);
  const { problems: left } = await operator.waitForAll();
  if (left.some((problem) => problem.target === target && !problem.isWarning))
    record.wrong('useless advice', `${target.name} still fails after a retry`);
}

/** Waits until confetd tries something by itself. */
function makesProgress(operator: Operator, since: StatusAnswer): Promise<boolean> {
  const hasMoved = async (): Promise<boolean> => {
    if (isAtRest(since, await operator.glance())) throw new Error('nothing has happened');
    return true;
  };
  return eventually(hasMoved, { timeoutMs: PROGRESS_MS }).catch(() => false);
}
