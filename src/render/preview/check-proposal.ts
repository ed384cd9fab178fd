import {
  PreviewedFile_Effect as Effect,
  type FileCheck,
  PreviewedFile,
  type RenderPreviewResponse,
  FileCheck_Result as Result,
} from '../../proto/generated/render.js';
import { findingOfProposal } from '../../success/index.js';
import { combinedSubtrees, inSubtrees, type Snapshot, type Subtree } from '../backends/index.js';
import { BLIND_CHECK, type Resource } from '../confdir/index.js';
import { discardInPreview, sharingGroups } from '../desired/index.js';
import type { RenderOptions } from '../model/index.js';
import { checkChange } from './check-change.js';
import type { Verdict } from './checks.js';
import { byDest, type Previewer, type PreviewFile, problemOf } from './previewer.js';
import {
  comingOrGoing,
  compareFiles,
  concernedBy,
  MAX_DIFF_CHARACTERS,
  MAX_FILES,
  namesOutside,
  type ProposedKey,
  withKeys,
  withoutUnrelated,
  withoutUnremovedItems,
  withSkippedItems,
  writtenNames,
} from './proposal.js';
import { findReplacedFiles, type ReadProvenance } from './replaced-files.js';
import { findUnrelatedFailures } from './unrelated-failures.js';

export type OutdatedFile = Pick<Resource, 'dest' | 'subtrees'> & { readonly sensitive: boolean };

export interface CheckProposalDeps {
  readonly previewer: Previewer;
  readonly load: (subtrees: readonly Subtree[]) => Promise<Snapshot>;
  readonly provenance: ReadProvenance;
  /** For the subtrees of each file, whether the caller may read all their keys. */
  readonly mayRead: (files: readonly (readonly Subtree[])[]) => Promise<readonly boolean[]>;
  /** Files whose definition in conf.d has an error. The daemon keeps rendering them from an earlier one, unknown here. */
  readonly outdated: readonly OutdatedFile[];
  readonly options: Partial<Pick<RenderOptions, 'syncOnly' | 'skipsUnavailable'>>;
}

/** Groups are ignored, so that each file is reported with its own problem only. */
const EACH_ALONE = { disk: true, ignoreGroups: true };

/**
 * Renders the files that depend on `keys` with the proposed values, and runs the checks of those that would change. A file
 * whose keys the caller may not read isn't rendered, and no output that could quote it is shown.
 */
export async function checkProposedKeys(
  { previewer, load, provenance, mayRead, outdated, options }: CheckProposalDeps,
  declared: readonly Resource[],
  keys: readonly ProposedKey[],
): Promise<RenderPreviewResponse> {
  const dependsOnKeys = ({ subtrees }: Pick<Resource, 'subtrees'>) =>
    keys.some(({ key }) => inSubtrees(subtrees, key));
  const affected = declared.filter(dependsOnKeys);
  const unknown = await reportOutdated(outdated.filter(dependsOnKeys), mayRead);
  const written = writtenNames(keys);
  if (affected.length === 0)
    return {
      ...listFiles(unknown.files),
      revision: 0,
      errors: [],
      host: '',
      hidden: unknown.hidden,
      unreadKeys: namesOutside(outdated, written),
    };
  // The other files of the same services count too, because the change may complete one that was rejected.
  const groups = new Set(affected.flatMap(sharingGroups));
  const related = declared.filter((resource) => sharingGroups(resource).some((group) => groups.has(group)));
  const snapshot = await load(combinedSubtrees(related));
  const change = await previewer.ofChange(snapshot, withKeys(snapshot, keys), related);
  const { before, after } = change;

  const all = [...new Map([...before.resources, ...after.resources].map((one) => [one.dest, one])).values()];
  // An item may come and go by a key that its template doesn't read.
  const comesOrGoes = new Set(comingOrGoing(before.resources, after.resources).map(({ dest }) => dest));
  const mayChange = (one: Resource) => dependsOnKeys(one) || comesOrGoes.has(one.dest);
  const isReadable = await mayRead(all.map(({ subtrees }) => subtrees));
  const hidden = all.filter((_resource, index) => isReadable[index] !== true);
  const hiddenDests = new Set(hidden.map(({ dest }) => dest));
  const isShown = ({ dest }: Resource) => !hiddenDests.has(dest);
  const isConcerned = concernedBy(keys, change);
  const isTouched = (one: Resource) => isShown(one) && isConcerned(one);
  const isUntouched = (one: Resource) => isShown(one) && !isTouched(one);
  const oldFiles = byDest(withoutUnremovedItems(await before.render(isTouched, EACH_ALONE), change));
  const newFiles = byDest(await after.render(isTouched, EACH_ALONE));
  const replaced = await findReplacedFiles(oldFiles, newFiles, keys, provenance);

  const compared = all.flatMap(
    ({ dest }) => compareFiles(oldFiles.get(dest), newFiles.get(dest), replaced.get(dest), written) ?? [],
  );
  const unrelated = await findUnrelatedFailures(compared, oldFiles, newFiles, keys, provenance);
  const { listed: changed, unreadKeys } = withoutUnrelated(compared, unrelated, newFiles, written);
  const changedDests = new Set(changed.map(({ dest }) => dest));
  // A file that already has its new render is checked too: somebody may have written it by hand, and other files of its
  // service may have waited for it.
  const checkedDests = new Set(
    changed.flatMap(({ dest, effect }) => (effect !== Effect.UNCHANGED || replaced.has(dest) ? dest : [])),
  );
  const removed = [...oldFiles.values()]
    .filter(({ resource }) => change.pruned.has(resource.dest))
    .map((file) => ({ ...file, content: undefined }));
  const files = [...[...newFiles.values()].filter(isInstallable), ...removed];
  // The file of a deleted item may be kept, and a check then reads it like any other.
  const remaining = all.filter(({ dest }) => !change.pruned.has(dest));
  // As in the daemon's status, a `for_each` stands for all of its items: the files of earlier ones may still be on the disk.
  const isDeclaredReadable = await mayRead(related.map(({ subtrees }) => subtrees));
  const verdicts = options.syncOnly
    ? undefined
    : await checkChange(previewer, {
        files,
        changed: files.filter(({ resource }) => checkedDests.has(resource.dest)),
        untouched: remaining
          .filter((one) => isShown(one) && (!newFiles.has(one.dest) || unrelated.has(one.dest)))
          .map((resource) => ({ resource, isSensitive: after.isSensitive(resource) })),
        renderUntouched: async () => (await after.render(isUntouched, EACH_ALONE)).filter(isInstallable),
        // Which services read an outdated file is unknown, so any output may quote it.
        secret: (await hasSecrets(outdated, mayRead))
          ? all
          : [
              ...hidden,
              ...related.filter((_resource, index) => isDeclaredReadable[index] !== true),
              ...remaining.filter((one) => after.isSensitive(one)),
            ],
        redact: discardInPreview,
        skipsMissingPrograms: options.skipsUnavailable === true,
        revision: snapshot.revision,
      });
  const withChecks = new Set(
    all.flatMap(({ dest, checkCmd, verifyCmd }) => ((checkCmd ?? verifyCmd) === undefined ? [] : dest)),
  );
  const withBlindChecks = new Set(
    all.flatMap(({ dest, blindCheckCmd }) => (blindCheckCmd === undefined ? [] : dest)),
  );
  const knownErrors = new Set(before.errors);
  return {
    ...listFiles([
      ...changed.map((file) => ({
        ...file,
        check: fileCheck(
          file,
          checkedDests.has(file.dest),
          verdicts,
          withChecks,
          withBlindChecks.has(file.dest),
        ),
      })),
      ...unknown.files.filter(({ dest }) => !changedDests.has(dest)),
    ]),
    revision: snapshot.revision,
    errors: withSkippedItems(
      after.errors.filter((error) => !knownErrors.has(error)),
      affected,
      written,
    ),
    unreadKeys: namesOutside([...outdated, ...hidden], unreadKeys),
    host: '',
    hidden: hidden.filter(mayChange).length + unknown.hidden,
  };
}

function isInstallable(file: PreviewFile): boolean {
  return problemOf(file) === undefined;
}

async function hasSecrets(
  files: readonly OutdatedFile[],
  mayRead: CheckProposalDeps['mayRead'],
): Promise<boolean> {
  const isReadable = await mayRead(files.map(({ subtrees }) => subtrees));
  return files.some(({ sensitive }, index) => sensitive || isReadable[index] !== true);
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

const RESULTS = { passed: Result.PASSED, failed: Result.FAILED, unchecked: Result.UNCHECKED } as const;

function fileCheck(
  { dest, effect }: PreviewedFile,
  needsCheck: boolean,
  verdicts: ReadonlyMap<string, Verdict> | undefined,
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
  if (verdicts === undefined) return unchecked('--sync-only runs no commands', withChecks.has(dest));
  const verdict = verdicts.get(dest);
  if (verdict === undefined) return unchecked('it has no check');
  const detail =
    verdict.result === 'passed'
      ? [verdict.warnings ?? [], hasBlindCheck ? BLIND_CHECK : []].flat().join('\n')
      : verdict.detail;
  return { result: RESULTS[verdict.result], detail, unavailable: verdict.result === 'unchecked' };
}

/** Bounds the response. The worst files come first, and a long diff is left out instead of its file. */
function listFiles(
  all: readonly PreviewedFile[],
): Pick<RenderPreviewResponse, 'files' | 'more' | 'moreUnchecked'> {
  const sorted = [...all].sort((a, b) => severity(b) - severity(a));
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
