// The work and the output of `confetd render`. Its flags are in main/commands/render.ts.

import { type Snapshot, type Source, subtreesToRequest } from '../../backends/index.ts';
import { fails } from '../../grading/index.ts';
import { writeStderr, writeStdout } from '../../lib/log/index.ts';
import { warningLabel } from '../../proto/index.ts';
import { type ConfigProblem, isFatal, isPrinted, type Resource } from '../confdir/index.ts';
import { stateOf } from '../model/index.ts';
import { compareRevisions, compareWithDisk, type Difference, explainProblem } from './compare.ts';
import { documentProblems, fileDocument } from './document.ts';
import type { PreviewFile } from './dry-run.ts';
import { formatContents, formatDifferences } from './format.ts';
import { changedKeys, requireHistory, withDeletionRevisions } from './key-changes.ts';
import { printDocument, withoutPosition } from './output.ts';
import type { Previewer } from './previewer.ts';

export interface RenderRequest {
  readonly source: Pick<Source, 'name' | 'load' | 'mayDeny' | 'history'>;
  readonly previewer: Previewer;
  readonly resources: readonly Resource[];
  /** Given all resources, with the items of `for_each`, returns a filter for the requested ones. */
  readonly select: (resources: readonly Resource[]) => (resource: Resource) => boolean;
  /** Lines of context in diffs. */
  readonly context: number;
  readonly signal: AbortSignal;
  /** Called once all keys have been loaded, before rendering starts. */
  readonly onKeysLoaded: () => void;
}

const messagesOf = (all: readonly { readonly message: string }[]) => all.map(({ message }) => message);

export interface RevisionRange {
  readonly from: number;
  readonly to: number;
}

export interface RenderCommandOutput {
  readonly revision: number;
  /** In the order of the resources, with the difference if one was requested. */
  readonly files: readonly { readonly file: PreviewFile; readonly difference: Difference | undefined }[];
  /** Errors of `for_each` items, which belong to no file. */
  readonly errors: readonly string[];
  /** Warnings about keys that a `for_each` skips. */
  readonly warnings: readonly string[];
}

/**
 * Renders the files at one revision (0: the latest), and compares them with the files on disk if `disk` is set.
 * @throws `source` if the keys can't be loaded.
 */
export async function renderAtRevision(
  { source, previewer, resources, select, context, signal, onKeysLoaded }: RenderRequest,
  { revision, disk }: { readonly revision: number; readonly disk: boolean },
): Promise<RenderCommandOutput & { readonly snapshot: Snapshot }> {
  const subtrees = subtreesToRequest(source, resources);
  const history = revision === 0 ? undefined : requireHistory(source, '--at-revision');
  const snapshot = await (history?.loadAt(subtrees, revision, signal) ?? source.load(subtrees, signal));
  onKeysLoaded();
  const preview = await previewer.at(snapshot, resources);
  const rendered = await preview.render(select(preview.resources), { disk });
  const files = rendered.map((file) => ({
    file,
    difference: disk ? compareWithDisk(file, { context }) : undefined,
  }));
  const [errors, warnings] = [messagesOf(preview.errors), messagesOf(preview.warnings)];
  return { revision: snapshot.revision, files, errors, warnings, snapshot };
}

/** Adds the blocks and the warnings that a daemon would have for files that lose keys. `previewer` has the daemon's state. */
export async function withLosses(
  result: RenderCommandOutput & { readonly snapshot: Snapshot },
  { previewer, resources, context }: RenderRequest,
): Promise<RenderCommandOutput> {
  const losses = await previewer.findLosses(result.snapshot, resources);
  const files = new Map(result.files.map((entry) => [entry.file.resource.dest, entry]));
  for (const file of losses.files) {
    const { dest, absent } = file.resource;
    if (absent || files.has(dest)) files.set(dest, { file, difference: compareWithDisk(file, { context }) });
  }
  return { ...result, files: [...files.values()], errors: messagesOf(losses.errors) };
}

/**
 * Renders the files at two revisions and compares them.
 * @throws `source` if the keys can't be loaded.
 */
export async function renderBetweenRevisions(
  { source, previewer, resources, select, context, signal, onKeysLoaded }: RenderRequest,
  { from, to }: RevisionRange,
): Promise<RenderCommandOutput> {
  const history = requireHistory(source, '--between');
  const subtrees = subtreesToRequest(source, resources);
  const [oldKeys, newKeys] = await Promise.all([
    history.loadAt(subtrees, from, signal),
    history.loadAt(subtrees, to, signal),
  ]);
  const changes = await withDeletionRevisions(changedKeys(oldKeys, newKeys), history, { from, to, signal });
  onKeysLoaded();
  const { before, after, pruned } = await previewer.ofChange(oldKeys, newKeys, resources);
  const isSelected = select([...after.resources, ...before.resources]);
  const byDest = async ({ render }: typeof before) =>
    new Map((await render(isSelected, { disk: false })).map((file) => [file.resource.dest, file]));
  const [oldFiles, newFiles] = [await byDest(before), await byDest(after)];
  const removedFiles = [...oldFiles].filter(([dest]) => pruned.has(dest));
  const files = [...newFiles, ...removedFiles].map(([dest, file]) => ({
    file,
    difference: compareRevisions(oldFiles.get(dest), newFiles.get(dest), changes, { context, from, to }),
  }));
  return {
    revision: to,
    files,
    errors: [...new Set(messagesOf([...before.errors, ...after.errors]))],
    warnings: messagesOf(after.warnings),
  };
}

export interface RenderOutputOptions {
  readonly json: boolean;
  /** Whether to print differences instead of contents. */
  readonly diff: boolean;
  /** The revisions that were compared, if any. */
  readonly between: RevisionRange | undefined;
  /** The file from which the keys came; '' if they came from a backend. */
  readonly mockPath: string;
  /** Whether the user selected some files. Only their problems count then, not those of the rest of conf.d. */
  readonly hasSelection: boolean;
  /** Whether the resources come from --template. Only those without an OUT are printed, without headings. */
  readonly isFromArguments: boolean;
  /** Whether the contents of sensitive files are printed as text. */
  readonly showsSensitive: boolean;
  /** Whether warnings count as errors. */
  readonly strict: boolean;
  readonly color: boolean;
  readonly isTerminal: boolean;
}

/** Prints the result. `problems` are those of conf.d. Returns false if something failed or is blocked. */
export function printRenderResult(
  result: RenderCommandOutput,
  problems: readonly ConfigProblem[],
  options: RenderOutputOptions,
): boolean {
  const { files, errors, revision } = result;
  const { between, strict } = options;
  const warnings = [
    ...result.warnings.map((text) => ({ label: 'warning', text })),
    ...files.flatMap(({ file }) =>
      file.warnings.map((one) => ({
        label: warningLabel(one),
        text: `${file.resource.dest}: ${one.message}`,
      })),
    ),
  ];
  const failures = files.flatMap(({ file, difference }) => describeFailure(file, difference) ?? []);
  const isConfdirBroken = !options.hasSelection && problems.some((problem) => isFatal(problem, strict));
  const ok =
    failures.length === 0 &&
    errors.length === 0 &&
    !isConfdirBroken &&
    !(warnings.some(({ label }) => label !== 'note') && fails('warning', 'once', { strict }));
  if (options.json) {
    printDocument({
      ok,
      ...(between === undefined ? { revision } : { between }),
      files: files.map(({ file, difference }) => fileDocument(file, difference, !options.diff)),
      errors: [...documentProblems(problems, 'error'), ...errors.map(withoutPosition)],
      warnings: [
        ...documentProblems(problems, 'warning'),
        ...warnings.map(({ text }) => withoutPosition(text)),
      ],
    });
    return ok;
  }
  for (const error of errors) writeStderr(`confetd: ${error}\n`);
  for (const { label, text } of warnings) writeStderr(`confetd: ${label}: ${text}\n`);
  for (const failure of failures) writeStderr(`confetd: ${failure}\n`);
  if (options.diff) printDifferences(result, ok, options);
  else if (!options.isFromArguments) printContents(result, options);
  else if (ok) for (const { file } of files) if (isPrinted(file.resource)) writeStdout(file.content ?? '');
  return ok;
}

/** The destinations that would be written or removed; empty unless differences were requested. */
export function changedDests({ files }: RenderCommandOutput): readonly string[] {
  return files
    .flatMap(({ difference }) => difference ?? [])
    .filter(({ status }) => status === 'would change' || status === 'would be removed')
    .map(({ dest }) => dest);
}

function printDifferences(
  { files, revision }: RenderCommandOutput,
  ok: boolean,
  { between, mockPath, color, isTerminal }: RenderOutputOptions,
): void {
  const differences = files.flatMap(({ difference }) => difference ?? []);
  writeStdout(Buffer.from(formatDifferences(differences, { color, isTerminal })));
  if (!ok || files.length === 0 || differences.some(({ status }) => status !== 'up to date')) return;
  const filesAre = files.length === 1 ? '1 file is' : `${files.length} files are`;
  const keys = mockPath || (revision === 0 ? '' : `revision ${revision}`);
  writeStderr(
    between === undefined
      ? `confetd: nothing would change: ${filesAre} up to date${keys && ` with ${keys}`}\n`
      : `confetd: no file changed: ${filesAre} the same at both revisions\n`,
  );
}

function printContents({ files }: RenderCommandOutput, { showsSensitive, color }: RenderOutputOptions): void {
  const shown = files.map(({ file }) => {
    if (showsSensitive || !file.isSensitive || file.content === undefined) return file;
    writeStderr(`confetd: ${file.resource.dest} is sensitive: name it, or add --reveal\n`);
    return { ...file, content: undefined };
  });
  writeStdout(formatContents(shown, color));
}

/** Explains why a file failed to render or is blocked; undefined if neither is the case. */
function describeFailure(file: PreviewFile, difference: Difference | undefined): string | undefined {
  const problem = explainProblem(file, difference);
  if (problem === undefined) return undefined;
  // A template that is only printed has no destination, and its errors name it.
  if (isPrinted(file.resource) && problem.reason.code === 'TemplateFailed') return problem.message;
  return `${file.resource.dest}: ${stateOf(problem.reason) === 'Failed' ? 'failed' : 'blocked'}: ${problem.message}`;
}
