/**
 * The guards: safety checks that keep the old file. Each is a pure function that returns why, or undefined if it has no
 * objection. They are listed in the order in which they apply.
 */

import type { PauseOrigin } from '../../lib/text/index.js';
import { inSubtree, type SourcePosition } from '../backends/index.js';
import { backendOf, hasHistory } from '../guards/index.js';
import type { EntryWarning, GuardReason, MissingKeys } from '../model/index.js';

type Objection<Code extends GuardReason['code']> = Extract<GuardReason, { code: Code }> | undefined;

export interface Pause extends PauseOrigin {
  /** In Unix milliseconds; 0 if the pause has no end. */
  readonly until: number;
}

export interface PauseInput {
  /** The file's own pause, and the pause of everything. */
  readonly own: Pause | undefined;
  readonly all: Pause | undefined;
  readonly nowMs: number;
}

/** The pause of everything comes first, because a single file can't be resumed while it lasts. */
export function paused({ own, all, nowMs }: PauseInput): Objection<'Paused'> {
  const pause = [all, own].find((one) => one !== undefined && (one.until === 0 || one.until > nowMs));
  return (
    pause && {
      code: 'Paused',
      author: pause.author,
      at: pause.at,
      until: pause.until || undefined,
      all: pause === all,
    }
  );
}

export interface SourceInput {
  /** What the file was rendered from. `origin` is '' if that is unknown, or an operator has accepted the source. */
  readonly file: SourcePosition;
  /** `revision` is that of this host's copy of the keys, and `newest` that of the store itself, if it is known. */
  readonly source: SourcePosition & { readonly newest: number | undefined };
  /** The file has changed while confetd was stopped. If the data directory is an old copy, the file is newer than it. */
  readonly changedWhileStopped: boolean;
}

/** This host's copy of the keys is older than the file, or may be. */
export function sourceBehind({ file, source, changedWhileStopped }: SourceInput): Objection<'SourceBehind'> {
  const code = 'SourceBehind';
  if (hasHistory(file.origin) && file.origin === source.origin && source.revision < file.revision)
    return { code, kind: 'older', needed: file.revision, revision: source.revision };
  const hasCaughtUp = source.newest !== undefined && source.revision >= source.newest;
  return changedWhileStopped && !hasCaughtUp ? { code, kind: 'changedWhileStopped' } : undefined;
}

export interface CountInput {
  /** The number of keys under `subtrees`. Counting may stop at `minEntries`. */
  readonly count: number;
  readonly minEntries: number;
  readonly subtrees: readonly string[];
}

export function tooFewKeys({ count, minEntries, subtrees }: CountInput): Objection<'TooFewKeys'> {
  return count < minEntries ? { code: 'TooFewKeys', count, minimum: minEntries, keys: subtrees } : undefined;
}

export interface OutputInput {
  readonly refuseEmpty: boolean;
  readonly content: Uint8Array;
}

export function emptyOutput({ refuseEmpty, content }: OutputInput): Objection<'EmptyOutput'> {
  const isSpace = (byte: number): boolean => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
  return refuseEmpty && content.every(isSpace) ? { code: 'EmptyOutput' } : undefined;
}

/** What a render has looked up. All names include the resource's prefix. */
export interface KeyUse {
  /** The entries of `keys`, and those of them that have a key. */
  readonly subtrees: readonly string[];
  readonly populated: readonly string[];
  /** The keys that it has read by name, and the directories that it has listed, whether or not they exist. */
  readonly named: readonly string[];
  readonly listed: readonly string[];
  /** The names that lack a leading slash, and so the prefix as well. No entry of `keys` contains them. */
  readonly relative: readonly string[];
  /** Whether the render has found any key. */
  readonly found: boolean;
}

export interface Takeover {
  readonly use: KeyUse;
  /** This guard has blocked the file before, so the store is being filled. */
  readonly wasBlocked: boolean;
  /** For the file of a service: the directories and patterns in which the render has found no valid key. */
  readonly emptyLists: readonly string[];
}

/** Each field is a ground for suspicion. Without one, a file may be written without keys: they were deleted. */
export interface KeysInput {
  readonly origin: string;
  /** Set if there is no record of the file. */
  readonly takeover?: Takeover | undefined;
  /** The entries of `keys` whose keys are gone, although they weren't seen being deleted. */
  readonly vanished: readonly string[];
  /** The lists that an edit of the template or the resource would lose. */
  readonly edited?: MissingKeys | undefined;
}

/** An existing file would lose its keys, probably because of a store that has lost its data, or a typing mistake. */
export function keysMissing({ origin, takeover, edited, vanished }: KeysInput): Objection<'KeysMissing'> {
  const missing: MissingKeys | undefined =
    (takeover && missingAtTakeover(takeover)) ??
    edited ??
    (vanished.length > 0 ? { kind: 'vanished', keys: vanished } : undefined);
  return missing && { code: 'KeysMissing', ...missing, backend: backendOf(origin) };
}

function missingAtTakeover({ use, wasBlocked, emptyLists }: Takeover): MissingKeys | undefined {
  if (!use.found && readsKeys(use)) return { kind: 'emptyStore', keys: [] };
  if (emptyLists.length > 0) return { kind: 'emptyList', keys: emptyLists };
  // A key that is read by name either has a default or fails the render. An empty list does neither.
  const [empty] = wasBlocked ? emptyEntries(use, use.listed) : [];
  return empty === undefined ? undefined : { kind: 'emptyEntry', keys: [empty] };
}

function readsKeys({ named, listed, relative }: KeyUse): boolean {
  return named.length + listed.length + relative.length > 0;
}

/** Warns of the entries of `keys` among `expected` that the template reads, but that have no key. */
export function absentKeys(use: KeyUse, expected: readonly string[]): EntryWarning | undefined {
  const keys = emptyEntries(use, use.named).filter((subtree) => expected.includes(subtree));
  return keys.length === 0 ? undefined : { code: 'KeysAbsent', keys };
}

function emptyEntries({ subtrees, populated }: KeyUse, names: readonly string[]): readonly string[] {
  return subtrees.filter((subtree) => !populated.includes(subtree) && isRead(subtree, names));
}

function isRead(subtree: string, names: readonly string[]): boolean {
  return names.some((name) => overlaps(subtree, name) || overlaps(name, subtree));
}

/** Whether a key or directory is in a subtree, or above it. */
export function overlaps(subtree: string, name: string): boolean {
  return inSubtree(subtree, name) || subtree.startsWith(`${name}/`);
}

export interface DriftInput {
  /** The file differs from its desired content or attributes, although those haven't changed. */
  readonly isDrift: boolean;
  readonly onDrift: 'repair' | 'report';
  readonly differences: readonly string[];
}

export function modified({ isDrift, onDrift, differences }: DriftInput): Objection<'Modified'> {
  return isDrift && onDrift === 'report' ? { code: 'Modified', detail: differences.join(', ') } : undefined;
}
