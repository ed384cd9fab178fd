import {
  PreviewedFile_Effect as Effect,
  type PreviewedFile,
  type RenderPreviewResponse,
} from '../../proto/generated/render.js';
import type { Change, Snapshot, Subtree } from '../backends/index.js';
import { combinedSubtrees, inSubtrees, withStoreChanges } from '../backends/index.js';
import type { Resource } from '../confdir/index.js';
import { encodeReason, type Reason, unifiedDiff } from '../engine/index.js';
import { byDest, type Previewer, type PreviewFile } from './previewer.js';

/** A key with its proposed value, which is undefined if the key would be deleted. */
export interface ProposedKey {
  readonly key: string;
  readonly value: string | undefined;
}

/** Bounds for the size of a response. */
export const MAX_FILES = 50;
export const MAX_DIFF_CHARACTERS = 500_000;

const NO_CHECKS = { host: '', hidden: 0, moreUnchecked: 0 };

/** Loads the keys at a revision; 0 stands for the newest one. */
type LoadSnapshot = (subtrees: readonly Subtree[], revision: number) => Promise<Snapshot>;

/**
 * Renders the files that may depend on `keys`, with the current and with the proposed values, and compares the results.
 * If `changedAt` is a revision, compares the files before and after it instead, and ignores the proposed values.
 */
export async function previewProposedKeys(
  previewer: Previewer,
  resources: readonly Resource[],
  load: LoadSnapshot,
  keys: readonly ProposedKey[],
  changedAt = 0,
): Promise<RenderPreviewResponse> {
  const affected = resources.filter(({ subtrees }) => keys.some(({ key }) => inSubtrees(subtrees, key)));
  if (affected.length === 0) return { ...NO_CHECKS, revision: 0, files: [], more: 0, errors: [] };
  const subtrees = combinedSubtrees(affected);
  const snapshot = await load(subtrees, Math.max(0, changedAt - 1));
  const changed = changedAt > 0 ? await load(subtrees, changedAt) : withKeys(snapshot, keys);
  const before = await previewer.at(snapshot, affected);
  const after = await previewer.at(changed, affected);
  // Groups are ignored, so that each file is reported with its own problem only. Without the disk, every diff would
  // count as private.
  const options = { disk: true, ignoreGroups: true };
  const oldFiles = byDest(await before.render(() => true, options));
  const newFiles = byDest(await after.render(() => true, options));
  const files: PreviewedFile[] = [];
  let more = 0;
  let remainingCharacters = MAX_DIFF_CHARACTERS;
  for (const dest of new Set([...newFiles.keys(), ...oldFiles.keys()])) {
    const file = compareFiles(oldFiles.get(dest), newFiles.get(dest));
    if (file === undefined) continue;
    remainingCharacters -= file.diff?.length ?? 0;
    if (files.length < MAX_FILES && remainingCharacters >= 0) files.push(file);
    else more++;
  }
  return { ...NO_CHECKS, revision: snapshot.revision, files, more, errors: [...after.errors] };
}

export function withKeys(snapshot: Snapshot, keys: readonly ProposedKey[]): Snapshot {
  const changes = keys.map(
    ({ key, value }): Change =>
      value === undefined
        ? { type: 'delete', key, modRevision: 0 }
        : { type: 'put', pair: { key, value, modRevision: 0 } },
  );
  return withStoreChanges(snapshot, changes);
}

/** Returns undefined if the file stays as it is. */
export function compareFiles(
  before: PreviewFile | undefined,
  after: PreviewFile | undefined,
): PreviewedFile | undefined {
  const file = after ?? before;
  if (file === undefined) return undefined;
  const { dest } = file.resource;
  const subtrees = [...file.resource.subtrees];
  // A file that can't be rendered at present has nothing to compare with.
  const isKnown = before === undefined || before.failure === undefined;
  const diffIsPrivate = (isKnown && before?.isPrivate === true) || after?.isPrivate === true;
  const sensitive = file.isSensitive;
  const common = { dest, subtrees, diffIsPrivate, sensitive, check: undefined };
  const { failure, blocked, content } = after ?? {};
  const withProblem = (reason: Reason) => ({ ...common, problem: encodeReason(reason, dest) });
  if (failure !== undefined) return { ...withProblem(failure), effect: Effect.FAILED, diff: '' };
  const oldContent = before?.content;
  if (isKnown && (oldContent === undefined ? content === undefined : content?.equals(oldContent) === true))
    return undefined;
  const diff = isKnown && !sensitive ? unifiedDiff(dest, oldContent, content) : '';
  if (blocked !== undefined) return { ...withProblem(blocked), effect: Effect.BLOCKED, diff };
  const effect = content === undefined ? Effect.REMOVED : before === undefined ? Effect.NEW : Effect.CHANGED;
  return { ...common, effect, problem: undefined, diff };
}
