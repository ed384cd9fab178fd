import { TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import type { ChangedKey, RenderCause } from '../../../proto/generated/render.ts';
import type { ChangeFacts, Undo } from '../../model/index.ts';
import type { KeysChanged, Range } from '../keys/changes.ts';
import { coveringPaths } from './key-paths.ts';

/** What has started a reconcile. `keys`: all keys were loaded again; `group`: another file of the group was dirty. */
export type Trigger =
  | 'change'
  | 'start'
  | 'keys'
  | 'configuration'
  | 'lookup'
  | 'retry'
  | 'resync'
  | 'pause'
  | 'resume'
  | 'accept'
  | 'group';

/** Maximum number of changed keys kept per cause, and number of keys shown in a line on a terminal. */
const MAX_KEYS = 10;
const MAX_FIRST = 3;
const MAX_REVISIONS = 256;

/** Why a file has to be reconciled: everything that has accumulated since it last was. */
export interface Dirty {
  /** The revisions whose callers wait for the file. */
  readonly range?: Range | undefined;
  readonly trigger?: Trigger | undefined;
  readonly request?: ChangeFacts['request'];
  /** See `ChangeFacts`. */
  readonly isForced?: boolean | undefined;
  /** The relevant changes of keys, newest first. */
  readonly cause?: RenderCause | undefined;
  /**
   * Paths for all of those changes, also the ones that `cause` only counts and the rest of their deployments, and the
   * revision before the first.
   */
  readonly extent?: Undo | undefined;
  /** The revisions of the changes in `cause`; 'unknown' if there are too many, or if something other than keys has changed too. */
  readonly revisions?: readonly number[] | 'unknown' | undefined;
  /** The revisions that have changed the file. Unlike `range`, without those that have marked it only as a precaution. */
  readonly transactions?: readonly Range[] | undefined;
  /** When the changes in `cause` were committed, and their first few keys. */
  readonly commits?: ChangeFacts['cause'];
}

/** Describes a change of keys for one file. `names` are the changed keys that the file depends on, in order; at least one. */
export function dirtyFrom(keys: KeysChanged, names: readonly string[]): Dirty {
  const { range, committedAt: at, committedAtMs } = keys;
  const newest = names
    .slice(-MAX_KEYS)
    .map((name) => keys.of(name))
    .sort((a, b) => b.revision - a.revision);
  const revisions = revisionsOf(keys, names);
  const [first = range.from] = revisions === 'unknown' ? (keys.namesByRevision?.keys() ?? []) : revisions;
  return {
    range,
    revisions,
    extent: newest.some(isClientWrite) ? { keys: pathsToUndo(keys, names), revision: first - 1 } : undefined,
    cause: { revision: range.to, at, count: names.length, keys: newest },
    commits: { firstAtMs: committedAtMs, lastAtMs: committedAtMs, keys: names.slice(0, MAX_FIRST) },
  };
}

/** The revisions that have changed a stored template. Thousands of files may ask about one change. */
const deployments = new WeakMap<
  KeysChanged,
  readonly { names: ReadonlySet<string>; paths: readonly string[] }[]
>();

/** A revision that has changed a template is undone as a whole, or else another file would mix two commits. */
function pathsToUndo(keys: KeysChanged, names: readonly string[]): readonly string[] {
  const all = deployments.getOrInsertComputed(keys, () =>
    [...(keys.namesByRevision?.values() ?? [keys.names ?? new Set<string>()])]
      .filter((some) => some.values().some((name) => name.startsWith(TEMPLATES_DIRECTORY)))
      .map((some) => ({ names: some, paths: coveringPaths([...some]) })),
  );
  const own = all.filter((one) => names.some((name) => one.names.has(name)));
  return coveringPaths([...names, ...own.flatMap(({ paths }) => paths)]);
}

/**
 * Whether a rollback could undo a change. False for the end of a lease, and for a key of another layer than the store.
 */
export function isClientWrite({ revision, changedBy }: ChangedKey): boolean {
  return revision > 1 && changedBy?.isInternal !== true;
}

/** Returns those of the changes that concern each of the `for_each` items, which are given by their keys. */
export function causesOfItems(
  items: ReadonlySet<string | undefined>,
  changes: readonly KeysChanged[],
): ReadonlyMap<string | undefined, Dirty> {
  const causes = new Map<string, Dirty>();
  for (const keys of items.size === 0 ? [] : changes)
    for (const name of keys.names ?? [])
      for (let end = name.length; end > 0; end = name.lastIndexOf('/', end - 1)) {
        const item = name.slice(0, end);
        if (!items.has(item)) continue;
        const { cause, extent } = dirtyFrom(keys, [name]);
        const transactions = transactionsOf(keys, [name], () => true);
        causes.set(item, merge(causes.get(item) ?? {}, { cause, extent, transactions }));
      }
  return causes;
}

/** The revisions in which those of the keys that count have changed, as far as they can be told apart. */
export function transactionsOf(
  keys: KeysChanged,
  names: readonly string[],
  counts: (name: string) => boolean,
): readonly Range[] {
  if (!names.some(counts)) return [];
  const revisions = revisionsOf(keys, keys.namesByRevision ? names.filter(counts) : names);
  return revisions === 'unknown' ? [keys.range] : revisions.map((one) => ({ from: one, to: one }));
}

function revisionsOf(
  { range, namesByRevision }: KeysChanged,
  names: readonly string[],
): NonNullable<Dirty['revisions']> {
  if (range.from === range.to) return [range.to];
  if (namesByRevision === undefined || Math.max(namesByRevision.size, names.length) > MAX_REVISIONS)
    return 'unknown';
  return [...namesByRevision].flatMap(([revision, some]) =>
    names.some((name) => some.has(name)) ? revision : [],
  );
}

export function merge(earlier: Dirty, later: Dirty): Dirty {
  // A resync and a resume concern all files, so any other trigger is more informative.
  const isWeak = later.trigger === 'resync' || later.trigger === 'resume';
  return {
    range: combine(earlier.range, later.range, (a, b) => ({ from: Math.min(a.from, b.from), to: b.to })),
    trigger: isWeak ? (earlier.trigger ?? later.trigger) : (later.trigger ?? earlier.trigger),
    request: earlier.request === 'retry' ? 'retry' : (later.request ?? earlier.request),
    isForced: earlier.isForced || later.isForced,
    revisions: combine(earlier.revisions, later.revisions ?? (later.range && 'unknown'), (a, b) =>
      a === 'unknown' || b === 'unknown' || a.length + b.length > MAX_REVISIONS ? 'unknown' : [...a, ...b],
    ),
    transactions: combine(earlier.transactions, later.transactions, (a, b) => {
      const all = [...a, ...b];
      if (all.length <= MAX_REVISIONS) return all;
      return [{ from: Math.min(...all.map(({ from }) => from)), to: Math.max(...all.map(({ to }) => to)) }];
    }),
    cause: combine(earlier.cause, later.cause, (a, b) => ({
      ...b,
      count: a.count + b.count,
      keys: [...b.keys, ...a.keys].slice(0, MAX_KEYS),
    })),
    extent: combine(earlier.extent, later.extent, (a, b) => ({
      keys: coveringPaths([...a.keys, ...b.keys]),
      revision: Math.min(a.revision, b.revision),
    })),
    commits: combine(earlier.commits, later.commits, (a, b) => ({
      firstAtMs: a.firstAtMs,
      lastAtMs: b.lastAtMs,
      keys: [...a.keys, ...b.keys].slice(0, MAX_FIRST),
    })),
  };
}

function combine<T>(a: T | undefined, b: T | undefined, both: (a: T, b: T) => T): T | undefined {
  return a === undefined || b === undefined ? (a ?? b) : both(a, b);
}
