import { Inflights } from './inflights.ts';
import type { NodeId } from './types.ts';

/**
 * How a leader sends to one follower:
 * - probe: it isn't known where their logs agree. The leader sends one message and waits for a response (or a
 * heartbeat's).
 * - replicate: the logs agree up to `match`. Messages are sent without waiting, up to the inflight limits.
 * - snapshot: the follower needs entries that were compacted. Nothing is sent until the snapshot transfer has ended.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export interface ProgressLimits {
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
}

/** What a leader knows about one member's log. Invariant: match < next. */
export class Progress {
  readonly id: NodeId;
  readonly inflights: Inflights;
  isLearner: boolean;
  state: ProgressState = 'probe';
  /** The highest index known to be durable on the member. */
  match: number;
  /** Index of the next entry to send. */
  next: number;
  /** The highest commit index that was sent. */
  sentCommit = 0;
  /** The snapshot's index, in state snapshot. */
  pendingSnapshot = 0;
  /** In state probe: a message was sent and its response is awaited. */
  probeSent = false;
  /** Whether the member has responded since the last quorum check. */
  recentActive = false;
  /** Set with each periodic heartbeat: its response may trigger one check for lost appends. */
  recheck = false;

  constructor(id: NodeId, next: number, isLearner: boolean, limits: ProgressLimits) {
    this.id = id;
    this.match = 0;
    this.next = next;
    this.isLearner = isLearner;
    this.inflights = new Inflights(limits.maxInflightMessages, limits.maxInflightBytes);
  }

  /** Whether nothing may be sent now, not even an empty append. */
  get paused(): boolean {
    return this.state === 'snapshot' || (this.state === 'probe' && this.probeSent);
  }

  becomeProbe(): void {
    const next = this.state === 'snapshot' ? Math.max(this.match, this.pendingSnapshot) + 1 : this.match + 1;
    this.#enter('probe');
    this.next = next;
    this.sentCommit = Math.min(this.sentCommit, next - 1);
  }

  becomeReplicate(): void {
    this.#enter('replicate');
    this.next = this.match + 1;
    this.sentCommit = Math.min(this.sentCommit, this.match);
  }

  becomeSnapshot(index: number): void {
    this.#enter('snapshot');
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  /** The snapshot transfer failed: start again from the known state. */
  snapshotFailed(): void {
    this.pendingSnapshot = 0;
    this.becomeProbe();
    this.sentCommit = 0;
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.probeSent = false;
    this.pendingSnapshot = 0;
    this.inflights.reset();
  }

  /** An append with entries up to `lastIndex` was sent; if it was empty, `lastIndex` is the index before `next`. */
  sent(lastIndex: number, bytes: number, commit: number): void {
    if (this.state === 'replicate') {
      if (lastIndex >= this.next) this.inflights.add(lastIndex, bytes);
      this.next = lastIndex + 1;
    } else {
      this.probeSent = true;
    }
    this.sentCommit = Math.min(commit, lastIndex);
  }

  /**
   * The follower has everything up to `index` durable. Returns false if this was known (a late or repeated response).
   */
  acknowledge(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.probeSent = false;
    return true;
  }

  /**
   * The follower rejected an append after `rejected`; `hint` is the last index at which the logs may agree. Returns
   * false for a late response that says nothing about later messages.
   */
  decreaseTo(rejected: number, hint: number): boolean {
    if (this.state === 'snapshot') return false;
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.becomeProbe();
      return true;
    }
    if (this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.probeSent = false;
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    return true;
  }
}
