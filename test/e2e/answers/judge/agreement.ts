// Judges whether the commands agree with each other.
import { failedIn, type StatusAnswer, summaryOf, type TargetStatus, type WaitAnswer } from '../answers.ts';
import type { Truth } from '../truth.ts';
import { type Verdict, wrong } from './verdict.ts';

/** What the commands have said while confetd was at rest. */
export interface Survey {
  readonly wait: WaitAnswer;
  readonly local: StatusAnswer;
  readonly all: StatusAnswer;
  readonly succeedsAsText: boolean;
  readonly isReady: boolean;
  /** The series of `confetd_problem`. */
  readonly exported: readonly string[];
  readonly truth: Truth;
}

/** The codes that are no present problem. */
const UNLISTED = ['EditOverwritten', 'CertificateNamesLost'];

export function* judgeAgreement({
  wait,
  local,
  all,
  succeedsAsText,
  isReady,
  exported,
  truth,
}: Survey): Generator<Verdict> {
  const disagreement = (what: string): Verdict =>
    wrong('disagreement', `${what}, while status --local says: ${summaryOf(local)}`);
  const isFailing = local.hasConfigError || failedIn(local).length > 0;

  if (summaryOf(all) !== summaryOf(local)) yield disagreement(`status says: ${summaryOf(all)}`);
  // A backend that is down fails the status only if a change has caused that.
  const mayBeCaused = local.targets.some(
    ({ target, problems }) =>
      problems.some(({ code }) => code === 'BackendDown') &&
      truth.facts.get(target)?.conditions.includes('wrong health check'),
  );
  const failsStatus =
    isFailing ||
    local.listed.some((one) => one.startsWith('critical ')) ||
    (mayBeCaused && !wait.succeeded && !local.succeeded);
  if ([local.succeeded, all.succeeded, succeedsAsText].includes(failsStatus))
    yield disagreement(`a status ${failsStatus ? 'succeeds' : 'fails'}`);
  if (wait.succeeded && isFailing) yield disagreement('wait succeeds');

  if (exported.join() !== local.listed.join())
    yield wrong(
      'disagreement',
      `the gauge has [${exported.join()}], but the status lists [${local.listed.join()}]`,
    );
  for (const { target, problems } of local.targets) {
    const codes = problems.map(({ code }) => code).filter((code) => !UNLISTED.includes(code));
    const series = exported
      .filter((one) => one.endsWith(` ${target.dest}`))
      .map((one) => one.split(' ')[1] ?? '');
    if ([...new Set(codes)].sort().join() !== series.sort().join())
      yield disagreement(`the gauge has [${series.join()}] for ${target.name}`);
  }

  // A paused file or hook may be ready, unless the pause alone keeps it from showing what the keys say.
  const mayBeIdle = ({ target, state }: TargetStatus): boolean => {
    const { conditions = [], served, wanted } = truth.facts.get(target) ?? {};
    return (
      state === 'paused' && (served === wanted || (target.service !== undefined && conditions.length > 1))
    );
  };
  const unready = local.targets.filter((one) => one.state !== 'up_to_date' && !(isReady && mayBeIdle(one)));
  if (isReady === (unready.length === 0 && !local.hasConfigError)) return;
  const isOnlyEdited =
    !local.hasConfigError && unready.every(({ problems }) => problems[0]?.code === 'Modified');
  if (isReady && isOnlyEdited) yield 'readiness misses an edit by hand';
  else yield disagreement(`/readyz/render ${isReady ? 'succeeds' : 'fails'}`);
}
