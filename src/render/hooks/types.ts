/** One change of one key, as hooks see it. */
export interface HookEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  /** Empty for a delete. */
  readonly value: string;
  /** 0 if the source has no revisions per key. */
  readonly modRevision: number;
  readonly createRevision?: number;
}

/** Complete revisions, up to and including `revision`. */
export interface HookBatch {
  readonly revision: number;
  readonly events: readonly HookEvent[];
}

/** Input of one run. */
export interface HookInput extends HookBatch {
  /**
   * Number of changes that the events represent; greater than the number of events if only the last one of each key was
   * kept.
   */
  readonly count: number;
  /** Number of changes whose events were dropped; the hook should then reread everything. */
  readonly dropped: number;
}
