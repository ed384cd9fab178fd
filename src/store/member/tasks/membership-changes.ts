import type { Clock, Log } from '../../../lib/io/index.ts';
import type { Requester } from '../../../proto/generated/member.ts';
import type { AuthState } from '../../auth/index.ts';
import { formatId, type Member, type RaftCluster } from '../../cluster/index.ts';
import type { Peer, Transport } from '../../transport/index.ts';
import type { BackgroundTask, MemberEvent } from '../consensus/events.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';
import type { PeerListener } from '../peers/peer-listener.ts';

// The background tasks that react to a change of the cluster's membership.

const UNAUTHENTICATED_PEERS =
  'authentication is enabled, but the peer port does not require a certificate that only members have: whoever can connect to it, or read its traffic, may be able to pose as a member and bypass users and roles. Use https:// in --listen-peer-urls, with --peer-trusted-ca-file, and with --peer-cert-allowed-cn if that CA also signs for clients; `confetctl certs init` creates all of this';

export interface MembershipLoggerDeps {
  readonly options: { readonly peerListener: PeerListener };
  readonly log: Log;
  readonly cluster: Pick<RaftCluster, 'members' | 'nameOf'>;
  readonly auth: Pick<AuthState, 'isEnabled'>;
}

/**
 * Logs each change of the membership, whether it arrives as an entry or in a snapshot. Warns when a cluster has users,
 * but doesn't authenticate its members.
 */
export class MembershipLogger implements BackgroundTask {
  readonly #deps: MembershipLoggerDeps;
  #members: readonly Member[];
  #wasUnprotected = false;

  constructor(deps: MembershipLoggerDeps) {
    this.#deps = deps;
    this.#members = deps.cluster.members();
  }

  onEvent(event: MemberEvent): void {
    if (event.type === 'members') this.#logChanges(event.requester);
    const { auth, options, log } = this.#deps;
    const isUnprotected = auth.isEnabled && this.#members.length > 1 && options.peerListener === 'open';
    if (isUnprotected && !this.#wasUnprotected) log.warn({}, UNAUTHENTICATED_PEERS);
    this.#wasUnprotected = isUnprotected;
  }

  #logChanges(requester: Requester | undefined): void {
    const { cluster, log } = this.#deps;
    const before = this.#members;
    this.#members = cluster.members();
    const logChange = ({ id, name, peerUrls, isLearner }: Member, message: string): void => {
      const fields = {
        member: formatId(id),
        name: name || undefined,
        peerUrls: peerUrls.join(),
        learner: isLearner || undefined,
        user: requester?.user || undefined,
        certificate: requester?.certificate || undefined,
        through: requester && cluster.nameOf(requester.member),
      };
      log.info(fields, message);
    };
    for (const member of this.#members) {
      const old = before.find(({ id }) => id === member.id);
      if (old === undefined) {
        logChange(member, 'a member was added');
        continue;
      }
      if (old.isLearner && !member.isLearner) logChange(member, 'a member was promoted');
      if (old.peerUrls.join() !== member.peerUrls.join()) logChange(member, 'a member has new peer URLs');
    }
    for (const old of before) {
      if (!this.#members.some(({ id }) => id === old.id)) logChange(old, 'a member was removed');
    }
  }
}

export interface PeerUpdaterDeps {
  readonly self: bigint;
  readonly requestTimeoutMs: number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly cluster: Pick<RaftCluster, 'members'>;
  readonly transport: Pick<Transport, 'activeSince' | 'setPeers'>;
  readonly loop: Pick<RaftLoop, 'membersChanged' | 'withRaft'>;
}

/**
 * Keeps the transport's peers equal to the other members of the cluster. A removed member remains a peer until it
 * disconnects, at most for the time that a request may take, so that it can finish the requests of its clients.
 */
export class PeerUpdater implements BackgroundTask {
  readonly #deps: PeerUpdaterDeps;
  #others: readonly Peer[] = [];
  #departing: readonly { readonly peer: Peer; readonly deadlineMs: number }[] = [];

  constructor(deps: PeerUpdaterDeps) {
    this.#deps = deps;
  }

  onEvent(event: MemberEvent): void {
    if (event.type === 'members') this.#membersChanged();
    else if (event.type === 'tick' && this.#dropDeparted(event.nowMs)) this.#update();
  }

  #membersChanged(): void {
    const { self, requestTimeoutMs, clock, cluster } = this.#deps;
    const members = cluster.members();
    // The table of a joining member is empty until it has applied its first entries.
    if (members.length === 0) return;
    const nowMs = clock.monotonicMs();
    const removed = this.#others.filter((peer) => !members.some(({ id }) => id === peer.id));
    const deadlineMs = nowMs + requestTimeoutMs;
    this.#departing = [...this.#departing, ...removed.map((peer) => ({ peer, deadlineMs }))];
    this.#others = members.filter(({ id }) => id !== self).map(({ id, peerUrls }) => ({ id, peerUrls }));
    this.#dropDeparted(nowMs);
    this.#update();
  }

  /** Returns whether there were any. */
  #dropDeparted(nowMs: number): boolean {
    const before = this.#departing.length;
    this.#departing = this.#departing.filter(
      ({ peer, deadlineMs }) => nowMs < deadlineMs && this.#deps.transport.activeSince(peer.id) !== undefined,
    );
    return this.#departing.length < before;
  }

  #update(): void {
    const { self, transport, loop } = this.#deps;
    const departing = this.#departing.map(({ peer }) => peer);
    const peers = [...this.#others, ...departing];
    loop.membersChanged(new Set([self, ...peers.map(({ id }) => id)]));
    loop.withRaft((raft) => raft.setDeparting(new Set(departing.map(({ id }) => id))));
    transport.setPeers(peers);
  }
}
