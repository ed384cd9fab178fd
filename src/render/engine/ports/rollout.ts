/** A host asks whether it may change the files of a service now. */
export interface SlotRequest {
  /** Hosts with the same name take turns. */
  readonly rollout: string;
  /** Revision of the newest change that affects the files; 0 if it isn't known. */
  readonly revision: number;
  /** The revision of the keys that the files were made from. */
  readonly observedRevision: number;
  /** This host has received all changes since this revision. It doesn't know which keys were deleted before. */
  readonly watchedSince: number;
  /** The keys that the files may be made from. */
  readonly subtrees: readonly string[];
  /** Number of keys in the subtrees. */
  readonly keyCount: number;
  /** Whether the files in place lack a change of a key. Otherwise, only this host's own configuration has changed. */
  readonly hasKeyChange: boolean;
  /** Number of hosts that may have their turn at the same time. */
  readonly parallel: number;
  /** Upper limit for the duration of a turn, including the time in which the service has to stay healthy. */
  readonly limitMs: number;
}

export type SlotDecision =
  /** `revision`: that of the rollout, whose keys are the same as those that the files were made from; 0 if there is none. */
  | { readonly status: 'granted'; readonly revision: number }
  /** `wait`: it will be this host's turn; `held`: only if an operator or a newer change decides so. */
  | { readonly status: 'pending' | 'blocked'; readonly reason: string; readonly retryMs: number };

/** The turns of this host in the rollouts of the fleet. */
export interface RolloutSlots {
  /** Never rejects: if the store doesn't answer, the files stay as they are. */
  acquire(request: SlotRequest): Promise<SlotDecision>;
  /**
   * Ends a turn that was granted. `failure`: why the previous files are back; '' if the change has succeeded, and
   * undefined if nothing was changed.
   */
  release(rollout: string, failure: string | undefined): Promise<void>;
  /** Sets the function that is called when it may be this host's turn in a rollout in which it waits. */
  onAvailable(listener: (rollout: string) => void): void;
}
