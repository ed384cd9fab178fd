import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { ConfetdError } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import { NodeClock, writeStdout } from '../../lib/node/index.js';
import type { Problem, Resource } from '../../render/confdir/index.js';
import { formatProblem, isFatal, load } from '../../render/confdir/index.js';
import type { PreviewFile, PreviewOptions, RevisionPreview } from '../../render/preview/index.js';
import {
  documentHeader,
  documentProblems,
  type FileDocument,
  fileDocument,
  locateError,
  validateTemplates,
} from '../../render/preview/index.js';
import { confdirOptions } from '../flags/config.js';
import type { DaemonFlags } from '../flags/flags.js';
import { type PreviewLine, VALIDATE_FLAGS } from '../flags/preview-flags.js';
import { renderPorts } from '../rendering/ports.js';
import { openForCommand } from '../wiring/open-source.js';
import { onetimeSourceSpec } from '../wiring/source-spec.js';
import { withSrvNodes } from '../wiring/srv.js';
import { renderMock } from './mock.js';
import {
  type Environment,
  endedBySignals,
  print,
  runPreviewCommand,
  sentenceLog,
} from './preview-command.js';

const USAGE = `confetd validate checks conf.d and all templates and reports problems, without writing anything.

Usage:
  confetd validate [flags]              parse all files; check functions, partials, includes and literal keys
  confetd validate --mock FILE [flags]  also render with the keys in FILE, and run the check commands on the output
  confetd validate --check-backend …    also read each resource's keys; without this flag, no store is used

Check commands run on copies in a temporary directory; destinations are not changed and services not reloaded.
Exit codes: 0; 1 if there are errors (with --strict, also for warnings).
`;

type Line = PreviewLine<typeof VALIDATE_FLAGS>;

interface Findings {
  readonly templates: readonly string[];
  readonly files: readonly FileDocument[];
  /** Problems of conf.d, of the templates and of the rendered files, in this order. */
  readonly problems: readonly Problem[];
}

/** Runs `confetd validate`. Returns the exit code. */
export function validateCommand(argv: readonly string[], env: Environment): Promise<number> {
  return runPreviewCommand(
    { name: 'validate', usage: USAGE, flags: VALIDATE_FLAGS, run: validate },
    argv,
    env,
  );
}

/** Prints the problems. Returns the exit code. Fails with `source` if requested keys can't be loaded. */
export async function validate(line: Line, env: Environment): Promise<number> {
  const findings = await find(line, env);
  const ok = !findings.problems.some((problem) => isFatal(problem, line.flags.strict));
  if (line.own.output === 'json') document(findings, ok);
  else sum(findings);
  return ok ? 0 : 1;
}

async function find(line: Line, env: Environment): Promise<Findings> {
  const { own, flags, words } = line;
  const [word] = words;
  if (word !== undefined)
    throw new ConfetdError(
      'usage',
      `unexpected argument ${JSON.stringify(word)}: use --resource to select a file of conf.d`,
    );
  const log = sentenceLog();
  for (const warning of line.warnings) log.warn({}, warning);
  const confdir = resolve(flags.confdir);
  const only = own.resource === '' ? undefined : resourceFile(confdir, own.resource);
  const isWanted = (file: string): boolean => only === undefined || file === only;
  const generation = await load(confdir, confdirOptions(flags));
  const resources = [...generation.resources, ...(generation.rejected ?? [])].filter(({ position }) =>
    isWanted(position.file),
  );
  const problems = generation.problems.filter(({ file }) => isWanted(file));
  const ports = { ...renderPorts(new NodeClock(), log), env };
  const all = only === undefined;
  const { templates, problems: faults, failed } = await validateTemplates({ ports, confdir, resources, all });
  problems.push(...faults);
  if (own['check-dest']) problems.push(...resources.flatMap(checkDest));
  if (own['check-backend']) problems.push(...(await checkBackend(resources, flags, env, log)));
  const broken = resources.filter((resource) => failed.has(resource));
  const sound = resources.filter((resource) => !failed.has(resource));
  const files = broken.map((resource) => unrendered(resource, 'failed', faults));
  if (own.mock === '') files.push(...sound.map((resource) => unrendered(resource, 'ok', faults)));
  else {
    const rendered = await checkMock(own, sound, { ports, confdir, strict: flags.strict });
    files.push(...rendered.files);
    problems.push(...rendered.problems);
  }
  return { templates, files, problems };
}

/** The path of a file of conf.d. Fails with `config` if it doesn't exist. */
function resourceFile(confdir: string, name: string): string {
  const path = isAbsolute(name) ? name : join(confdir, 'conf.d', name);
  if (existsSync(path)) return path;
  throw new ConfetdError('config', `resource file not found: ${path}`);
}

/** An error if the directory of the destination is missing and won't be created. */
function checkDest({ position, dest, createDestDirs, forEach }: Resource): readonly Problem[] {
  const directory = dirname(dest);
  const dependsOnItem = forEach !== undefined && directory.includes('{{');
  if (createDestDirs || dependsOnItem || existsSync(directory)) return [];
  const message = `the directory ${directory} of dest ${dest} doesn't exist: make it, or write create_dest_dirs = true`;
  return [{ severity: 'error', ...position, message }];
}

/** A warning for each resource that has no keys. Fails with `source` if the backend doesn't respond within --timeout. */
async function checkBackend(
  resources: readonly Resource[],
  flags: DaemonFlags,
  env: Environment,
  log: Log,
): Promise<readonly Problem[]> {
  const source = await openForCommand(onetimeSourceSpec(await withSrvNodes(flags, log), env), env);
  const abort = new AbortController();
  const timer = new NodeClock().schedule(flags.timeout, () => {
    abort.abort(new ConfetdError('source', `no response within --timeout (${flags.timeout} ms)`));
  });
  try {
    const problems: Problem[] = [];
    for (const { position, prefix, subtrees } of resources) {
      const { pairs } = await source.load(subtrees, abort.signal);
      const message = `no keys found under ${subtrees.join(', ') || prefix || '/'}`;
      if (pairs.length === 0) problems.push({ severity: 'warning', ...position, message });
    }
    return problems;
  } finally {
    timer.cancel();
    await source.close();
  }
}

/** Renders with the keys of a file and checks the output. Fails with `source` if the file can't be read. */
async function checkMock(
  { mock: path, 'sync-only': skipsCommands }: Line['own'],
  resources: readonly Resource[],
  options: Omit<PreviewOptions, 'signal'>,
): Promise<Pick<Findings, 'files' | 'problems'>> {
  const abort = new AbortController();
  const release = endedBySignals(abort);
  try {
    const { signal } = abort;
    const { moment, files: previews, empty } = await renderMock(path, resources, { ...options, signal });
    const files: FileDocument[] = [];
    const problems: Problem[] = moment.errors.map((message) => locateError(message, NOWHERE));
    for (const message of moment.warnings)
      problems.push({ ...locateError(message, NOWHERE), severity: 'warning' });
    for (const preview of previews) {
      const checked = skipsCommands ? undefined : await checkCopy(moment, preview);
      const { resource, held, error } = preview;
      const file = fileDocument(preview, undefined, true);
      const own: Problem[] = [];
      if (error !== '') own.push(locateError(error, resource));
      else if (held !== '') own.push({ severity: 'warning', ...resource.position, message: held });
      else if (checked?.ok === false) {
        const message = `${resource.dest}: ${checked.outcome}`;
        own.push({ severity: 'error', ...resource.position, message });
      }
      for (const warning of preview.warnings)
        own.push({ severity: 'warning', ...resource.position, message: `${resource.dest}: ${warning}` });
      problems.push(...own);
      const failed = own.some(({ severity }) => severity === 'error');
      files.push({
        ...file,
        ...(failed ? { status: 'failed', errors: documentProblems(own, 'error') } : {}),
        ...(checked === undefined ? {} : { check: checked }),
      });
    }
    for (const { forEach, position } of empty) {
      const message = `${path} has no item for for_each = ${JSON.stringify(forEach?.glob)}: nothing was rendered`;
      problems.push({ severity: 'warning', ...position, message });
    }
    return { files, problems };
  } finally {
    release();
  }
}

/** Runs the check command on a copy of the file, in a temporary directory that is removed afterwards. */
async function checkCopy(moment: RevisionPreview, file: PreviewFile): Promise<FileDocument['check']> {
  const { resource, content, held, error } = file;
  if (resource.checkCmd === undefined || content === undefined || held !== '' || error !== '')
    return undefined;
  // Each copy keeps its file name, so each gets its own directory: names may be equal.
  const directory = await mkdtemp(join(tmpdir(), 'confetd-validate-'));
  try {
    const fault = await moment.check(file, directory);
    return { ok: fault === '', outcome: fault || 'passed' };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

const NOWHERE = { position: { file: '', line: 0, column: 0 }, srcPath: '' };

/** The entry for a resource whose template was checked but not rendered. */
function unrendered(resource: Resource, status: 'ok' | 'failed', faults: readonly Problem[]): FileDocument {
  const own = faults.filter(({ file }) => file === resource.srcPath);
  return { ...documentHeader(resource), status, errors: documentProblems(own, 'error') };
}

function document({ templates, files, problems }: Findings, ok: boolean): void {
  print({
    ok,
    files,
    templates,
    errors: documentProblems(problems, 'error'),
    warnings: documentProblems(problems, 'warning'),
  });
}

/** Prints one line for each problem and a summary. */
function sum({ templates, files, problems }: Findings): void {
  const lines = problems.map(({ severity, ...problem }) =>
    formatProblem({ severity, ...problem, message: `${severity}: ${problem.message}` }),
  );
  const errors = problems.filter(({ severity }) => severity === 'error').length;
  const counts = [count(files.length, 'file'), count(templates.length, 'template')].join(' from ');
  const found =
    problems.length === 0
      ? 'no problems'
      : `${count(errors, 'error')}, ${count(problems.length - errors, 'warning')}`;
  writeStdout([...lines, `${counts}: ${found}`].map((text) => `${text}\n`).join(''));
}

function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`;
}
