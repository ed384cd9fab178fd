import { cleanKey } from '../../backends/index.ts';
import { type Observed, octal } from '../disk/index.ts';
import { describeReason, type Reason } from '../model/index.ts';
import { type DiffOptions, redactedDiff, unifiedDiff, WHOLE } from '../status/index.ts';
import { type PreviewFile, problemOf } from './dry-run.ts';
import type { PreviewedKeyChange } from './key-changes.ts';

/** How a destination would change. */
export interface Difference {
  readonly dest: string;
  readonly resource: string;
  readonly status: 'up to date' | 'would change' | 'would be removed' | 'blocked' | 'failed';
  /** Why the file is blocked or has failed; in a comparison of two revisions, at `revision`. */
  readonly problem?: { readonly reason: Reason; readonly revision?: number };
  /** Changes of mode, owner and group, and whether the file is new, with one message for each. */
  readonly attributes: readonly string[];
  /** A unified diff of the content; empty if it doesn't change. Undefined if the file is too large or isn't text. */
  readonly diff: string | undefined;
  /** The changed keys on which the file depends, and the number of further ones. */
  readonly keys: readonly PreviewedKeyChange[];
  readonly moreKeys: number;
}

/** Why a file would fail or be blocked, and the sentence for that; undefined if neither is the case. */
export function explainProblem(
  file: PreviewFile,
  difference: Difference | undefined,
): { readonly reason: Reason; readonly message: string } | undefined {
  const { reason = problemOf(file), revision } = difference?.problem ?? {};
  if (reason === undefined) return undefined;
  const message = describeReason(reason, file.resource.dest);
  return { reason, message: revision === undefined ? message : `at revision ${revision}: ${message}` };
}

type Context = Pick<DiffOptions, 'context'>;

/** Compares a file with its destination on disk. The destination must have been inspected. */
export function compareWithDisk(file: PreviewFile, options: Context): Difference {
  const { resource, content, blocked, failure, observed } = file;
  const common = { dest: resource.dest, resource: resource.name, keys: [], moreKeys: 0 };
  const unchanged = { ...common, attributes: [], diff: '' };
  if (failure !== undefined) return { ...unchanged, status: 'failed', problem: { reason: failure } };
  if (blocked !== undefined) return { ...unchanged, status: 'blocked', problem: { reason: blocked } };
  if (observed === undefined || (content === undefined && observed.file === undefined))
    return { ...unchanged, status: 'up to date' };
  const before = observed.file?.content;
  const diff = contentDiff(file, before, content, options);
  const attributes =
    content === undefined ? ['is removed with its item'] : describeAttributeChanges(observed);
  const status =
    content === undefined
      ? 'would be removed'
      : diff === '' && attributes.length === 0
        ? 'up to date'
        : 'would change';
  return { ...common, status, attributes, diff };
}

/** Maximum number of changed keys listed per file. */
const MAX_KEYS = 10;

/**
 * Compares what a destination would contain at two revisions; a side is undefined if the destination didn't exist at
 * that revision.
 */
export function compareRevisions(
  before: PreviewFile | undefined,
  after: PreviewFile | undefined,
  changes: readonly PreviewedKeyChange[],
  options: Context & { readonly from: number; readonly to: number },
): Difference | undefined {
  const newest = after ?? before;
  if (newest === undefined) return undefined;
  const { resource } = newest;
  const relevant = changes.filter(({ key }) => {
    const name = cleanKey(key);
    return [before, after].some((file) => file?.dependencies?.isAffectedBy(name));
  });
  const common = {
    dest: resource.dest,
    resource: resource.name,
    keys: relevant.slice(0, MAX_KEYS),
    moreKeys: Math.max(0, relevant.length - MAX_KEYS),
    attributes: [],
  };
  const sides = [
    [before, options.from],
    [after, options.to],
  ] as const;
  for (const status of ['failed', 'blocked'] as const) {
    for (const [file, revision] of sides) {
      const reason = status === 'failed' ? file?.failure : file?.blocked;
      if (reason !== undefined) return { ...common, status, problem: { reason, revision }, diff: '' };
    }
  }
  const diff = contentDiff(before?.isSensitive ? before : newest, before?.content, after?.content, options);
  const [existedBefore, existsAfter] = [before?.content !== undefined, after?.content !== undefined];
  // An empty file that was added or removed has no diff.
  if (diff === '' && existedBefore === existsAfter) return { ...common, status: 'up to date', diff };
  return { ...common, status: existsAfter ? 'would change' : 'would be removed', diff };
}

/** Returns an empty diff if both files exist and are equal; an added or removed file always counts as different. */
function contentDiff(
  { resource: { dest }, isSensitive }: PreviewFile,
  before: Buffer | undefined,
  after: Buffer | undefined,
  { context }: Context,
): string | undefined {
  if (before !== undefined && after !== undefined && before.equals(after)) return '';
  if (before === undefined && after === undefined) return '';
  return isSensitive ? redactedDiff(dest) : unifiedDiff(dest, before, after, { ...WHOLE, context });
}

function describeAttributeChanges({ file: now, wanted }: Observed): readonly string[] {
  if (now === undefined) return [`is new, mode ${octal(wanted.mode)}`];
  const changes: string[] = [];
  if (wanted.mode !== now.mode) changes.push(`mode ${octal(now.mode)} becomes ${octal(wanted.mode)}`);
  if (wanted.uid !== undefined && wanted.uid !== now.uid)
    changes.push(`owner ${now.uid} becomes ${wanted.uid}`);
  if (wanted.gid !== undefined && wanted.gid !== now.gid)
    changes.push(`group ${now.gid} becomes ${wanted.gid}`);
  return changes;
}
