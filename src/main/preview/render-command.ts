import { resolve } from 'node:path';
import { ConfetdError } from '../../lib/index.js';
import { NodeClock, writeStderr, writeStdout } from '../../lib/node/index.js';
import type { Source } from '../../render/backends/index.js';
import { combinedSubtrees } from '../../render/backends/index.js';
import type { Generation, Resource } from '../../render/confdir/index.js';
import { formatProblem, isFatal, load } from '../../render/confdir/index.js';
import { usesColor } from '../../render/index.js';
import {
  byDest,
  changedKeys,
  compareRevisions,
  compareWithDisk,
  type Difference,
  documentProblems,
  type FileDocument,
  fileDocument,
  formatContents,
  formatDifference,
  Previewer,
  type PreviewFile,
  requireHistory,
  selectResources,
  withDeletionRevisions,
} from '../../render/preview/index.js';
import { confdirOptions } from '../flags/config.js';
import { type PreviewLine, RENDER_FLAGS, revisionsOf } from '../flags/preview-flags.js';
import { OnetimeProgress } from '../onetime/progress.js';
import { renderPorts } from '../rendering/ports.js';
import { openForCommand } from '../wiring/open-source.js';
import { onetimeSourceSpec } from '../wiring/source-spec.js';
import { withSrvNodes } from '../wiring/srv.js';
import { mockSpec } from './mock.js';
import {
  type Environment,
  endedBySignals,
  print,
  runPreviewCommand,
  sentenceLog,
} from './preview-command.js';

const USAGE = `confetd render previews the files that conf.d describes, without writing them.

Usage:
  confetd render [flags] [DEST…]                  print the rendered files
  confetd render --diff [DEST…]                   print a diff against the files on disk
  confetd render --at-revision N [--diff] [DEST…] render the keys of revision N
  confetd render --between N M [DEST…]            print how each file changed between revisions N and M
  confetd render --mock FILE [--diff] [DEST…]     render the keys in FILE; no store is used

DEST is a destination path or a file of conf.d; default: all. Only the etcdv3 and embedded backends have revisions.
Exit codes: 0; 2 with --exit-code if a file would change; 1 if a file failed or is held.
`;

type Line = PreviewLine<typeof RENDER_FLAGS>;

/** The result of a preview. */
interface Outcome {
  readonly revision: number;
  /** In the order of the resources, with the difference if one was requested. */
  readonly files: readonly { readonly file: PreviewFile; readonly difference: Difference | undefined }[];
  /** Errors of for_each items, which belong to no file. */
  readonly errors: readonly string[];
  /** About keys that a for_each skips. */
  readonly warnings: readonly string[];
}

interface RenderSummary {
  readonly exitCode: number;
  /** The destinations that would be written or removed; empty unless differences were requested. */
  readonly changed: readonly string[];
}

/** Runs `confetd render`. Returns the exit code. */
export function renderCommand(argv: readonly string[], env: Environment): Promise<number> {
  const run = async (line: Line) => (await render(line, env)).exitCode;
  const command = { name: 'render', usage: USAGE, flags: RENDER_FLAGS, check: refuseContradictions, run };
  return runPreviewCommand(command, argv, env);
}

function refuseContradictions({ own }: Line): void {
  const revisions = revisionsOf(own.between);
  const atRevision = own['at-revision'] !== 0;
  const refuse = (a: string, b: string): never => {
    throw new ConfetdError('usage', `${a} and ${b} can't be used together: remove one of them`);
  };
  if (revisions !== undefined && atRevision) refuse('--between', '--at-revision');
  if (own.mock !== '' && atRevision) refuse('--mock', '--at-revision');
  if (own.mock !== '' && revisions !== undefined) refuse('--mock', '--between');
}

/** Prints the files or their differences. Fails with `source` if the keys can't be loaded. */
export async function render(line: Line, env: Environment): Promise<RenderSummary> {
  const { own, warnings } = line;
  const clock = new NodeClock();
  const progress = new OnetimeProgress(clock, own.output);
  const log = progress.log(sentenceLog());
  for (const warning of warnings) log.warn({}, warning);
  const flags = own.mock === '' ? await withSrvNodes(line.flags, log) : line.flags;
  const generation = await load(flags.confdir, confdirOptions(flags));
  const asJson = own.output === 'json';
  if (!asJson)
    for (const problem of generation.problems) log.warn({}, `${problem.severity}: ${formatProblem(problem)}`);
  const { resources } = generation;
  const words = [...line.words, ...(own.resource === '' ? [] : [own.resource])];
  const places = { confdir: flags.confdir, cwd: process.cwd() };
  if (resources.length === 0) {
    selectResources(words, resources, places);
    return tell(line, generation, { revision: 0, files: [], errors: [], warnings: [] });
  }
  const spec = own.mock === '' ? onetimeSourceSpec(flags, env) : mockSpec(own.mock);
  const source = await openForCommand(spec, env);
  const abort = new AbortController();
  const release = endedBySignals(abort);
  const timer = clock.schedule(flags.timeout, () => {
    abort.abort(new ConfetdError('source', `no response within --timeout (${flags.timeout} ms)`));
  });
  const isPast = own.mock !== '' || own['at-revision'] !== 0 || own.between !== '';
  const look: Look = {
    source,
    previewer: new Previewer({
      ports: { ...renderPorts(clock, log), env },
      confdir: resolve(flags.confdir),
      // The remembered state belongs to the latest keys.
      stateDirectory: isPast || flags['state-dir'] === '' ? undefined : resolve(flags['state-dir']),
      strict: flags.strict,
      signal: abort.signal,
      onActivity: progress.take,
    }),
    resources,
    pick: (known) => selectResources(words, known, places),
    context: flags['diff-context'],
    signal: abort.signal,
    loaded: () => timer.cancel(),
  };
  try {
    progress.loading(spec);
    const revisions = revisionsOf(own.between);
    const outcome = await (revisions === undefined ? lookAtOne(look, own) : lookAtTwo(look, revisions));
    progress.done();
    return tell(line, generation, outcome);
  } finally {
    progress.done();
    timer.cancel();
    release();
    await source.close();
  }
}

/** The parameters of a preview. */
interface Look {
  readonly source: Source;
  readonly previewer: Previewer;
  readonly resources: readonly Resource[];
  /** Selects the requested resources from those that the keys produce. */
  readonly pick: (known: readonly Resource[]) => (resource: Resource) => boolean;
  /** Lines of context in diffs. */
  readonly context: number;
  readonly signal: AbortSignal;
  /** Called when the source has responded, which ends --timeout. */
  readonly loaded: () => void;
}

/**
 * Renders the files at one revision, by default the latest, with their differences from the files on disk if requested.
 */
async function lookAtOne(
  { source, previewer, resources, pick, context, signal, loaded }: Look,
  { 'at-revision': revision, diff, 'exit-code': exitCode }: Line['own'],
): Promise<Outcome> {
  const disk = diff || exitCode;
  const subtrees = combinedSubtrees(resources);
  const history = revision === 0 ? undefined : requireHistory(source, '--at-revision');
  const snapshot = await (history?.loadAt(subtrees, revision, signal) ?? source.load(subtrees, signal));
  loaded();
  const moment = await previewer.at(snapshot, resources);
  const rendered = await moment.render(pick(moment.resources), { disk });
  const files = rendered.map((file) => ({
    file,
    difference: disk ? compareWithDisk(file, { context }) : undefined,
  }));
  return { revision: moment.revision, files, errors: moment.errors, warnings: moment.warnings };
}

/** Renders the files at two revisions and compares them. */
async function lookAtTwo(
  { source, previewer, resources, pick, context, signal, loaded }: Look,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<Outcome> {
  const history = requireHistory(source, '--between');
  const subtrees = combinedSubtrees(resources);
  const [earlier, later] = await Promise.all([
    history.loadAt(subtrees, from, signal),
    history.loadAt(subtrees, to, signal),
  ]);
  const changes = await withDeletionRevisions(changedKeys(earlier, later), history, { from, to, signal });
  loaded();
  const before = await previewer.at(earlier, resources);
  const after = await previewer.at(later, resources);
  const wanted = pick([...after.resources, ...before.resources]);
  const were = byDest(await before.render(wanted, { disk: false }));
  const are = byDest(await after.render(wanted, { disk: false }));
  const files = [...are, ...[...were].filter(([gone]) => !are.has(gone))].map(([dest, file]) => ({
    file,
    difference: compareRevisions(were.get(dest), are.get(dest), changes, { context, from, to }),
  }));
  return {
    revision: to,
    files,
    errors: [...new Set([...before.errors, ...after.errors])],
    warnings: after.warnings,
  };
}

/** Prints the result. */
function tell({ own, flags, words }: Line, { problems }: Generation, outcome: Outcome): RenderSummary {
  const { files, errors, revision } = outcome;
  const warnings = [
    ...outcome.warnings,
    ...files.flatMap(({ file }) => file.warnings.map((warning) => `${file.resource.dest}: ${warning}`)),
  ];
  const differences = files.flatMap(({ difference }) => difference ?? []);
  // If files are named, only their problems matter.
  const named = words.length > 0 || own.resource !== '';
  const broken = named ? [] : problems.filter((problem) => isFatal(problem, flags.strict));
  const troubles = files.map(({ file, difference }) => trouble(file, difference)).join('');
  const ok =
    troubles === '' && errors.length === 0 && broken.length === 0 && !(flags.strict && warnings.length > 0);
  if (own.output === 'json') {
    const withoutPlace = (message: string) => ({ file: '', line: 0, column: 0, message });
    const withText = !own.diff && own.between === '';
    print({
      ok,
      ...(own.between === '' ? { revision } : { between: revisionsOf(own.between) }),
      files: files.map(({ file, difference }): FileDocument => fileDocument(file, difference, withText)),
      errors: [...documentProblems(problems, 'error'), ...errors.map(withoutPlace)],
      warnings: [...documentProblems(problems, 'warning'), ...warnings.map(withoutPlace)],
    });
  } else {
    for (const error of errors) writeStderr(`confetd: ${error}\n`);
    for (const warning of warnings) writeStderr(`confetd: warning: ${warning}\n`);
    writeStderr(troubles);
    const isTerminal = process.stdout.isTTY === true;
    const color = usesColor(flags.color, isTerminal, process.env);
    if (own.diff || own.between !== '') {
      const texts = differences.map((difference) => formatDifference(difference, { color, isTerminal }));
      writeStdout(Buffer.from(texts.filter((text) => text !== '').join('\n')));
      if (ok && files.length > 0 && differences.every(({ status }) => status === 'in sync'))
        writeStderr(nothing(own, files.length, revision));
    } else {
      // Whoever names a file asks for its text.
      const texts = files.map(({ file }) => (words.length > 0 ? file : withoutSensitiveText(file)));
      writeStdout(formatContents(texts, color));
    }
  }
  const changed = differences
    .filter(({ status }) => status === 'would change' || status === 'would be removed')
    .map(({ dest }) => dest);
  if (!ok) return { exitCode: 1, changed };
  return { exitCode: own['exit-code'] && changed.length > 0 ? 2 : 0, changed };
}

function withoutSensitiveText(file: PreviewFile): PreviewFile {
  if (!file.isSensitive || file.content === undefined) return file;
  writeStderr(`confetd: ${file.resource.dest} is sensitive: name it, or add --reveal\n`);
  return { ...file, content: undefined };
}

function nothing({ between: given, mock }: Line['own'], count: number, revision: number): string {
  const many = count === 1 ? '1 file is' : `${count} files are`;
  if (given !== '') return `confetd: no file changed: ${many} the same at both revisions\n`;
  const what = mock === '' ? `revision ${revision}` : mock;
  return `confetd: nothing would change: ${many} what ${what} makes\n`;
}

/** Why a file isn't rendered or would stay unchanged; '' if there is no problem. */
function trouble({ resource, held, error }: PreviewFile, difference: Difference | undefined): string {
  const own = difference?.status === 'failed' || difference?.status === 'held';
  const reason = own ? difference.reason : error || held;
  if (reason === '') return '';
  const failed = own ? difference.status === 'failed' : error !== '';
  return `confetd: ${resource.dest}: ${failed ? 'failed' : 'held'}: ${reason}\n`;
}
