import type { RolloutStop } from '../core/reasons.js';

/** A host's request for a rollout slot: the permission to change the files of a service now. */
export interface SlotRequest {
  /** The name of the rollout. All hosts that use the same name share its slots. */
  readonly rollout: string;
  /** Revision of the newest change that affects the files; 0 if it isn't known. */
  readonly revision: number;
  /** The revision of the keys that the files were rendered from. */
  readonly observedRevision: number;
  /** This host has received all changes since this revision. It doesn't know which keys were deleted before. */
  readonly watchedSince: number;
  /** The keys that the files may depend on. */
  readonly subtrees: readonly string[];
  /** Number of the store's keys in the subtrees. */
  readonly keyCount: number;
  /**
   * Whether a key has changed since the files in place were rendered. If not, only this host's configuration has
   * changed.
   */
  readonly hasKeyChange: boolean;
  /** Number of hosts that may hold a slot at the same time. */
  readonly parallel: number;
  /** Maximum time for which the slot is held, including the time for which the service must stay healthy. */
  readonly limitMs: number;
}

export type SlotDecision =
  /**
   * `revision` is the rollout's, at which the keys equal those that the files were rendered from; 0 if no slot is
   * needed.
   */
  | { readonly status: 'granted'; readonly revision: number }
  /** A slot will become available. `reason` says in words what the host waits for. */
  | { readonly status: 'pending'; readonly reason: string; readonly retryMs: number }
  /** No slot is granted until an operator intervenes or a newer change arrives. */
  | { readonly status: 'blocked'; readonly reason: RolloutStop; readonly retryMs: number };

/** Acquires and releases this host's slots in the rollouts of the fleet. */
export interface RolloutSlots {
  /** Never rejects: if the store doesn't respond, the decision is `pending`. */
  acquire(request: SlotRequest): Promise<SlotDecision>;
  /**
   * Releases a slot. `failure` is why the change was rolled back or is unverified, '' if it succeeded, or undefined if nothing was
   * changed.
   */
  release(rollout: string, failure: string | undefined): Promise<void>;
  /** Sets the listener that is called when a slot may have become available in a rollout that this host waits for. */
  onAvailable(listener: (rollout: string) => void): void;
}
