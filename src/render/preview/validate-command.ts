// The checks and the output of `confetd validate`. Its flags are in main/commands/validate.ts.

import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import {
  cleanKey,
  combinedSubtrees,
  dataSubtrees,
  denialOf,
  inSubtrees,
  type Snapshot,
  type Source,
} from '../../backends/index.ts';
import { type Finding, fails } from '../../grading/index.ts';
import {
  ConfetdError,
  type ErrorPosition,
  groupsOf,
  messageOf,
  TEMPLATES_DIRECTORY,
} from '../../lib/index.ts';
import { writeStdout } from '../../lib/log/index.ts';
import { commandText } from '../../lib/subprocess/index.ts';
import { goQuote, plural, printableLine, truncatedList, withoutVolatile } from '../../lib/text/index.ts';
import {
  type ConfigProblem,
  type Configuration,
  fileProblem,
  formatProblem,
  type LoadOptions,
  load,
  loadWithFile,
  Recipes,
  type Resource,
  requireDefinitions,
} from '../confdir/index.ts';
import { discard, type Expanded, itemKeyOf } from '../desired/index.ts';
import type { RenderFiles } from '../disk/index.ts';
import { describeReason, type Reason } from '../model/index.ts';
import type { CheckResult } from '../reconcile/index.ts';
import { describeCheck } from './checks.ts';
import { documentHeader, documentProblems, type FileDocument, fileDocument } from './document.ts';
import { type PreviewFile, problemOf } from './dry-run.ts';
import { type UnrenderedFile, withoutFollowUpErrors } from './follow-up-errors.ts';
import { locateReason, problemAt } from './locate-error.ts';
import { printDocument } from './output.ts';
import type { Previewer, PreviewOptions } from './previewer.ts';
import { validateTemplates } from './validation.ts';

/** Maximum number of keys that the warning about unread ones names. */
const MAX_UNREAD_NAMES = 20;
/** Of the items with equal problems, so many get a line each, and so many more are named. */
const MAX_ITEM_LINES = 3;
const MAX_NAMED_ITEMS = 10;

export interface ValidationRequest {
  readonly deps: PreviewOptions['deps'];
  /** An absolute path. */
  readonly confdir: string;
  readonly loadOptions: LoadOptions;
  /** The only file to check, relative to conf.d or else to the working directory; undefined for all files of conf.d. */
  readonly resourceFile: string | undefined;
  /** With --check-dest, the directories of the destinations must exist. */
  readonly checksDests: boolean;
  /** Runs {@link checkBackendKeys} on the backend; undefined to leave the backend alone. */
  readonly checkBackend: ((resources: readonly Resource[]) => Promise<readonly ConfigProblem[]>) | undefined;
  /** One for each set of keys to render with; empty to render nothing. */
  readonly outputChecks: readonly OutputCheck[];
}

/** Runs {@link checkOutput} with a set of keys. */
export type OutputCheck = (
  resources: readonly Resource[],
  rest: Required<Pick<RenderInput, 'others' | 'otherReaders' | 'unrendered'>>,
) => Promise<CheckedOutput>;

export interface CheckedFiles {
  readonly files: readonly FileDocument[];
  readonly problems: readonly ItemProblem[];
}

export interface CheckedOutput extends CheckedFiles {
  /** Where the renders have failed or reported a mistake. */
  readonly reportedAt: readonly ErrorPosition[];
}

/** The problems are those of conf.d, of the templates and of the rendered files, in this order. */
export interface ValidationResult extends CheckedFiles {
  readonly templates: readonly string[];
  /** One for each resource. `syntax` is null if only a render can tell. */
  readonly syntaxes: readonly {
    readonly dest: string;
    readonly syntax: string | null;
    readonly reason: string;
  }[];
}

/**
 * Checks conf.d and its templates, and runs the optional checks of the request.
 * @throws `config` if `resourceFile` doesn't exist, and the errors of the optional checks.
 */
export async function validateConfdir(request: ValidationRequest): Promise<ValidationResult> {
  const { deps, confdir, checkBackend, outputChecks } = request;
  const onlyFile =
    request.resourceFile === undefined ? undefined : resolveResourceFile(confdir, request.resourceFile);
  const isSelected = (file: string): boolean => onlyFile === undefined || file === onlyFile;
  const configuration = await (onlyFile === undefined
    ? load(confdir, request.loadOptions)
    : loadWithFile(confdir, onlyFile, request.loadOptions));
  const resources = [...configuration.resources, ...(configuration.rejected ?? [])].filter(({ position }) =>
    isSelected(position.file),
  );
  const {
    templates,
    problems: templateProblems,
    failed,
    syntaxes,
  } = await validateTemplates({ deps, confdir, resources, all: onlyFile === undefined });
  const confdirProblems =
    onlyFile === undefined
      ? requireDefinitions(confdir, configuration)
      : problemsOfFile(onlyFile, configuration);
  let problems = [...confdirProblems, ...templateProblems];
  problems.push(...resources.flatMap(checkUnitReload));
  if (request.checksDests)
    for (const resource of resources) problems.push(...(await checkDestDirectory(resource, deps.files)));
  if (checkBackend !== undefined) problems.push(...(await checkBackend(resources)));
  const invalid = resources.filter((resource) => failed.has(resource));
  const valid = resources.filter((resource) => !failed.has(resource));
  const files = invalid.map((resource) => unrenderedFile(resource, 'failed', templateProblems));
  if (outputChecks.length === 0) {
    files.push(...valid.map((resource) => unrenderedFile(resource, 'ok', templateProblems)));
  } else {
    const others = configuration.resources.filter(({ position }) => !isSelected(position.file));
    const isComplete = problems.every(({ severity }) => severity !== 'error');
    // What has an error may read any key.
    const otherReaders = isComplete ? [...others, ...configuration.hooks] : [{ subtrees: [''] }];
    const outputs: CheckedOutput[] = [];
    const drafts = (configuration.drafts ?? []).filter(({ file }) => isSelected(file));
    const unrendered = [...invalid, ...drafts.flatMap(({ dest }) => (dest === undefined ? [] : { dest }))];
    for (const check of outputChecks) outputs.push(await check(valid, { others, otherReaders, unrendered }));
    // A file that was rendered with several sets of keys is listed once, with its failure if it has one.
    const versions = groupsOf(
      outputs.flatMap((output) => output.files),
      ({ dest }) => dest,
    );
    files.push(...versions.map((all) => all.find(({ status }) => status === 'failed') ?? all[0]));
    // What a render has reported needs no warning as well.
    const places = new Set(outputs.flatMap(({ reportedAt }) => reportedAt.map(placeOf)));
    problems = problems.filter((problem) => problem.severity === 'error' || !places.has(placeOf(problem)));
    // Several files may share a template, and several sets of keys a problem.
    const all = [...problems, ...outputs.flatMap((output) => output.problems)];
    problems = groupsOf(all, formatProblem).map(([first]) => first);
  }
  return {
    templates,
    files,
    problems,
    syntaxes: valid.map((resource) => {
      const { name = null, reason = "it depends on the service's configuration or a stored template" } =
        syntaxes.get(resource) ?? {};
      return { dest: resource.dest, syntax: name, reason };
    }),
  };
}

/** A render knows only the base name of a Go template. */
function placeOf({ file, line, column }: ErrorPosition): string {
  return `${/\.hbs$/i.test(file) ? file : basename(file)}:${line}:${column}`;
}

function resolveResourceFile(confdir: string, name: string): string {
  const paths = [...new Set([resolve(confdir, 'conf.d', name), resolve(name)])];
  const path = paths.find((one) => existsSync(one));
  if (path !== undefined) return path;
  throw new ConfetdError('config', `resource file not found: ${paths.join(' or ')}`);
}

/** The problems of one file, with an error if it defines nothing. */
function problemsOfFile(
  path: string,
  { resources, hooks, problems }: Configuration,
): readonly ConfigProblem[] {
  const own = problems.filter(({ file }) => file === path);
  const isDefined = [...resources, ...hooks].some(({ position }) => position.file === path);
  if (isDefined || own.some(({ severity }) => severity === 'error')) return own;
  return [
    fileProblem(
      path,
      'there is no resource or hook to check: --resource takes a file with a [template] or a [[hook]]',
    ),
  ];
}

/** Returns an error if the directory of the destination is missing and won't be created. */
async function checkDestDirectory(
  { position, dest, createDestDirs, forEach }: Resource,
  files: Pick<RenderFiles, 'version'>,
): Promise<readonly ConfigProblem[]> {
  const directory = dirname(dest);
  const dependsOnItem = forEach !== undefined && directory.includes('{{');
  if (createDestDirs || dependsOnItem) return [];
  try {
    if ((await files.version(directory)) !== 'missing') return [];
  } catch (error) {
    return [
      { severity: 'error', ...position, message: `dest ${dest} can't be reached: ${messageOf(error)}` },
    ];
  }
  const message = `the directory ${directory} of dest ${dest} doesn't exist: make it, or write create_dest_dirs = true`;
  return [{ severity: 'error', ...position, message }];
}

const UNIT_RELOAD =
  /^(?:\S*\/)?systemctl +(?:reload|(?:try-)?reload-or-restart) +(\w[\w@.:-]*?)(?:\.service)?$/;

/** Suggests `service` in place of a `reload_cmd` that only reloads a systemd unit. */
function checkUnitReload({ reloadCmd, service, position }: Resource): readonly ConfigProblem[] {
  if (reloadCmd === undefined || service !== undefined) return [];
  const [, unit] = UNIT_RELOAD.exec(commandText(reloadCmd).trim()) ?? [];
  if (unit === undefined) return [];
  const name = new Recipes().names.includes(unit) ? unit : `${unit}.service`;
  const message = `systemctl can succeed without reloading a unit that is starting, which then keeps the old file: replace reload_cmd with service = "${name}"`;
  return [{ severity: 'warning', ...position, message }];
}

/** The entry for a resource whose template was checked but not rendered. */
function unrenderedFile(
  resource: Resource,
  status: 'ok' | 'failed',
  templateProblems: readonly ConfigProblem[],
): FileDocument {
  const problems = templateProblems.filter(({ file }) => file === resource.srcPath);
  return { ...documentHeader(resource), status, errors: documentProblems(problems, 'error') };
}

/**
 * Returns a warning for each resource that has no keys in the backend, and an error if they are denied. With a
 * `previewer` that has the daemon's state, also returns the blocks and the warnings of files that would lose keys.
 * @throws `source` if the keys can't be loaded.
 */
export async function checkBackendKeys(
  source: Pick<Source, 'load'>,
  resources: readonly Resource[],
  previewer: Previewer | undefined,
  signal: AbortSignal,
): Promise<readonly ConfigProblem[]> {
  const problems: ConfigProblem[] = [];
  for (const { position, prefix, subtrees } of resources) {
    const keys = await source.load(subtrees, signal);
    const denial = denialOf(keys, subtrees);
    const message = `no keys found under ${dataSubtrees(subtrees).join(', ') || prefix || '/'}`;
    if (denial !== undefined) problems.push({ severity: 'error', ...position, message: denial });
    else if (keys.pairs.every(({ key }) => key.startsWith(TEMPLATES_DIRECTORY)))
      problems.push({ severity: 'warning', ...position, message });
  }
  if (previewer === undefined || resources.length === 0) return problems;
  const losses = await previewer.findLosses(
    await source.load(combinedSubtrees(resources), signal),
    resources,
  );
  for (const { resource, blocked, warnings } of losses.files) {
    const { dest, position } = resource;
    for (const { code, message } of warnings)
      if (code === 'KeyMisspelled')
        problems.push({ severity: 'warning', ...position, message: `${dest}: ${message}` });
    if (blocked !== undefined)
      problems.push({
        severity: 'error',
        ...position,
        message: `${dest}: blocked: ${describeReason(blocked, dest)}`,
      });
  }
  return [...problems, ...losses.errors.map(itemProblem)];
}

/** An error or a warning about the items of a `for_each`. */
function itemProblem({ position, message }: Expanded['errors'][number]): ConfigProblem {
  return problemAt(position ?? fileProblem('', ''), message);
}

export interface RenderInput {
  /** The files that have the keys, which are then judged as a change; undefined for the keys of the backend. */
  readonly path: string | undefined;
  readonly keys: Snapshot;
  readonly runsCheckCommands: boolean;
  /** With --skip-missing-programs, a check whose program isn't installed causes a warning instead of an error. */
  readonly skipsMissingPrograms?: boolean;
  /** Resources that aren't validated, but whose files the checks may need. */
  readonly others?: readonly Resource[];
  /** The files whose errors were found before any render. */
  readonly unrendered?: readonly UnrenderedFile[];
  /** All else that may read the keys, such as hooks. */
  readonly otherReaders?: readonly Pick<Resource, 'subtrees'>[];
}

/** Renders the resources with the given keys, ignoring the files on disk, and checks the output. */
export async function checkOutput(
  previewer: Previewer,
  resources: readonly Resource[],
  input: RenderInput,
): Promise<CheckedOutput> {
  const { path, keys } = input;
  // The keys of the backend are no change, so as in a daemon, a value that is skipped is only a warning.
  const skipped = path === undefined ? 'warning' : severityOf('skipped');
  const preview = await previewer.at(keys, resources);
  const rendered = await preview.render(() => true, { disk: false, ignoreGroups: true });
  const files: FileDocument[] = [];
  // The only warnings of a `for_each` are about keys that it skips.
  const problems = [
    ...preview.errors.map(itemProblem),
    ...preview.warnings.map((warning) => ({ ...itemProblem(warning), severity: skipped })),
  ];
  const { checks, postponed, notes } = withoutFollowUpErrors(
    input.runsCheckCommands ? await runChecks(previewer, rendered, input) : new Map(),
    rendered.map(({ resource }) => resource),
    [...(input.unrendered ?? []), ...rendered.filter(problemOf).map(({ resource }) => resource)],
  );
  const reported = new Set<CheckResult>();
  for (const file of rendered) {
    const check = checks.get(file.resource.dest);
    const fileProblems = renderedFileProblems(file, skipped).map((problem) =>
      namingItem(problem, file.resource),
    );
    const checkProblems = postponed.has(file.resource.dest) ? [] : problemsAtCause(file.resource, check);
    const errors = documentProblems([...fileProblems, ...checkProblems], 'error');
    problems.push(...fileProblems);
    // One verify command may fail for thousands of files.
    if (check?.result !== 'failed' || !reported.has(check)) problems.push(...checkProblems);
    if (check !== undefined) reported.add(check);
    files.push({
      ...fileDocument(file, undefined, true),
      ...(errors.length > 0 && { status: 'failed', errors }),
      ...(check !== undefined && { check: checkDocument(check) }),
    });
  }
  problems.push(...notes);
  const namesWithItems = new Set(rendered.map(({ resource }) => resource.item?.of));
  for (const { forEach, name, position } of resources) {
    if (forEach === undefined || namesWithItems.has(name)) continue;
    const message = `${path ?? 'the backend'} has no item for for_each = ${JSON.stringify(forEach.glob)}: nothing was rendered`;
    problems.push({ severity: 'warning', ...position, message });
  }
  const names = keys.pairs.map(({ key }) => cleanKey(key));
  const ofOthers = combinedSubtrees(input.otherReaders ?? []);
  const unread = unreadNames(names, rendered).filter((name) => !inSubtrees(ofOthers, name));
  if (path !== undefined && unread.length > 0 && problems.every(({ severity }) => severity !== 'error')) {
    const named = truncatedList(
      unread.map((name) => goQuote(name)),
      MAX_UNREAD_NAMES,
    );
    problems.push(fileProblem(path, `no file or hook reads ${named}`, severityOf('unread')));
  }
  const reportedAt = rendered.flatMap(
    ({ failure, mistakePositions = [] }) =>
      (failure?.code === 'TemplateFailed' && failure.position) || mistakePositions,
  );
  return { files, problems, reportedAt };
}

/** The mock keys are the change that is validated. With `--strict`, the warnings fail it too. */
function severityOf(finding: Finding): ConfigProblem['severity'] {
  return fails(finding, 'check') ? 'error' : 'warning';
}

function renderedFileProblems(
  { resource, blocked, failure, refusals = [], warnings }: PreviewFile,
  skipped: ConfigProblem['severity'],
): readonly ItemProblem[] {
  const { dest, position } = resource;
  // The caller names the item, for all kinds of problems.
  const locate = (reason: Reason): ConfigProblem =>
    locateReason(
      reason,
      reason.code === 'TemplateFailed' ? reason.detail : describeReason(reason, dest),
      resource,
    );
  const problems: ItemProblem[] = refusals.map((reason) => ({
    ...locate(reason),
    tag: JSON.stringify([resource.srcPath, 'position' in reason && reason.position]),
  }));
  if (failure !== undefined && refusals.length === 0) problems.push(locate(failure));
  else if (failure === undefined && blocked !== undefined)
    problems.push({ severity: severityOf('failed'), ...position, message: describeReason(blocked, dest) });
  for (const { code, message, isExpected } of warnings) {
    const severity = code === 'KeysSkipped' ? skipped : severityOf('warning');
    problems.push({
      severity,
      ...position,
      message: `${dest}: ${message}`,
      ...(isExpected && { isExpected }),
    });
  }
  return problems;
}

async function runChecks(
  previewer: Previewer,
  rendered: readonly PreviewFile[],
  { keys, others = [], skipsMissingPrograms = false }: RenderInput,
): Promise<ReadonlyMap<string, CheckResult>> {
  const context = await (await previewer.at(keys, others)).render(() => true, {
    disk: false,
    ignoreGroups: true,
  });
  const all = [...rendered, ...context];
  const dests = new Set(rendered.map(({ resource }) => resource.dest));
  const files = all.filter((file) => problemOf(file) === undefined);
  return await previewer.check({
    files,
    // All of the files are the change, so only the warnings that the service has without them are old.
    previous: files.map((file) => (dests.has(file.resource.dest) ? { ...file, content: undefined } : file)),
    isChecked: ({ resource }) => dests.has(resource.dest),
    secret: all.filter(({ isSensitive }) => isSensitive).map(({ resource }) => resource),
    redact: discard,
    skipsMissingPrograms,
    revision: keys.revision,
  });
}

/** Reports a failed command with the file that has caused it. If that is unknown, all possible causes are named. */
function problemsAtCause(checked: Resource, check: CheckResult | undefined): readonly ItemProblem[] {
  const causes = (check?.result === 'failed' && check.causes) || [checked];
  const [first = checked] = causes;
  if (causes.length === 1) return problemsOfCheck(first, check).map((problem) => namingItem(problem, first));
  const named = causes.slice(0, MAX_NAMED_ITEMS).map(({ dest }) => dest);
  const more = causes.length > named.length ? ', …' : '';
  const dest = `one of ${causes.length} files (${named.join(', ')}${more})`;
  return problemsOfCheck({ dest, position: first.position }, check);
}

function problemsOfCheck(
  { dest, position }: Pick<Resource, 'dest' | 'position'>,
  check: CheckResult | undefined,
): readonly ConfigProblem[] {
  if (check === undefined) return [];
  if (check.result === 'passed')
    return (check.warnings?.split('\n') ?? []).map((line) => ({
      severity: severityOf('warned'),
      ...position,
      message: `${dest}: ${line}`,
    }));
  if (check.result === 'unchecked') {
    const remedy =
      check.why === 'noSandbox'
        ? '\nIn a container that is discarded afterwards, --disposable-host checks it at its destination'
        : '';
    const message = `${dest} is unchecked: ${describeCheck(check)}${remedy}`;
    return [{ severity: severityOf('unchecked'), ...position, message }];
  }
  const advice = check.missingProgram ? '\nInstall the program, or add --skip-missing-programs' : '';
  return [{ severity: 'error', ...position, message: `${dest}: ${describeCheck(check)}${advice}` }];
}

function checkDocument(check: CheckResult): NonNullable<FileDocument['check']> {
  if (check.result === 'passed') return { ok: true, outcome: 'passed' };
  return { ok: check.result === 'failed' ? false : null, outcome: describeCheck(check) };
}

/** Prints the problems and a summary. Returns false if there is an error or, with `strict`, a warning. */
export function printValidationResult(
  { templates, syntaxes, files, problems }: ValidationResult,
  { json, strict }: { readonly json: boolean; readonly strict: boolean },
): boolean {
  const ok = !problems.some(
    ({ severity, isExpected }) =>
      !isExpected && fails(severity === 'error' ? 'failed' : 'warning', 'check', { strict }),
  );
  const errors = documentProblems(problems, 'error');
  const warnings = documentProblems(problems, 'warning');
  if (json) {
    printDocument({ ok, files, templates, syntaxes, errors, warnings });
    return ok;
  }
  const lines = abridgeItems(problems).map((problem) =>
    formatProblem({
      ...problem,
      message: `${problem.isExpected ? 'note' : problem.severity}: ${problem.message}`,
    }),
  );
  const notes = problems.filter(({ isExpected }) => isExpected).length;
  // Errors and warnings would get lost among these lines.
  for (const { dest, syntax, reason } of problems.length === notes ? syntaxes : [])
    lines.push(printableLine(`${dest}: syntax ${syntax ?? 'not known yet'}, because ${reason}`));
  const counts =
    problems.length === notes
      ? 'no problems'
      : `${plural(errors.length, 'error')}, ${plural(warnings.length - notes, 'warning')}`;
  lines.push(`${plural(files.length, 'file')} from ${plural(templates.length, 'template')}: ${counts}`);
  writeStdout(`${lines.join('\n')}\n`);
  return ok;
}

/** All items of a `for_each` share one template, so the position of a problem doesn't identify its item. */
interface ItemProblem extends ConfigProblem {
  /** `fingerprint` is equal for problems that differ only in their item. */
  readonly item?: { readonly key: string; readonly fingerprint: string };
  /** Identifies the tag of a refused value. Its cure is in the template, so the problem of one item stands for all. */
  readonly tag?: string;
}

/** Adds the key and the destination of an item to its problem. The problem of any other file stays as it is. */
function namingItem(problem: ItemProblem, resource: Resource): ItemProblem {
  const key = itemKeyOf(resource);
  if (key === undefined) return problem;
  const { dest } = resource;
  const { message } = problem;
  const general = withoutVolatile(message).replaceAll(dest, '').replaceAll(key, '');
  return {
    ...problem,
    message: `item ${goQuote(key)}, ${message.startsWith(dest) ? message : `${dest}: ${message}`}`,
    item: { key, fingerprint: problem.tag ?? JSON.stringify({ ...problem, message: general }) },
  };
}

/** Keeps the first few of equal problems, and replaces the others with one that counts them. */
export function abridgeItems(problems: readonly ItemProblem[]): readonly ConfigProblem[] {
  const groups = groupsOf(problems, (problem) => problem.item?.fingerprint ?? problem);
  return groups.flatMap((group) => {
    const lines = group[0].tag === undefined ? MAX_ITEM_LINES : 1;
    const next = group[lines];
    if (next === undefined) return group;
    const keys = group.slice(lines).map(({ item }) => goQuote(item?.key ?? ''));
    const message = `the same for ${plural(keys.length, 'more item')}: ${truncatedList(keys, MAX_NAMED_ITEMS)} (--output json lists all)`;
    return [...group.slice(0, lines), { ...next, message }];
  });
}

/** Those of the names that no file reads. A file that can't be rendered may read all of its `keys`. */
function unreadNames(names: readonly string[], files: readonly PreviewFile[]): string[] {
  const unread = new Set(names);
  for (const { resource, uses, failure } of files) {
    const lookups = failure === undefined ? uses : undefined;
    if (resource.item !== undefined) unread.delete(resource.prefix + resource.item.key);
    for (const name of unread)
      if (lookups?.reads(name) ?? inSubtrees(resource.subtrees, name)) unread.delete(name);
  }
  return [...unread];
}
