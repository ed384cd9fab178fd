import { ALL_KEYS, assert, type KeyRange, TEMPLATES_DIRECTORY, utf8ToByteString } from '../lib/index.ts';
import type { KeyUpdate, Subtree } from './source.ts';

/**
 * Returns the name under which a template sees a key: with a leading slash, without empty or `.` segments, and without
 * a trailing slash. Unlike in confd, `..` stays: otherwise whoever may write below `/web/` could set `/web/../db/host`.
 */
export function cleanKey(key: string): string {
  if (isClean(key)) return key;
  const segments = key.split('/').filter((segment) => segment !== '' && segment !== '.');
  return `/${segments.join('/')}`;
}

/**
 * May return false for a clean key such as `/a/.b`, but never true for one that isn't clean. Called for every key, so
 * it avoids the cost of a regular expression.
 */
function isClean(key: string): boolean {
  return (
    key.charCodeAt(0) === SLASH &&
    (key.length === 1 || key.charCodeAt(key.length - 1) !== SLASH) &&
    !key.includes('//') &&
    !key.includes('/.')
  );
}

const SLASH = 47;
/** The byte after the slash: `/a0` is the first key after everything under `/a/`. */
const AFTER_SLASH = '0';

export function keyOfChange(change: KeyUpdate): string {
  return change.type === 'put' ? change.pair.key : change.key;
}

export function revisionOfChange(change: KeyUpdate): number {
  return change.type === 'put' ? change.pair.modRevision : change.modRevision;
}

/** Whether a subtree (a path and everything below it) contains a key, after {@link cleanKey}. */
export function inSubtree(subtree: Subtree, key: string): boolean {
  if (subtree === '') return true;
  const name = cleanKey(key);
  const prefix = textPrefix(subtree);
  if (prefix !== undefined) return name.startsWith(prefix);
  return (
    name.startsWith(subtree) && (name.length === subtree.length || name.charCodeAt(subtree.length) === SLASH)
  );
}

/** Returns `path` for a subtree of the form `path//`, which selects keys by their text; otherwise undefined. */
export function textPrefix(subtree: Subtree): string | undefined {
  return subtree.charCodeAt(subtree.length - 1) === SLASH ? subtree.slice(0, -2) : undefined;
}

/** Whether `outer` selects every key that `inner` selects. `inner` must not be ''. */
export function containsSubtree(outer: Subtree, inner: Subtree): boolean {
  const prefix = textPrefix(inner);
  if (prefix === undefined) return inSubtree(outer, inner);
  // `/a` doesn't contain `/a//`, which also selects `/ab`.
  return outer !== prefix && inSubtree(outer, prefix);
}

/** Whether any of the subtrees contains a key. */
export function inSubtrees(subtrees: readonly Subtree[], key: string): boolean {
  return subtrees.some((subtree) => inSubtree(subtree, key));
}

/**
 * Whether a lookup may find a key. `start` is the lookup's key, its directory, or its pattern up to the first wildcard.
 * A subtree `path//` is only the path, unless `start` begins with that text.
 */
export function mayFind(subtrees: readonly Subtree[], start: string, key: string): boolean {
  return subtrees.some((subtree) => {
    const path = textPrefix(subtree);
    return inSubtree(path === undefined || start.startsWith(path) ? subtree : path, key);
  });
}

/** Finds the subtrees that contain another one, in a time that doesn't depend on their number. */
export class SubtreeSet {
  readonly #subtrees: ReadonlySet<Subtree>;
  readonly #hasTextSubtrees: boolean;

  constructor(subtrees: readonly Subtree[]) {
    this.#subtrees = new Set(subtrees);
    this.#hasTextSubtrees = subtrees.some((subtree) => textPrefix(subtree) !== undefined);
  }

  /** The members that select every key that `inner` selects, including `inner` itself. */
  containing(inner: Subtree): readonly Subtree[] {
    if (inner === '') return this.#subtrees.has('') ? [''] : [];
    const name = cleanKey(textPrefix(inner) ?? inner);
    const candidates = [name];
    for (let end = 0; end <= name.length; end++) {
      if (name.charCodeAt(end) === SLASH) candidates.push(name.slice(0, end));
      if (this.#hasTextSubtrees) candidates.push(`${name.slice(0, end)}//`);
    }
    return candidates.filter((outer) => this.#subtrees.has(outer) && containsSubtree(outer, inner));
  }
}

/** Removes subtrees that lie inside another one, and sorts the rest: this is the minimum to fetch and watch. */
export function outermostSubtrees(subtrees: readonly Subtree[]): readonly Subtree[] {
  if (subtrees.length < 2) return subtrees;
  const all = new SubtreeSet(subtrees);
  return [...new Set(subtrees)]
    .filter((inner) => all.containing(inner).every((outer) => outer === inner))
    .sort();
}

/** Leaves out the set of stored templates, which a file depends on, but can't read. */
export function dataSubtrees(subtrees: readonly Subtree[]): readonly Subtree[] {
  return subtrees.filter((subtree) => !subtree.startsWith(TEMPLATES_DIRECTORY));
}

/** Returns the outermost subtrees of several resources or hooks. */
export function combinedSubtrees(
  consumers: readonly { readonly subtrees: readonly Subtree[] }[],
): readonly Subtree[] {
  return outermostSubtrees(consumers.flatMap(({ subtrees }) => subtrees));
}

/**
 * Returns non-overlapping etcd ranges that cover the subtrees: for each, the key itself and everything under `key/`.
 * See also {@link slashlessRanges}.
 */
export function keyRanges(subtrees: readonly Subtree[]): readonly KeyRange[] {
  return subtrees.includes('') ? [ALL_KEYS] : outermostSubtrees(subtrees).flatMap(rangesOfPath);
}

/**
 * Returns the ranges of the keys that belong to the subtrees but lack the leading slash, such as `web/1` for `/web`.
 * They don't overlap with {@link keyRanges}. Nobody needs permission for them: a reader skips those that it may not read.
 */
export function slashlessRanges(subtrees: readonly Subtree[]): readonly KeyRange[] {
  return subtrees.includes('')
    ? []
    : outermostSubtrees(subtrees).flatMap((path) => rangesOfPath(path.slice(1)));
}

function rangesOfPath(path: string): readonly KeyRange[] {
  const key = utf8ToByteString(path);
  return [
    { key, end: '' },
    { key: `${key}/`, end: `${key}${AFTER_SLASH}` },
  ];
}

/** Returns the smallest range that contains all of these ranges, which must be sorted and must not overlap. */
export function spanningRange(ranges: readonly KeyRange[]): KeyRange {
  const [first, last] = [ranges[0], ranges.at(-1)];
  assert(first !== undefined && last !== undefined, 'there are no ranges to span');
  return first === last ? first : { key: first.key, end: last.end || `${last.key}\0` };
}

/** Whether a key, without being cleaned, is in the {@link keyRanges} or the {@link slashlessRanges} of the subtrees. */
export function inKeyRanges(subtrees: readonly Subtree[], key: string): boolean {
  const path = key.charCodeAt(0) === SLASH ? key : `/${key}`;
  return subtrees.some(
    (subtree) =>
      subtree === '' ||
      (path.startsWith(subtree) && (path.length === subtree.length || path[subtree.length] === '/')),
  );
}
