import type { Log } from '../../../lib/io/index.js';
import { DowngradeRequest_DowngradeAction as Action } from '../../../proto/generated/etcd_rpc.js';
import type { RaftCluster } from '../../cluster/index.js';
import type { Store } from '../../mvcc/index.js';
import type { RawNode } from '../../raft/index.js';
import { downgradeTarget } from '../apply/cluster-version.js';
import type { BackgroundTask, MemberEvent } from '../consensus/events.js';
import type { Proposer } from '../consensus/proposer.js';
import type { PeerClient } from '../peers/peer-client.js';

export interface DowngradeMonitorDeps {
  readonly self: bigint;
  readonly options: { readonly electionMs: number; readonly reportedVersion: string };
  readonly log: Log;
  readonly cluster: Pick<RaftCluster, 'members'>;
  readonly raft: Pick<RawNode, 'status'>;
  readonly store: Pick<Store, 'table'>;
  readonly proposer: Pick<Proposer, 'proposeInBackground'>;
  readonly peerClient: Pick<PeerClient, 'version'>;
}

/**
 * Logs what the operator must do during a downgrade. As in etcd, the leader ends the downgrade once all members have
 * the target version. confetd's data is the same for all versions, so a member only has to report that version.
 */
export class DowngradeMonitor implements BackgroundTask {
  readonly #deps: DowngradeMonitorDeps;
  #loggedTarget = '';
  #nextCheckMs = 0;
  #checking = false;

  constructor(deps: DowngradeMonitorDeps) {
    this.#deps = deps;
  }

  nextTickMs(): number {
    const isDowngrading = this.#loggedTarget !== '' || downgradeTarget(this.#deps.store) !== '';
    return isDowngrading ? this.#nextCheckMs : Number.POSITIVE_INFINITY;
  }

  onEvent(event: MemberEvent): void {
    const { self, log, options, raft, store } = this.#deps;
    if (event.type !== 'tick' || event.nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = event.nowMs + options.electionMs;
    const target = downgradeTarget(store);
    if (target !== this.#loggedTarget) {
      const enabled = `the cluster is ready to downgrade: restart each member with --reported-version=${target}, or run \`confetctl downgrade cancel\``;
      log.info({}, target === '' ? 'the downgrade has ended' : enabled);
      this.#loggedTarget = target;
    }
    if (target === '' || this.#checking || raft.status.leader !== self) return;
    this.#checking = true;
    const onSettled = () => {
      this.#checking = false;
    };
    // A member that doesn't respond is queried again at the next check.
    this.#finishIfComplete(target, onSettled).catch(onSettled);
  }

  async #finishIfComplete(target: string, onSettled: () => void): Promise<void> {
    const { self, options, cluster, peerClient, proposer } = this.#deps;
    const fetchVersion = async (id: bigint) =>
      id === self ? options.reportedVersion : await peerClient.version(id);
    const versions = await Promise.all(cluster.members().map(({ id }) => fetchVersion(id)));
    if (versions.some((version) => version.replace(/\d+$/, '0') !== target)) return onSettled();
    const kind = { $case: 'downgrade' as const, value: { action: Action.Cancel, version: '' } };
    proposer.proposeInBackground({ action: 'end the downgrade', kind, asLeader: true, onSettled });
  }
}
