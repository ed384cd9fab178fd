import { listMembers } from '../../cluster/members.js';
import type { Log } from '../../io/log.js';
import { DowngradeRequest_DowngradeAction as Action } from '../../proto/generated/etcd_rpc.js';
import type { RawNode } from '../../raft/rawnode.js';
import type { Store } from '../../store/store.js';
import { downgradeTarget } from '../apply/downgrade.js';
import type { Duty, News, OwnRequests } from './duty.js';

export interface DowngradeParts {
  readonly self: bigint;
  readonly log: Log;
  /** Interval between two checks. */
  readonly intervalMs: number;
  readonly raft: RawNode;
  readonly store: Store;
  readonly requests: OwnRequests;
  /** The version that a member reports to its clients. */
  readonly versionOf: (member: bigint) => Promise<string>;
}

/**
 * Tells the operator how to go on with a downgrade. As in etcd, the leader ends it once all members have the target
 * version. confetd's data is the same for all versions, so a member only has to report it.
 */
export class Downgrade implements Duty {
  readonly #parts: DowngradeParts;
  #logged = '';
  #nextMs = 0;
  #checking = false;

  constructor(parts: DowngradeParts) {
    this.#parts = parts;
  }

  hear(news: News): void {
    const { self, log, intervalMs, raft, store } = this.#parts;
    if (news.is !== 'tick' || news.nowMs < this.#nextMs) return;
    this.#nextMs = news.nowMs + intervalMs;
    const target = downgradeTarget(store);
    if (target !== this.#logged) {
      const enabled = `the cluster is ready to downgrade: restart each member with --reported-version=${target}, or run \`confetctl downgrade cancel\``;
      log.info({}, target === '' ? 'the downgrade has ended' : enabled);
      this.#logged = target;
    }
    if (target === '' || this.#checking || raft.status.leader !== self) return;
    this.#checking = true;
    const ended = () => {
      this.#checking = false;
    };
    // A member that doesn't answer is asked again at the next check.
    this.#endIfReached(target, ended).catch(ended);
  }

  async #endIfReached(target: string, ended: () => void): Promise<void> {
    const { store, requests, versionOf } = this.#parts;
    const versions = await Promise.all(listMembers(store.table('members')).map(({ id }) => versionOf(id)));
    if (versions.some((version) => version.replace(/\d+$/, '0') !== target)) return ended();
    const kind = { $case: 'downgrade' as const, value: { action: Action.Cancel, version: '' } };
    requests.attempt({ what: 'end the downgrade', kind, asLeader: true, ended });
  }
}
