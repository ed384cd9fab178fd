import { cleanKey, withStoreChanges } from '../../backends/index.ts';
import { fails } from '../../grading/index.ts';
import { silentLog } from '../../lib/io/index.ts';
import type { PredictionRequest } from '../../proto/index.ts';
import type { Resource } from '../confdir/index.ts';
import { discard, unredacted } from '../desired/index.ts';
import { DryRun, readOnly } from '../preview/index.ts';
import { changesetOf } from '../reconcile/index.ts';
import { findBrokenTemplates } from './broken-templates.ts';
import { checkChange } from './check-change.ts';
import { findConcerned, namesBySubtree } from './concerned.ts';
import { type PredictedFile, predictFile, type Scenario } from './predicted-file.ts';
import { gradeOf, type PredictedProblem } from './problem.ts';
import { type Context, findHidden } from './request.ts';
import type { Verdict } from './verdicts.ts';

/** How many files are rendered together. A wait ends after the first of these slices that has a refusal. */
const SLICE = 16;

export interface ForeseenFile extends PredictedFile {
  /** The caller may not read all of its keys. */
  readonly isHidden: boolean;
  /** Undefined if it needs no check. */
  readonly verdict?: Verdict | undefined;
}

export interface Prediction {
  /** The revision to which the keys were applied. */
  readonly revision: number;
  /** The names of the keys that would get a value. */
  readonly written: readonly string[];
  readonly files: readonly ForeseenFile[];
  /** In a dry run, the files that may change, but weren't rendered: whether they do would tell something about their keys. */
  readonly hidden: readonly Resource[];
  /** The problems that belong to no file. */
  readonly problems: readonly PredictedProblem[];
}

/** Renders the files that a change concerns, applies the guards, and runs the checks. The daemon's keys must be expanded. */
export async function foresee(context: Context): Promise<Prediction> {
  const { request, daemon } = context;
  const { outages } = daemon.retention;
  const before = daemon.mirror.clone();
  const { keys, names } = withStoreChanges(before, request.keys);
  const scenario: Scenario = {
    run: dryRunBeside(context),
    before: { keys: before, outages },
    after: { keys, outages },
  };
  const concerned = await findConcerned(keys, names, daemon);
  const resources = concerned.files.map(({ definition }) => definition.resource);
  const hidden = request.isForWrite ? [] : await findHiddenReaders(resources, context);
  const hiddenDests = new Set(
    (request.isForWrite ? await findHidden(resources, request) : hidden).map(({ dest }) => dest),
  );
  const selected = concerned.files.filter(
    ({ definition }) => request.isForWrite || !hiddenDests.has(definition.resource.dest),
  );

  const predicted: ForeseenFile[] = [];
  const isRefusal = (problem: PredictedProblem) => request.purpose === 'wait' && refuses(problem, request);
  let isRefused = concerned.problems.some(isRefusal);
  for (let start = 0; start < selected.length && !isRefused; start += SLICE) {
    const slice = selected.slice(start, start + SLICE);
    const results = await Promise.all(slice.map((file) => predictFile(file, scenario, context)));
    const files = results.filter((file) => file !== undefined);
    for (const file of files)
      predicted.push({ ...file, isHidden: hiddenDests.has(file.after.resource.dest) });
    isRefused = files.some(({ problems }) => problems.some(isRefusal));
    // Each further file could take the whole timeout too.
    if (files.some(({ after }) => after.trial.hasTimedOut)) break;
    await daemon.clock.yield();
  }
  const files = withoutUnrelatedProblems(predicted);
  const broken = await findBrokenTemplates(files, scenario, context);
  isRefused ||= broken.some(isRefusal);

  const verdicts =
    request.purpose === 'preview' || isRefused ? undefined : await checkChange(files, scenario, context);
  context.signal.throwIfAborted();
  return {
    revision: before.revision,
    written: request.keys.flatMap(({ key, value }) => (value === undefined ? [] : cleanKey(key))),
    files: files.map((file) => {
      const verdict = verdicts?.get(file.after.resource.dest);
      return { ...file, verdict, problems: [...file.problems, ...(verdict?.problems ?? [])] };
    }),
    hidden,
    problems: [...concerned.problems, ...broken],
  };
}

/** Whether a problem keeps the change of a wait from being stored. */
export function refuses(
  problem: PredictedProblem,
  { strict = false, allowsInvalid }: PredictionRequest,
): boolean {
  const finding = gradeOf(problem, 'change');
  return (
    finding !== undefined && (allowsInvalid ? finding === 'emptied' : fails(finding, 'change', { strict }))
  );
}

/** Evaluates copies of a daemon's files. */
export function dryRunBeside({
  daemon,
  request,
  signal,
}: Pick<Context, 'daemon' | 'signal'> & { readonly request: Pick<Context['request'], 'reveal'> }): DryRun {
  const deps = { ...daemon, files: readOnly(daemon.files), log: silentLog };
  return new DryRun(daemon.mirror, deps, {
    daemon,
    templates: daemon.templates,
    redactions: request.reveal ? unredacted : discard,
    reserved: [],
    strict: daemon.options.strict,
    signal,
  });
}

/** The hidden files among the `concerned` ones, and all others that can see a key: which of them read it stays hidden too. */
async function findHiddenReaders(concerned: readonly Resource[], { daemon, request }: Context) {
  if (request.mayRead === undefined) return [];
  const namesFor = namesBySubtree(request.keys.map(({ key }) => cleanKey(key)));
  const readers = [...daemon.controller.files]
    .map(({ resource }) => resource)
    .filter((resource) => namesFor(resource).length > 0);
  const byDest = new Map([...readers, ...concerned].map((resource) => [resource.dest, resource]));
  return await findHidden([...byDest.values()], request);
}

/**
 * An old problem counts only if its file reads the change, or holds back a file of its `[[group]]` that the change alters.
 * For example, a file that fails for lack of `/web/port` doesn't fail a check of `/web/owner`.
 */
function withoutUnrelatedProblems(files: readonly ForeseenFile[]): readonly ForeseenFile[] {
  const changesetOfFile = ({ after }: ForeseenFile) => changesetOf(after.resource);
  const altered = new Set(files.filter(({ isChanged }) => isChanged).map(changesetOfFile));
  return files.map((file) =>
    file.readsChange || altered.has(changesetOfFile(file))
      ? file
      : { ...file, problems: file.problems.filter(({ isOld }) => !isOld) },
  );
}
