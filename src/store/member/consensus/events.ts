import type { Requester } from '../../../proto/generated/member.ts';
import type { SoftState } from '../../raft/index.ts';

/** An event that the raft loop emits to the member's background tasks. */
export type MemberEvent =
  /** The leader, or this member's role, has changed. */
  | { readonly type: 'leader'; readonly state: SoftState }
  /** The members of the cluster may have changed, or have become known. */
  | { readonly type: 'members'; readonly requester?: Requester | undefined }
  /** Emitted once per heartbeat interval, unless the loop is idle. `nowMs` is the monotonic time. */
  | { readonly type: 'tick'; readonly nowMs: number }
  /** The member is alone and has nothing to do: the next tick is at `untilMs`, which may be Infinity. */
  | { readonly type: 'idle'; readonly untilMs: number }
  /** There is work before that time, so the regular ticks resume. */
  | { readonly type: 'resume'; readonly nowMs: number };

/** Work that a member does without a request from a client, driven by the raft loop's events. */
export interface BackgroundTask {
  /** Called synchronously by the raft loop. An exception halts the member. */
  onEvent(event: MemberEvent): void;
  /**
   * The monotonic time at which the task needs its next tick, provided that the member remains alone and its log
   * doesn't grow. By default, never.
   */
  nextTickMs?(nowMs: number): number;
}
