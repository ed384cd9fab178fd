/**
 * The guards: safety checks that keep the old file. Each is a pure function that returns why, or undefined if it has no
 * objection. They are listed in the order in which they apply.
 */

import { dataSubtrees, type SourcePosition } from '../../backends/index.ts';
import type { PauseOrigin } from '../../lib/text/index.ts';
import type { Resource } from '../confdir/index.ts';
import { hasHistory } from '../key-loss/index.ts';
import type { GuardReason } from '../model/index.ts';

type Block<Code extends GuardReason['code']> = Extract<GuardReason, { code: Code }> | undefined;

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
export function paused({ own, all, nowMs }: PauseInput): Block<'Paused'> {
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
export function sourceBehind({ file, source, changedWhileStopped }: SourceInput): Block<'SourceBehind'> {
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

export function tooFewKeys({ count, minEntries, subtrees }: CountInput): Block<'TooFewKeys'> {
  return count < minEntries
    ? { code: 'TooFewKeys', count, minimum: minEntries, keys: dataSubtrees(subtrees) }
    : undefined;
}

/** Judges the rendered text by the settings of its resource. */
export function unfitOutput(resource: Resource, content: Uint8Array): GuardReason | undefined {
  const isSpace = (byte: number): boolean => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
  if (resource.refuseEmpty && content.every(isSpace)) return { code: 'EmptyOutput' };
  return undefined;
}

export interface DriftInput {
  /** The file differs from its desired content or attributes, although those haven't changed. */
  readonly isDrift: boolean;
  readonly onDrift: 'repair' | 'report';
  readonly differences: readonly string[];
  readonly isRemoved?: boolean;
}

export function modified({ isDrift, onDrift, differences, isRemoved }: DriftInput): Block<'Modified'> {
  if (!isDrift || onDrift !== 'report') return undefined;
  return { code: 'Modified', detail: differences.join(', '), ...(isRemoved && { isRemoved }) };
}
