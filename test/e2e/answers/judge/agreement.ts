// Judges whether the commands agree with each other.
import { failedIn, type StatusAnswer, summaryOf, type WaitAnswer } from '../answers.js';
import { type Verdict, wrong } from './verdict.js';

/** What the commands have said while confetd was at rest. */
export interface Survey {
  readonly wait: WaitAnswer;
  readonly local: StatusAnswer;
  readonly all: StatusAnswer;
  readonly succeedsAsText: boolean;
  readonly isReady: boolean;
  /** The series of `confetd_problem`. */
  readonly exported: readonly string[];
}

/** The codes that are no present problem. */
const UNLISTED = ['EditOverwritten'];

export function* judgeAgreement({
  wait,
  local,
  all,
  succeedsAsText,
  isReady,
  exported,
}: Survey): Generator<Verdict> {
  const disagreement = (what: string): Verdict =>
    wrong('disagreement', `${what}, while status --local says: ${summaryOf(local)}`);
  const isFailing = local.hasConfigError || failedIn(local).length > 0;

  if (summaryOf(all) !== summaryOf(local)) yield disagreement(`status says: ${summaryOf(all)}`);
  if ([local.succeeded, all.succeeded, succeedsAsText].includes(isFailing))
    yield disagreement(`a status ${isFailing ? 'succeeds' : 'fails'}`);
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

  const unready = local.targets.filter(({ state }) => state !== 'up_to_date');
  if (isReady === (unready.length === 0 && !local.hasConfigError)) return;
  const isOnlyEdited =
    !local.hasConfigError && unready.every(({ problems }) => problems[0]?.code === 'Modified');
  if (isReady && isOnlyEdited) yield 'readiness misses an edit by hand';
  else yield disagreement(`/readyz/render ${isReady ? 'succeeds' : 'fails'}`);
}
