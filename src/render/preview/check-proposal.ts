import { combinedSubtrees, type Snapshot, type Subtree } from '../../backends/index.ts';
import { findingOfProposal } from '../../grading/index.ts';
import { groupsOf } from '../../lib/index.ts';
import { changedLines } from '../../lib/text/index.ts';
import {
  PreviewedFile_Effect as Effect,
  type FileCheck,
  PreviewedFile,
  type RenderPreviewResponse,
  FileCheck_Result as Result,
} from '../../proto/generated/render.ts';
import { BLIND_CHECK, type Resource } from '../confdir/index.ts';
import { discard, sharingGroups, unredacted } from '../desired/index.ts';
import type { RenderOptions } from '../model/index.ts';
import type { CheckResult } from '../reconcile/index.ts';
import { checkChange } from './check-change.ts';
import { describeCheck } from './checks.ts';
import { byDest, type ChangePreview, type Previewer, type PreviewFile, problemOf } from './previewer.ts';
import {
  compareFiles,
  concernedBy,
  countAffected,
  dependsOn,
  filesOf,
  findNearMisses,
  findUnreadable,
  MAX_DIFF_CHARACTERS,
  type MayRead,
  namesOutside,
  type ProposedKey,
  withKeys,
  withoutUnrelated,
  withoutUnremovedItems,
  withSkippedItems,
  writtenNames,
} from './proposal.ts';
import { findReplacedFiles, type ReadProvenance } from './replaced-files.ts';
import { findUnrelatedFailures } from './unrelated-failures.ts';

export type OutdatedFile = Pick<Resource, 'dest' | 'subtrees'> & { readonly sensitive: boolean };

export interface CheckProposalDeps {
  readonly previewer: Previewer;
  readonly load: (subtrees: readonly Subtree[]) => Promise<Snapshot>;
  readonly provenance: ReadProvenance;
  readonly mayRead: MayRead;
  /** Files whose definition in conf.d has an error. The daemon keeps rendering them from an earlier one, unknown here. */
  readonly outdated: readonly OutdatedFile[];
  readonly options: Partial<Pick<RenderOptions, 'syncOnly' | 'skipsUnavailable'>>;
}

/** The proposed keys, and the files that they may concern. */
interface Proposal {
  readonly keys: readonly ProposedKey[];
  /** The revision to which the keys are applied. */
  readonly revision: number;
  /** The resources that depend on the keys, and the others of their services, as conf.d declares them. */
  readonly related: readonly Resource[];
  /** The files of `related` before or after the change, with one for each item of a `for_each`. */
  readonly all: readonly Resource[];
  readonly change: ChangePreview;
}

/** What the caller may see of `Proposal.all`. */
interface Visibility {
  /** The files with keys that the caller may not read. They are never rendered, and only counted in the response. */
  readonly hidden: readonly Resource[];
  readonly isShown: (file: Resource) => boolean;
}

/** The renders of the shown files that the keys concern. */
interface Rendering {
  /** Selects those files. */
  readonly isTouched: (file: Resource) => boolean;
  /** By destination, the renders without and with the proposed keys. */
  readonly oldFiles: ReadonlyMap<string, PreviewFile>;
  readonly newFiles: ReadonlyMap<string, PreviewFile>;
  /** The destinations that fail for a reason other than the proposed keys. */
  readonly unrelated: ReadonlySet<string>;
  /** The files for the response, still without their checks. */
  readonly listed: readonly PreviewedFile[];
  /** The destinations among `listed` that need a check. */
  readonly checkedDests: ReadonlySet<string>;
  /** The written keys that none of the rendered files reads. */
  readonly unreadKeys: readonly string[];
}

/** Groups are ignored, so that each file is reported with its own problem only. */
const EACH_ALONE = { disk: true, ignoreGroups: true };

/**
 * Renders the files that depend on `keys` with the proposed values, and runs the checks of those that would change. A file
 * whose keys the caller may not read isn't rendered, and no output that could quote it is shown.
 */
export async function checkProposedKeys(
  deps: CheckProposalDeps,
  declared: readonly Resource[],
  keys: readonly ProposedKey[],
): Promise<RenderPreviewResponse> {
  const { mayRead, outdated, options } = deps;
  const affected = declared.filter((resource) => dependsOn(resource, keys));
  const unknown = await reportOutdated(
    outdated.filter((file) => dependsOn(file, keys)),
    mayRead,
  );
  const written = writtenNames(keys);
  if (affected.length === 0)
    return {
      ...listFiles(unknown.files),
      revision: 0,
      errors: [],
      host: '',
      mayReveal: false,
      hidden: unknown.hidden,
      unreadKeys: namesOutside(outdated, written),
      nearMisses: findNearMisses(written, declared, []),
    };

  const proposal = await loadProposal(deps, relatedResources(declared, affected), keys);
  const visibility = await findVisibility(proposal, mayRead);
  const rendering = await renderShown(deps, proposal, visibility);
  const checks = options.syncOnly ? undefined : await runChecks(deps, proposal, visibility, rendering);

  const listedDests = new Set(rendering.listed.map(({ dest }) => dest));
  return {
    ...listFiles([
      ...withFileChecks(rendering, proposal.all, checks),
      ...unknown.files.filter(({ dest }) => !listedDests.has(dest)),
    ]),
    revision: proposal.revision,
    errors: withSkippedItems(newErrors(proposal.change), affected, written),
    unreadKeys: namesOutside([...outdated, ...visibility.hidden], rendering.unreadKeys),
    nearMisses: findNearMisses(rendering.unreadKeys, declared, rendering.newFiles.values()),
    host: '',
    mayReveal: false,
    hidden: countAffected(visibility.hidden, keys, proposal.change) + unknown.hidden,
  };
}

/** Adds the other files of the same services, because the change may complete one that was rejected. */
function relatedResources(declared: readonly Resource[], affected: readonly Resource[]): readonly Resource[] {
  const groups = new Set(affected.flatMap(sharingGroups));
  return declared.filter((resource) => sharingGroups(resource).some((group) => groups.has(group)));
}

async function loadProposal(
  { previewer, load }: CheckProposalDeps,
  related: readonly Resource[],
  keys: readonly ProposedKey[],
): Promise<Proposal> {
  const snapshot = await load(combinedSubtrees(related));
  const change = await previewer.ofChange(snapshot, withKeys(snapshot, keys), related);
  return { keys, revision: snapshot.revision, related, all: filesOf(change), change };
}

async function findVisibility({ all }: Proposal, mayRead: CheckProposalDeps['mayRead']): Promise<Visibility> {
  const hidden = await findUnreadable(all, mayRead);
  const hiddenDests = new Set(hidden.map(({ dest }) => dest));
  return { hidden, isShown: ({ dest }) => !hiddenDests.has(dest) };
}

/** Renders the files before and after the change, and compares the results. */
async function renderShown(
  { previewer, provenance }: CheckProposalDeps,
  { keys, all, change }: Proposal,
  { isShown }: Visibility,
): Promise<Rendering> {
  const isConcerned = await concernedBy(keys, change, provenance);
  const isTouched = (one: Resource) => isShown(one) && isConcerned(one);
  const oldFiles = byDest(withoutUnremovedItems(await change.before.render(isTouched, EACH_ALONE), change));
  const newFiles = byDest(await change.after.render(isTouched, EACH_ALONE));
  const replaced = await findReplacedFiles(oldFiles, newFiles, keys, provenance);

  const written = writtenNames(keys);
  const compared = all.flatMap(
    ({ dest }) =>
      compareFiles(oldFiles.get(dest), newFiles.get(dest), replaced.get(dest), written, previewer.reveals) ??
      [],
  );
  const unrelated = await findUnrelatedFailures(compared, oldFiles, newFiles, keys, provenance);
  const { listed, unreadKeys } = withoutUnrelated(compared, unrelated, newFiles, written);
  // A file that already has its new render is checked too: somebody may have written it by hand, and other files of its
  // service may have waited for it.
  const checkedDests = new Set(
    listed.flatMap(({ dest, effect }) => (effect !== Effect.UNCHANGED || replaced.has(dest) ? dest : [])),
  );
  return { isTouched, oldFiles, newFiles, unrelated, listed, checkedDests, unreadKeys };
}

/** Returns the results by destination. */
async function runChecks(
  deps: CheckProposalDeps,
  proposal: Proposal,
  { hidden, isShown }: Visibility,
  { isTouched, oldFiles, newFiles, unrelated, checkedDests }: Rendering,
): Promise<ReadonlyMap<string, CheckResult>> {
  const { after, pruned } = proposal.change;
  const removed = [...oldFiles.values()]
    .filter(({ resource }) => pruned.has(resource.dest))
    .map((file) => ({ ...file, content: undefined }));
  const files = [...[...newFiles.values()].filter(isInstallable), ...removed];
  const isUntouched = (one: Resource) => isShown(one) && !isTouched(one);
  const secret = await findSecretFiles(deps, proposal, hidden);
  return checkChange(deps.previewer, {
    files,
    changed: files.filter(({ resource }) => checkedDests.has(resource.dest)),
    untouched: remainingFiles(proposal)
      .filter((one) => isShown(one) && (!newFiles.has(one.dest) || unrelated.has(one.dest)))
      .map((resource) => ({ resource, isSensitive: after.isSensitive(resource) })),
    renderUntouched: async () => (await after.render(isUntouched, EACH_ALONE)).filter(isInstallable),
    secret,
    redact: deps.previewer.reveals ? unredacted : discard,
    skipsMissingPrograms: deps.options.skipsUnavailable === true,
    revision: proposal.revision,
  });
}

/** Returns the files that the output of a check must not quote. */
async function findSecretFiles(
  { mayRead, outdated, provenance }: CheckProposalDeps,
  proposal: Proposal,
  hidden: readonly Resource[],
): Promise<readonly Resource[]> {
  const { related, all, change } = proposal;
  // As in the daemon's status, a `for_each` stands for all of its items: the files of earlier ones may still be on the disk.
  const unreadable = await findUnreadable(related, mayRead);
  // Which services read an outdated file is unknown, so any output may quote it.
  if (await hasSecrets(outdated, mayRead)) return all;
  // A check also reads the files that the preview hasn't rendered, whose secrets only the daemon knows.
  const remaining = remainingFiles(proposal);
  const known = await provenance(remaining.map(({ dest }) => dest));
  const isSensitive = (one: Resource): boolean =>
    change.after.isSensitive(one) || (one.sensitive !== false && known.get(one.dest)?.isSensitive === true);
  return [...hidden, ...unreadable, ...remaining.filter(isSensitive)];
}

/** The files that exist after the change. That of a deleted item may be kept, and a check then reads it like any other. */
function remainingFiles({ all, change }: Proposal): readonly Resource[] {
  return all.filter(({ dest }) => !change.pruned.has(dest));
}

function newErrors({ before, after }: ChangePreview): readonly string[] {
  const known = new Set(before.errors);
  return after.errors.filter((error) => !known.has(error));
}

function isInstallable(file: PreviewFile): boolean {
  return problemOf(file) === undefined;
}

async function hasSecrets(
  files: readonly OutdatedFile[],
  mayRead: CheckProposalDeps['mayRead'],
): Promise<boolean> {
  const unreadable = await findUnreadable(files, mayRead);
  return unreadable.length > 0 || files.some(({ sensitive }) => sensitive);
}

async function reportOutdated(
  outdated: readonly OutdatedFile[],
  mayRead: CheckProposalDeps['mayRead'],
): Promise<{ readonly files: readonly PreviewedFile[]; readonly hidden: number }> {
  const isReadable = await mayRead(outdated.map(({ subtrees }) => subtrees));
  const check = {
    result: Result.UNCHECKED,
    unavailable: true,
    detail: 'its configuration has an error: see confetctl status',
  };
  const files = outdated
    .filter((_file, index) => isReadable[index])
    .map(({ dest, subtrees }) =>
      PreviewedFile.fromPartial({ dest, subtrees: [...subtrees], effect: Effect.CHANGED, diff: '', check }),
    );
  return { files, hidden: outdated.length - files.length };
}

/** Adds the result of its check to each listed file. `checks` is undefined if no commands may run. */
function withFileChecks(
  { listed, checkedDests }: Rendering,
  all: readonly Resource[],
  checks: ReadonlyMap<string, CheckResult> | undefined,
): readonly PreviewedFile[] {
  const withChecks = new Set(
    all.flatMap(({ dest, checkCmd, verifyCmd }) => ((checkCmd ?? verifyCmd) === undefined ? [] : dest)),
  );
  const withBlindChecks = new Set(
    all.flatMap(({ dest, blindCheckCmd }) => (blindCheckCmd === undefined ? [] : dest)),
  );
  return listed.map((file) => ({
    ...file,
    check: fileCheck(file, checkedDests.has(file.dest), checks, withChecks, withBlindChecks.has(file.dest)),
  }));
}

const RESULTS = { passed: Result.PASSED, failed: Result.FAILED, unchecked: Result.UNCHECKED } as const;

function fileCheck(
  { dest, effect }: PreviewedFile,
  needsCheck: boolean,
  checks: ReadonlyMap<string, CheckResult> | undefined,
  withChecks: ReadonlySet<string>,
  hasBlindCheck: boolean,
): FileCheck {
  const unchecked = (detail: string, unavailable = false): FileCheck => ({
    result: Result.UNCHECKED,
    detail,
    unavailable,
  });
  if (effect === Effect.FAILED) return unchecked("it can't be rendered");
  if (effect === Effect.BLOCKED) return unchecked('it would be blocked');
  if (!needsCheck) return unchecked("it wouldn't change");
  if (checks === undefined) return unchecked('--sync-only runs no commands', withChecks.has(dest));
  const check = checks.get(dest);
  if (check === undefined) return unchecked('it has no check');
  const detail =
    check.result === 'passed'
      ? [check.warnings ?? [], hasBlindCheck ? BLIND_CHECK : []].flat().join('\n')
      : describeCheck(check);
  return { result: RESULTS[check.result], detail, unavailable: check.result === 'unchecked' };
}

/** More than in a preview, since confetctl groups equal files. */
const MAX_FILES = 500;

/**
 * Bounds the response. The worst files come first, and a long diff is left out instead of its file. If not all files fit,
 * those with equal diffs don't displace a different one.
 */
function listFiles(
  all: readonly PreviewedFile[],
): Pick<RenderPreviewResponse, 'files' | 'more' | 'moreUnchecked'> {
  const firsts = groupsOf(all.length > MAX_FILES ? all : [], ({ diff }) => diff && changedLines(diff)).map(
    ([first]) => first,
  );
  const sorted = [...new Set([...firsts, ...all])].sort((a, b) => severity(b) - severity(a));
  let remainingCharacters = MAX_DIFF_CHARACTERS;
  const files = sorted.slice(0, MAX_FILES).map((file) => {
    const length = file.diff?.length ?? 0;
    if (length > remainingCharacters) return { ...file, diff: undefined };
    remainingCharacters -= length;
    return file;
  });
  const rest = sorted.slice(MAX_FILES);
  const moreUnchecked = rest.filter(({ check }) => check?.result === Result.UNCHECKED).length;
  return { files, more: rest.length, moreUnchecked };
}

/** No file with a finding may be displaced by one with a lesser finding, since only the listed ones decide. */
function severity(file: PreviewedFile): number {
  const finding = findingOfProposal(file);
  if (finding !== undefined)
    return finding === 'warned' || finding === 'edited' ? 2 : finding === 'unchecked' ? 3 : 4;
  return file.check?.result === Result.UNCHECKED ? 1 : 0;
}
