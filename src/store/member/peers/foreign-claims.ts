import { isRestoredTerm } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type { Hello } from '../../../proto/generated/peer.ts';
import type { RaftCluster } from '../../cluster/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { MemberIdentity } from '../directory/identity.ts';

/** How long a call counts. A member that is rejected calls again about once a second. */
const CLAIM_MS = 10_000;
const MAX_ADDRESS_CHARS = 100;

export interface ForeignClaimsDeps {
  readonly identity: Pick<MemberIdentity, 'clusterId'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly cluster: Pick<RaftCluster, 'isRemoved' | 'isSingleMember'>;
  readonly raft: Pick<RawNode, 'term'>;
}

/**
 * Notices that another cluster takes this sole member for one of its own. That happens when the first host of a cluster
 * is reinstalled: its original settings found an empty cluster, often with the same IDs as the old one. After a restore
 * or --force-new-cluster, the operator has chosen this member's keys, so the calls of the old members don't count.
 */
export class ForeignClaims {
  readonly #deps: ForeignClaimsDeps;
  #last: { readonly address: string; readonly atMs: number } | undefined;

  constructor(deps: ForeignClaimsDeps) {
    this.#deps = deps;
  }

  /** The address of the latest caller; undefined if there has been none of late. */
  get claimedBy(): string | undefined {
    if (this.#last === undefined || !this.#isSoleFounder()) return undefined;
    return this.#deps.clock.monotonicMs() - this.#last.atMs < CLAIM_MS ? this.#last.address : undefined;
  }

  onCalled(caller: Hello): void {
    const { identity, clock, cluster } = this.#deps;
    // A caller that has never been connected to a member has no working cluster: it is a new host that wants to join.
    if (!this.#isSoleFounder() || caller.references.length === 0) return;
    if (caller.clusterId === identity.clusterId && cluster.isRemoved(caller.memberId)) return;
    this.#last = { address: addressOf(caller), atMs: clock.monotonicMs() };
  }

  #isSoleFounder(): boolean {
    const { cluster, raft } = this.#deps;
    return cluster.isSingleMember() && !isRestoredTerm(raft.term);
  }
}

/** The URLs are untrusted, and operators will read the result, so only a host and a port are kept. */
function addressOf({ peerUrls: [url = ''] }: Hello): string {
  const host = URL.canParse(url) ? new URL(url).host : '';
  return host.slice(0, MAX_ADDRESS_CHARS) || 'an unknown address';
}
