/** A host asks whether it may change the files of a service now. */
export interface TurnRequest {
  /** Hosts with the same name take turns. */
  readonly rollout: string;
  /** Revision of the newest change that affects the files; 0 if it isn't known. */
  readonly revision: number;
  /** The revision of the keys that the files were made from. */
  readonly seen: number;
  /** This host has received all changes since this revision. It doesn't know which keys were deleted before. */
  readonly since: number;
  /** The keys that the files may be made from. */
  readonly subtrees: readonly string[];
  /** Number of keys in the subtrees. */
  readonly count: number;
  /** Whether the files in place lack a change of a key. Otherwise, only this host's own configuration has changed. */
  readonly lacksChange: boolean;
  /** Number of hosts that may have their turn at the same time. */
  readonly parallel: number;
  /** Upper limit for the duration of a turn, including the time in which the service has to stay healthy. */
  readonly limitMs: number;
}

export type Admission =
  /** `revision`: that of the rollout, whose keys are the same as those that the files were made from; 0 if there is none. */
  | { readonly status: 'go'; readonly revision: number }
  /** `wait`: it will be this host's turn; `held`: only if an operator or a newer change decides so. */
  | { readonly status: 'wait' | 'held'; readonly reason: string; readonly retryMs: number };

/** The turns of this host in the rollouts of the fleet. */
export interface RolloutTurns {
  /** Never rejects: if the store doesn't answer, the files stay as they are. */
  ask(request: TurnRequest): Promise<Admission>;
  /**
   * Ends a turn that was granted. `failure`: why the previous files are back; '' if the change has succeeded, and
   * undefined if nothing was changed.
   */
  end(rollout: string, failure: string | undefined): Promise<void>;
  /** Sets the function that is called when it may be this host's turn in a rollout in which it waits. */
  onFree(listener: (rollout: string) => void): void;
}
