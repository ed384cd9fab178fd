import { ConfetdError } from '../../lib/index.js';
import type { SourcePosition } from '../backends/index.js';

export type HookLock = { readonly status: 'acquired' } | { readonly status: 'held'; readonly host: string };

/**
 * What the hosts of a cluster share for each hook with `once = "cluster"`: a position, and a lock for running it.
 * `position`, `advance` and `lock` reject if the store can't be used.
 */
export interface HookCoordinator {
  /** The position up to which some host has delivered all events; undefined if none has saved one. */
  position(id: string): Promise<SourcePosition | undefined>;
  /** Saves a position, unless a later one is saved already. */
  advance(id: string, position: SourcePosition): Promise<void>;
  /**
   * Tries to acquire the lock. It ends with `unlock`, after `limitMs`, or when this host loses the store. Repeated calls
   * take over a lock that outlasts `limitMs`.
   */
  lock(id: string, limitMs: number): Promise<HookLock>;
  /** Resolves when this host no longer holds the lock, before another host can acquire it. */
  lockEnded(id: string): Promise<void>;
  unlock(id: string): Promise<void>;
}

function unavailable(): Promise<never> {
  return Promise.reject(new ConfetdError('failed_precondition', 'this process has no access to other hosts'));
}

export const NO_COORDINATOR: HookCoordinator = {
  position: unavailable,
  advance: unavailable,
  lock: unavailable,
  lockEnded: () => Promise.resolve(),
  unlock: () => Promise.resolve(),
};
