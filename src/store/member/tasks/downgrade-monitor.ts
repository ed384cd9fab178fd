import { DowngradeRequest_DowngradeAction as Action } from '../../../proto/generated/etcd_rpc.js';
import { downgradeTarget } from '../apply/cluster-version.js';
import type { Duty, News } from '../consensus/events.js';
import type { Serving } from '../serving.js';

/**
 * Tells the operator how to go on with a downgrade. As in etcd, the leader ends it once all members have the target
 * version. confetd's data is the same for all versions, so a member only has to report it.
 */
export class Downgrade implements Duty {
  readonly #parts: Serving;
  #logged = '';
  #nextMs = 0;
  #checking = false;

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  hear(news: News): void {
    const { self, log, options, raft, store } = this.#parts;
    if (news.is !== 'tick' || news.nowMs < this.#nextMs) return;
    this.#nextMs = news.nowMs + options.electionMs;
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
    const { self, options, members, leaderCalls, proposer } = this.#parts;
    const versionOf = async (id: bigint) =>
      id === self ? options.reportedVersion : await leaderCalls.askVersion(id);
    const versions = await Promise.all(members().map(({ id }) => versionOf(id)));
    if (versions.some((version) => version.replace(/\d+$/, '0') !== target)) return ended();
    const kind = { $case: 'downgrade' as const, value: { action: Action.Cancel, version: '' } };
    proposer.attempt({ what: 'end the downgrade', kind, asLeader: true, ended });
  }
}
