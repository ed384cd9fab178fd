import type { AuthState } from '../../auth/index.ts';
import type { Lessor } from '../../lease/index.ts';
import type { ReadView, Store, WriteTxn } from '../../mvcc/index.ts';
import type { Alarms } from './alarms.ts';

/** The context of a read: an open transaction or, when nothing will be written, the store at one revision. */
export interface ReadContext {
  readonly txn: ReadView;
}

/**
 * The context in which an entry is applied: the replicated state and nothing else. There is no clock, no randomness and
 * no local flag, so the same log leads to the same state and the same errors on every member.
 */
export interface ApplyContext {
  readonly store: Store;
  readonly lessor: Lessor;
  readonly alarms: Alarms;
  readonly auth: AuthState;
  /** The index of the entry in the log. */
  readonly index: number;
  /**
   * Whether a client of this member waits for the response. Otherwise the response may lack its key-value pairs. Nothing
   * else may depend on this, because it differs between members.
   */
  readonly isAwaited: boolean;
  /** All writes of one entry: they share a revision and are written in one batch with the entry's index. */
  readonly txn: WriteTxn;
}
