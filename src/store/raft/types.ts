import type {
  ConfChange,
  ConfState,
  Entry,
  HardState,
  Message,
  Snapshot,
  SnapshotMetadata,
} from '../../proto/generated/raft.ts';

/** A member's ID; 0n means no member. */
export type NodeId = bigint;
export const NONE: NodeId = 0n;

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** State that needn't be durable: useful for logging and for finding the leader. */
export interface SoftState {
  readonly leader: NodeId;
  readonly role: Role;
}

/**
 * One write to the log: write all parts in this order, call fdatasync, then {@link RawNode.appended}. Only one write is
 * in progress at a time, so that everything that arrives during an fdatasync is combined in the next one (group
 * commit).
 */
export interface LogAppend {
  /** Must be written first, if a leader sent one: it replaces the state machine. */
  readonly snapshot: Snapshot | undefined;
  readonly entries: readonly Entry[];
  /** Set if the term or vote changed, or if the commit index changed and there is something else to write. */
  readonly hardState: HardState | undefined;
  /** To be sent once the write is durable, not before: votes, append responses and rejections. */
  readonly messages: readonly Message[];
}

/**
 * The response to a read-index request: a read is linearizable once `index` has been applied (Raft thesis, section
 * 6.4).
 */
export interface ReadState {
  readonly context: Buffer;
  readonly index: number;
}

/** Everything that raft needs done now. The parts may be processed concurrently. */
export interface Ready {
  readonly softState: SoftState | undefined;
  readonly append: LogAppend | undefined;
  /**
   * Can be sent immediately: a leader's appends and heartbeats are sent while its own write is in progress (Raft
   * thesis, section 10.2.1).
   */
  readonly messages: readonly Message[];
  /** Committed entries that are durable here: apply them in order, then call {@link RawNode.applied}. */
  readonly committed: readonly Entry[];
  readonly readStates: readonly ReadState[];
}

/**
 * Why durable entries aren't available now:
 * - compacted: they are no longer in the log; a follower that needs them needs a snapshot.
 * - on disk: they aren't in memory and are being fetched; {@link RawNode.entriesFetched} must be called when done.
 */
export type EntriesUnavailable = 'compacted' | 'on disk';

/**
 * The durable part of the log as raft reads it. Everything in it was written by an earlier {@link LogAppend}. All
 * terms, and all entries after the applied index, are always in memory.
 */
export interface LogStorage {
  /** Index of the first entry held; of the entry before it only the term is known. */
  firstIndex(): number;
  lastIndex(): number;
  /** Undefined for an index before `firstIndex() - 1` or after `lastIndex()`. */
  term(index: number): number | undefined;
  /** Entries [low, high): at most `maxBytes` of data in total, but at least one entry if there is any. */
  entries(low: number, high: number, maxBytes: number): readonly Entry[] | EntriesUnavailable;
  /**
   * Describes the state that a follower older than `firstIndex()` needs: index, term and configuration at the applied
   * index. The state that is actually sent may be newer. Undefined if it isn't ready yet.
   */
  snapshot(): Snapshot | undefined;
}

export interface RaftConfig {
  readonly id: NodeId;
  /** Number of ticks without a leader before a campaign; the actual timeout is chosen randomly from [n, 2n). */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly storage: LogStorage;
  /** The durable hard state at startup. */
  readonly hardState: HardState;
  readonly confState: ConfState;
  /** The last index that the state machine had applied at startup. */
  readonly applied: number;
  /** Maximum size of the entry data in one append message. */
  readonly maxMessageBytes: number;
  /** Limits for the append messages in flight to one follower: their number, and their bytes. */
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
  /** Maximum size of uncommitted proposals; further ones are rejected. */
  readonly maxUncommittedBytes: number;
  /**
   * Maximum size of committed entries that have been handed out but not applied (a single entry may exceed it); further
   * ones wait.
   */
  readonly maxCommittedBytes: number;
  /** Uniform in [0, 2^32), from a generator seeded by the caller. */
  readonly random: () => number;
}

/** Why a proposal was rejected; no part of it is in the log. */
export type ProposalRejection =
  'no leader' | 'uncommitted log is full' | 'leadership is being transferred' | 'not a voter';

/** Why a configuration change was rejected. */
export type ConfChangeRejection =
  | ProposalRejection
  /** A change is in the log but not applied, or this leader hasn't applied an entry of its own term yet. */
  | 'a configuration change is pending'
  | 'no voter would be left';

export type { ConfChange, ConfState, Entry, HardState, Message, Snapshot, SnapshotMetadata };
