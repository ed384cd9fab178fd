// The change that a command waits for, and which of its keys nothing reads.

import { cleanKey, inSubtrees } from '../../../backends/index.ts';
import { prefixEnd, TEMPLATES_DIRECTORY, toByteString } from '../../../lib/index.ts';
import { byteText, goQuote, printableLine } from '../../../lib/text/index.ts';
import type { KeyValue } from '../../../proto/generated/etcd_kv.ts';
import type { PutRequest } from '../../../proto/generated/etcd_rpc.ts';
import type { RenderWaitRequest } from '../../../proto/generated/render.ts';
import { fitsInWait } from '../../../proto/index.ts';
import { abbreviateList } from '../../progress.ts';
import { shortenPath } from '../files/paths.ts';
import type { RangeSelector } from '../invocation/arguments.ts';
import type { Report } from '../invocation/report.ts';
import type { PlannedKeyChange } from '../keys/plan.ts';

/** What a command has asked the store to do. */
export interface RequestedChange {
  /** Its last revision; if nothing was written, that of the store. */
  readonly revision: number;
  /** Its first revision; undefined if nothing was written, because the keys already were as requested. */
  readonly since: number | undefined;
  readonly written: readonly Buffer[];
  /** Undefined if it deletes a range, whose keys only the store knows. */
  readonly deleted: readonly Buffer[] | undefined;
  /** The key or range of each `del`. */
  readonly ranges?: readonly RangeSelector[];
  /** The key or range of each `del` that has found nothing to delete. */
  readonly unmatched?: readonly RangeSelector[];
  /** Set for a change with --drain that has no server to drain. As in a drain, its hooks are only warnings. */
  readonly skipsHooks?: boolean;
  /** Set by --strict, with which the hosts also judge the health of servers. */
  readonly strict?: boolean;
}

/** With --wait or --drain, waits until a change has been applied, and fails unless that is a success. */
export type WaitForChange = (report: Report, change: RequestedChange) => Promise<void>;

/** Reads the existing keys that a command may write or delete, as they were at a revision; 0 means the newest. */
export type ReadPrevious = (revision: number) => Promise<readonly KeyValue[]>;

/** A put that a command is about to send. With `hasNewLease`, its lease is yet to be granted. */
export type PlannedPut = Pick<PutRequest, 'key' | 'value'> &
  Partial<PutRequest> & { readonly hasNewLease?: boolean };

/** What a command is about to write. The previous keys that aren't among the puts are deleted. */
export interface PlannedChange {
  readonly puts: readonly PlannedPut[];
  readonly readPrevious: ReadPrevious;
}

/** For a command that has read its keys itself. */
export function plannedChangeOf(changes: readonly PlannedKeyChange[]): PlannedChange {
  return {
    puts: changes.flatMap(({ key, value, lease = 0n }) => (value === undefined ? [] : { key, value, lease })),
    readPrevious: async () => changes.flatMap(({ before }) => before ?? []),
  };
}

/** What to wait for after the changes have been written in these revisions. */
export function changeOf(
  changes: readonly PlannedKeyChange[],
  revisions: readonly number[],
): RequestedChange {
  return {
    revision: revisions.at(-1) ?? 0,
    since: revisions[0] ?? 0,
    written: changes.filter(({ value }) => value !== undefined).map(({ key }) => key),
    deleted: changes.filter(({ value }) => value === undefined).map(({ key }) => key),
  };
}

/** Describes a change to a renderer. Without keys, it has to remember what the revisions have changed. */
export function waitRequestOf({
  revision,
  since,
  written,
  deleted,
}: RequestedChange): Pick<RenderWaitRequest, 'keys' | 'since'> {
  const keys = deleted === undefined ? [] : [...written, ...deleted];
  // Keys that already had their values may have got them at any revision.
  return fitsInWait(keys) ? { keys, since: since ?? revision + 1 } : { keys: [], since: since ?? 1 };
}

/** Returns a test for whether a change may have a key in some subtrees. */
export function keyTestOf({
  written,
  deleted,
  ranges,
}: RequestedChange): (subtrees: readonly string[]) => boolean {
  if (deleted === undefined && ranges === undefined) return () => true;
  const names = namesOf([...written, ...(deleted ?? []), ...(ranges ?? []).map(({ key }) => key)]);
  const prefixes = (ranges ?? []).filter(({ rangeEnd }) => rangeEnd.length > 0).map(sharedPrefixOf);
  return (subtrees) =>
    names.some((name) => inSubtrees(subtrees, name)) ||
    prefixes.some((prefix) => subtrees.some((subtree) => subtree.startsWith(prefix)));
}

/** A text with which the names of all keys of a range begin. */
function sharedPrefixOf({ key, rangeEnd }: RangeSelector): string {
  const isPrefix = toByteString(rangeEnd) === prefixEnd(toByteString(key));
  const length = isPrefix ? key.length : key.findIndex((byte, index) => byte !== rangeEnd[index]);
  const text = byteText(length < 0 ? key : key.subarray(0, length));
  return text.startsWith('/') ? text : `/${text}`;
}

/** The names under which templates see keys. */
function namesOf(keys: readonly Buffer[]): string[] {
  return keys.map((key) => cleanKey(byteText(key)));
}

/**
 * Says that nothing reads these names, or without any, the keys of the change. `where` is such as `on web1`. The `failed`
 * files may read them once their templates are repaired.
 */
export function unreadText(names: readonly string[], where: string, failed: readonly string[]): string {
  const keys =
    names.length === 0 ? 'the keys of this change' : abbreviateList(names.map((name) => goQuote(name)));
  const paths = [...new Set(failed)].map((dest) => printableLine(shortenPath(dest)));
  const note = paths.length === 0 ? '' : `, except perhaps ${abbreviateList(paths)}, which can't be rendered`;
  return `no file or hook ${where} reads ${keys}${note}`;
}

/** What a report says about unread keys. Without a sign of a mistake it is a note, which `--strict` counts too. */
export interface Unread {
  readonly label: 'warning' | 'note';
  readonly text: string;
}

/**
 * Says what is unread about a change; undefined if nothing is. Only the keys that it puts count: they may be misspelled,
 * whereas deleting a key that nothing reads is the usual last step of a migration.
 */
export function describeUnread(
  change: RequestedChange,
  {
    unread,
    unreadKeys,
    nearMisses,
  }: {
    readonly unread: boolean;
    readonly unreadKeys: readonly string[];
    readonly nearMisses: readonly string[];
  },
  where: string,
  warnings: readonly { readonly dest: string; readonly mayRead?: boolean | undefined }[],
): Unread | undefined {
  const failed = warnings.flatMap(({ dest, mayRead }) => (mayRead ? dest : []));
  // A set of templates may have some that only other hosts use.
  const written = new Set(namesOf(change.written).filter((name) => !name.startsWith(TEMPLATES_DIRECTORY)));
  // The daemon names no keys if the change has a range, or too many of them.
  if (unread && unreadKeys.length === 0) {
    if (change.since === undefined) return { label: 'warning', text: 'no key was changed' };
    // Without the names, a near miss can't be ruled out.
    return written.size === 0 ? undefined : { label: 'warning', text: unreadText([], where, failed) };
  }
  const names = unreadKeys.filter((name) => written.has(name));
  if (names.length === 0) return undefined;
  // Near misses come first, because a long list is cut off.
  const nearNames = new Set(nearMisses);
  const near = names.filter((name) => nearNames.has(name));
  const text = unreadText([...new Set([...near, ...names])], where, failed);
  return { label: near.length > 0 ? 'warning' : 'note', text };
}
