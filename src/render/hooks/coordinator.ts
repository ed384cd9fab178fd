import type { SourcePosition } from '../../backends/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import type { AttemptCount } from './checkpoints.ts';

export interface SharedPosition extends SourcePosition {
  /** Whether the position is of another cluster or from before a restore, and so says nothing about this store's events. */
  readonly isForeign: boolean;
  /** The revision at which the first host has started the hook. No host runs it for changes up to there. */
  readonly startedAt: number;
}

export interface LockRequest {
  /** The caller knows that the events up to here have been delivered. */
  readonly after: SourcePosition;
  /** How long the lock lasts at most. */
  readonly limitMs: number;
  /** The number of consecutive failed runs on this host. Hosts with fewer go first. */
  readonly failures: number;
  /** The holder that the previous call of `lock` has reported, if any. */
  readonly knownHolder: string | undefined;
}

export type HookLock =
  | { readonly status: 'acquired' }
  | { readonly status: 'held'; readonly host: string }
  /** The position has passed `after`, or the wait was ended. The caller checks whether it still needs the lock. */
  | { readonly status: 'ended' };

/** Asks whether the files of all hosts have the changes of the revisions `from` to `to`. */
export interface HostsQuestion {
  readonly origin: string;
  readonly from: number;
  readonly to: number;
  /** Undefined if they aren't all known, so that every file counts. */
  readonly keys: readonly string[] | undefined;
  /** Whether the files of this host have the changes. Only then does it ask the others. */
  readonly isApplied: boolean;
}

/** The hosts whose files lack a change. `names` are the first of them. */
export interface AwaitedHosts {
  readonly names: readonly string[];
  readonly count: number;
  /** One of them is offline, or has a file that has failed, or is blocked or paused. */
  readonly isStuck: boolean;
}

export interface HostsVerdict {
  /** The position: all hosts have applied the changes up to here, or an operator has released them. */
  readonly revision: number;
  readonly awaited: AwaitedHosts | undefined;
}

/**
 * What the hosts of a cluster share for each hook with `once = "cluster"`: a position, a count of attempts, and a
 * lock for running it. The methods that make a request reject if the store can't be used, except for `unlock`.
 */
export interface HookCoordinator {
  /** The position up to which some host has delivered all events; undefined if none has saved one. */
  position(id: string): Promise<SharedPosition | undefined>;
  /** Saves a position, unless a later one is saved already. */
  advance(id: string, position: SourcePosition): Promise<void>;
  /** Resolves when the position has passed `after`, or at `unlock`. */
  advanced(id: string, after: SourcePosition): Promise<void>;
  /** The count that some host has saved last, which may be of a change that has since been delivered. */
  attempts(id: string): Promise<AttemptCount | undefined>;
  saveAttempts(id: string, count: AttemptCount): Promise<void>;
  /** Waits for the lock. The lock ends with `unlock`, after `limitMs`, or when this host loses the store. */
  lock(id: string, request: LockRequest): Promise<HookLock>;
  /** Resolves when this host no longer holds the lock, before another host can acquire it. */
  lockEnded(id: string): Promise<void>;
  /** Releases the lock, or ends the wait of `lock` or `advanced`. */
  unlock(id: string): Promise<void>;
  /**
   * Returns what is known now, without a request to the store. While the caller repeats a question, the hosts are asked
   * in the background, and the position of `id` advances once they all have the changes.
   */
  pollHosts(id: string, question: HostsQuestion): Promise<HostsVerdict>;
}

function unavailable(): Promise<never> {
  return Promise.reject(new ConfetdError('failed_precondition', 'this process has no access to other hosts'));
}

export const NO_COORDINATOR: HookCoordinator = {
  position: unavailable,
  advance: unavailable,
  advanced: unavailable,
  attempts: unavailable,
  saveAttempts: unavailable,
  lock: unavailable,
  pollHosts: unavailable,
  lockEnded: () => Promise.resolve(),
  unlock: () => Promise.resolve(),
};
