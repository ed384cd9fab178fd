import type { Clock, Log } from '../../../lib/io/index.js';
import type { Requester } from '../../../proto/generated/member.js';
import type { AuthState } from '../../auth/index.js';
import { formatId, type Member, type RaftCluster } from '../../cluster/index.js';
import type { Transport } from '../../transport/index.js';
import type { BackgroundTask, MemberEvent } from '../consensus/events.js';
import type { RaftLoop } from '../consensus/raft-loop.js';
import { removedError } from '../directory/errors.js';
import type { PeerListener } from '../peers/peer-listener.js';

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
  readonly cluster: Pick<RaftCluster, 'members'>;
  readonly transport: Pick<Transport, 'setPeers'>;
  readonly loop: Pick<RaftLoop, 'membersChanged'>;
}

/** Keeps the transport's peers equal to the other members of the cluster. */
export class PeerUpdater implements BackgroundTask {
  readonly #deps: PeerUpdaterDeps;

  constructor(deps: PeerUpdaterDeps) {
    this.#deps = deps;
  }

  onEvent(event: MemberEvent): void {
    if (event.type !== 'members') return;
    const { self, transport, loop } = this.#deps;
    const members = this.#deps.cluster.members();
    // The table of a joining member is empty until it has applied its first entries.
    if (members.length === 0) return;
    loop.membersChanged(new Set(members.map(({ id }) => id)));
    const others = members.filter(({ id }) => id !== self);
    transport.setPeers(others.map(({ id, peerUrls }) => ({ id, peerUrls })));
  }
}

export interface RemovalMonitorDeps {
  readonly self: bigint;
  readonly options: { readonly electionMs: number };
  readonly clock: Clock;
  readonly cluster: Pick<RaftCluster, 'isRemoved'>;
  readonly loop: Pick<RaftLoop, 'isStopped'>;
  /** Halts the member. */
  readonly onFatalError: (error: unknown) => void;
}

/** Halts a member that has applied its own removal from the cluster. */
export class RemovalMonitor implements BackgroundTask {
  readonly #deps: RemovalMonitorDeps;
  #removed = false;

  constructor(deps: RemovalMonitorDeps) {
    this.#deps = deps;
  }

  onEvent(event: MemberEvent): void {
    const { self, options, clock, cluster, onFatalError, loop } = this.#deps;
    if (event.type !== 'members' || this.#removed || !cluster.isRemoved(self)) return;
    this.#removed = true;
    // Wait for an election timeout, so that the others can learn from their leader that the removal is committed.
    clock.schedule(options.electionMs, () => {
      if (!loop.isStopped) onFatalError(removedError(self));
    });
  }
}
