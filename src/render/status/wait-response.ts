// Selects what a caller who has waited is told. The `problems` are those of the caller's own change, or with
// `includesEarlier` of all files. The `notices` are the warnings of the same files, and what is wrong with others.
// `sum-up.ts` grades them.

import { fails, isWarning, type Question } from '../../grading/index.ts';
import { groupsOf } from '../../lib/index.ts';
import type { Problem, RenderWaitResponse } from '../../proto/generated/render.ts';
import {
  type ConfigError,
  isKeyWarning,
  type ManagedFile,
  mayContain,
  nearMisses,
  skippedItem,
  skippedOfChange,
  soughtPaths,
  warningOfChange,
} from '../desired/index.ts';
import { isLeftover, REASONS, stateOf, type Warning } from '../model/index.ts';
import { type ConfigFailure, configFailureOfHook, heldBack, isLoadError, toldBy } from './config-failure.ts';
import { MAX_SKIPPED, type StatusDeps, situationOfFile } from './deps.ts';
import { encodeProblem, type RawProblem } from './encode.ts';
import { concernsWait, possibleReadsOf } from './error-concern.ts';
import { lastAppliedRevision } from './file-status.ts';
import { columnOf, listNotes } from './sum-up.ts';
import { isExempt, problemsIn, type RevisionReport, type WaitRequest } from './waits.ts';

interface Selection
  extends Partial<
    Pick<RenderWaitResponse, 'files' | 'unreadKeys' | 'nearMisses' | 'possibleReads' | 'isAllExcluded'>
  > {
  readonly problems: readonly RawProblem[];
  readonly notices: readonly (RawProblem & Pick<Problem, 'mayRead'>)[];
}

/**
 * This host's answer to a wait.
 *
 * The answer misses three cases. It doesn't warn of a stopped service if a later change has already removed the file.
 * An edit since the start of a `reload_cmd` passes for the command's own, also for `after_files`, unless the change is repeated.
 * With `on_drift = "report"`, an edit just after a supervised program was started or signalled passes for the program's own.
 */
export function responseOf(
  report: RevisionReport,
  request: WaitRequest,
  deps: StatusDeps,
): RenderWaitResponse {
  const { files, latencyMs, timedOut, unread, unreadKeys } = report;
  const select = request.includesEarlier ? selectForAll : selectForChange;
  const { problems, notices, ...selected } = select(report, request, deps);
  const { listed, more } = listNotes(notices, problems);
  return {
    files,
    latencyMs,
    timedOut,
    unread: unread && problems.length === 0,
    unreadKeys,
    nearMisses: [],
    hooks: [],
    ...selected,
    problems: problems.map((problem) => encode(problem, deps)),
    notices: listed.map((note) => ({ ...encode(note, deps), ...(note.mayRead && { mayRead: true }) })),
    moreNotices: more,
  };
}

/** Everything concerns a wait for all files, unless the request exempts its file or hook. */
function selectForAll(report: RevisionReport, request: WaitRequest, deps: StatusDeps): Selection {
  const { controller, loader } = deps;
  const files = [...controller.files];
  const held = heldBack(files, loader.errors);
  const heldHooks = (loader.configuration?.hooks ?? []).flatMap((hook) => {
    const failure = configFailureOfHook(hook, loader.errors);
    return failure === undefined ? [] : { subject: hook.name, ...failure };
  });
  const told = toldBy([...held.values(), ...heldHooks]);
  const exempt = new Set(
    request.acceptsOldFiles
      ? files.flatMap((file) => (isExempt(file, controller.assess(file), request) ? file.dest : []))
      : [],
  );
  const ofFiles = problemsOfFiles(report, held);
  const problems = [
    ...ofFiles.filter(({ subject }) => !(held.has(subject) && exempt.has(subject))),
    ...(request.skipsHooks ? [] : heldHooks),
    ...loader.errors.filter(({ message }) => !told.has(message)).map(invalid),
  ];
  const notices = [
    ...loader.warnings.map(ignored),
    ...files.flatMap((file) => [
      ...(exempt.has(file.dest) ? reasonsOf(file, deps) : []),
      ...warningsOf(file, report, columnOf(request), deps, { isRead: true, isAffected: true }),
    ]),
    ...ofFiles.filter(({ subject }) => exempt.has(subject)),
  ];
  const failed = new Set(problems.map(({ subject }) => subject));
  const others = otherFilesWritten(
    files.filter(({ dest }) => !failed.has(dest)),
    report,
    request,
  );
  return { problems, notices, files: [...report.files, ...others] };
}

function selectForChange(report: RevisionReport, request: WaitRequest, deps: StatusDeps): Selection {
  const { controller, loader, feed } = deps;
  const { affected, change } = report;
  const mayRead = ({ subtrees }: Pick<ConfigError, 'subtrees'>): boolean => subtrees.some(change.hasKeyIn);
  const wait = { ...request, change, feed };
  const held = heldBack(affected, loader.errors);
  const told = toldBy([...held.values()]);
  const errors = loader.errors.filter(({ message }) => !told.has(message));
  const skipped = skippedOf(report, request.revision, deps);
  const problems = [
    ...problemsOfFiles(report, held),
    ...skipped,
    ...errors.filter((error) => concernsWait(error, wait)).map(invalid),
  ];
  // A render that has failed may have stopped before it got to a key, so don't claim that no file reads the key.
  const unreadKeys = problems.length > 0 ? [] : report.unreadKeys;
  const notesOf = (file: ManagedFile): Selection['notices'] => {
    // A file that was left behind can't hide a change from a service that doesn't include it.
    if (isLeftover(file.reason) && file.isExcluded) return [];
    const isAffected = affected.has(file);
    const concern = { isRead: mayRead(file.resource), isAffected };
    if (isAffected || request.mentions?.(file))
      return [...reasonsOf(file, deps), ...warningsOf(file, report, 'change', deps, concern)];
    const mayHideReader =
      file.reason?.code === 'TemplateFailed' && unreadKeys.some((name) => mayContain(file.resource, name));
    return mayHideReader ? reasonsOf(file, deps).map((problem) => ({ ...problem, mayRead: true })) : [];
  };
  const skipping = new Set(skipped.map(({ subject }) => subject));
  const notices = [
    ...loader.warnings.filter(mayRead).map(ignored),
    ...eventsOf(report),
    ...noteworthy(affected, controller).flatMap(notesOf),
  ].filter((note) => !(skipping.has(note.subject) && isAboutSkippedKeys(note)));

  const unloadable = errors.filter(
    (error) => (error.file ?? error.templates) !== undefined && !concernsWait(error, wait),
  );
  // One line is enough for all errors in a file.
  const mentioned = groupsOf(unloadable, (error) => error.file ?? error).map(([first]) => invalid(first));
  const unread = report.unread && problems.length === 0;
  const wanted = [...affected].filter(({ reason }) => !isLeftover(reason));
  const possibleReads = possibleReadsOf(unloadable, { unread, unreadKeys }, wait);
  return {
    problems,
    notices: [...notices, ...mentioned],
    unreadKeys,
    nearMisses: nearMisses(unreadKeys, allSoughtPaths(deps)),
    ...(possibleReads && { possibleReads }),
    ...(wanted.length > 0 && wanted.every(({ isExcluded }) => isExcluded) && { isAllExcluded: true }),
  };
}

/** The error in the configuration that holds a file back replaces what a reconcile has said about the same error. */
function problemsOfFiles(
  { problems }: RevisionReport,
  held: ReadonlyMap<string, ConfigFailure>,
): RawProblem[] {
  return [
    ...[...held].map(([subject, { reason }]) => ({ subject, reason })),
    ...problems.filter(({ subject, reason }) => !(held.has(subject) && isLoadError(reason))),
  ];
}

/** What is wrong with a file now, whichever change has caused it. */
function reasonsOf(file: ManagedFile, { controller }: StatusDeps): RawProblem[] {
  return problemsIn(controller.assess(file))
    .filter((reason) => !isLoadError(reason))
    .map((reason) => ({ subject: file.dest, reason }));
}

/** The warnings that count, and those about keys. `isRead`: the file's `keys` include one of the change. */
function warningsOf(
  file: ManagedFile,
  { question }: RevisionReport,
  column: Question,
  { controller, mirror }: StatusDeps,
  { isRead, isAffected }: Readonly<Record<'isRead' | 'isAffected', boolean>>,
): RawProblem[] {
  const names = question.about === 'change' ? question.keys : undefined;
  return controller.assess(file, question).warnings.flatMap((warning) => {
    const reason = warningOfChange(warning, names, file.resource, file.renderer.dependencies, mirror);
    if (reason === undefined) return [];
    const problem = { subject: file.dest, reason };
    const isTold = reason.code === 'TemplateMistake' || fails(problem, column, { strict: true });
    const counts = isAffected && !isPastEvent(reason) && isTold;
    return (isKeyWarning(reason) ? isRead : counts) ? problem : [];
  });
}

/**
 * What a change has done: the lists that it has emptied, and the past events of the files that it has written. No other
 * wait reports these, so a correct state passes `--strict`.
 */
function eventsOf({ affected, change, files }: RevisionReport): RawProblem[] {
  const written = new Set(files.map(({ dest }) => dest));
  const isOfChange = (file: ManagedFile, warning: Warning): boolean =>
    warning.code === 'KeysDeleted'
      ? file.reason === undefined && warning.isList === true && warning.keys.every(change.hasKeyIn)
      : written.has(file.dest) && isPastEvent(warning);
  return [...affected].flatMap((file) =>
    file.warnings.filter((one) => isOfChange(file, one)).map((reason) => ({ subject: file.dest, reason })),
  );
}

/** The values of a change that a template or a `for_each` leaves out. Deleted keys and later values don't count. */
function skippedOf(
  { change, affected, problems }: RevisionReport,
  revision: number,
  { mirror, loader }: StatusDeps,
): RawProblem[] {
  const failed = new Set(problems.map(({ subject }) => subject));
  const skipping = [...affected].filter(
    ({ dest, renderer }) => renderer.skipped.size > 0 && !failed.has(dest),
  );
  if (skipping.length + loader.warnings.length === 0) return [];
  const names = [...(change.names ?? [])].filter(
    (name) => (mirror.get(name)?.modRevision ?? Number.POSITIVE_INFINITY) <= revision,
  );
  const ofFiles = skipping.flatMap(({ dest, renderer }) => {
    const warning = skippedOfChange(renderer.skipped, names);
    return warning === undefined ? [] : { subject: dest, reason: warning };
  });
  const items = loader.parents.flatMap((parent) => names.flatMap((name) => skippedItem(parent, name) ?? []));
  const ofItems = [...new Map(items.map(({ message, key = '' }) => [message, key]))]
    .slice(0, MAX_SKIPPED)
    .map(
      ([detail, key]): RawProblem => ({ subject: '', reason: { code: 'KeysSkipped', keys: [key], detail } }),
    );
  return [...ofFiles, ...ofItems];
}

/** The files that a change concerns, and those of the others that are already known to have a problem. */
function noteworthy(
  affected: ReadonlySet<ManagedFile>,
  { files, serviceGroups }: StatusDeps['controller'],
): readonly ManagedFile[] {
  const crashed = [...serviceGroups].flatMap(({ health, managedFiles }) =>
    health?.status === 'crashed' ? [...managedFiles] : [],
  );
  const managed = [...affected].filter((file) => files.has(file));
  return files.inOrder(new Set([...managed, ...files.behind, ...files.withKeyWarnings, ...crashed]));
}

/** Where the files look for keys. One file stands for all items of a `for_each`. */
function* allSoughtPaths({ controller, loader }: StatusDeps): Generator<string> {
  for (const parent of loader.parents) yield* soughtPaths(parent);
  const seen = new Set<string>();
  for (const file of controller.files) {
    const name = file.resource.item?.of ?? file.dest;
    if (!seen.has(name)) yield* soughtPaths(file.resource, file.reads.readSets[0]);
    seen.add(name);
  }
}

/** The files that something other than the revision has changed, such as an edit of a template. */
function otherFilesWritten(
  files: readonly ManagedFile[],
  report: RevisionReport,
  { listsSince }: WaitRequest,
) {
  const listed = new Set(report.files.map(({ dest }) => dest));
  return (listsSince ? files : [])
    .filter(
      ({ dest, history, reason }) =>
        !listed.has(dest) && history.totals.swappedAt >= (listsSince ?? 0) && stateOf(reason) !== 'Failed',
    )
    .map((file) => ({
      dest: file.dest,
      revision: lastAppliedRevision(file),
      ...(file.written?.isRemoved && { removed: true }),
    }));
}

function encode(problem: RawProblem, deps: StatusDeps): Problem {
  const { controller } = deps;
  const encoded = encodeProblem(problem, situationOfFile(problem.subject, deps));
  const file = isWarning(encoded) ? undefined : controller.files.get(problem.subject);
  if (file === undefined) return encoded;
  const { onDisk, mayRunOtherVersion } = controller.assess(file);
  // If nothing holds the file back, the version on disk is no previous one.
  return file.reason !== undefined || mayRunOtherVersion ? { ...encoded, previousFile: onDisk } : encoded;
}

function invalid({ message }: ConfigError): RawProblem {
  return { subject: '', reason: { code: 'ConfigInvalid', detail: message } };
}

function ignored({ message }: ConfigError): RawProblem {
  return { subject: '', reason: { code: 'ConfigIgnored', detail: message } };
}

function isPastEvent({ code }: Warning): boolean {
  return REASONS[code].isPastEvent === true;
}

/** `ConfigIgnored` without a file is the warning of a `for_each`. */
function isAboutSkippedKeys({ subject, reason }: RawProblem): boolean {
  return reason.code === (subject === '' ? 'ConfigIgnored' : 'KeysSkipped');
}
