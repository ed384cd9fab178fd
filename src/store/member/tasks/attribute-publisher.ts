import type { Log } from '../../../lib/io/index.ts';
import { getMember } from '../../cluster/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { RawNode } from '../../raft/index.ts';
import { CLUSTER_VERSION, CLUSTER_VERSION_ROW } from '../apply/cluster-version.ts';
import type { BackgroundTask, MemberEvent } from '../consensus/events.ts';
import type { Proposer } from '../consensus/proposer.ts';
import type { MemberIdentity } from '../directory/identity.ts';
import type { RequestKind } from '../log/entry-codec.ts';

export interface AttributePublisherDeps {
  readonly identity: Pick<MemberIdentity, 'memberId' | 'name'>;
  readonly options: { readonly electionMs: number; readonly clientUrls: readonly string[] };
  readonly log: Log;
  readonly raft: Pick<RawNode, 'status'>;
  readonly store: Pick<Store, 'table'>;
  readonly proposer: Pick<Proposer, 'proposeInBackground'>;
}

/**
 * Publishes this member's attributes (its name and client URLs) and a new cluster's version, until the cluster has
 * them.
 */
export class AttributePublisher implements BackgroundTask {
  readonly #deps: AttributePublisherDeps;
  #isLeader = false;
  #publishing = false;
  /** Whether the last check found nothing to publish. */
  #isPublished = false;
  #nextCheckMs = 0;

  constructor(deps: AttributePublisherDeps) {
    this.#deps = deps;
  }

  nextTickMs(): number {
    return this.#isPublished ? Number.POSITIVE_INFINITY : this.#nextCheckMs;
  }

  onEvent(event: MemberEvent): void {
    if (event.type === 'leader') {
      this.#isLeader = event.state.leader === this.#deps.identity.memberId;
    } else if (event.type === 'tick') {
      if (event.nowMs < this.#nextCheckMs) return;
      this.#nextCheckMs = event.nowMs + this.#deps.options.electionMs;
    } else if (event.type !== 'members') return;
    // This also runs when the members change: a joining member finds itself in the log only after it has learned the
    // leader.
    this.#publish();
  }

  #publish(): void {
    const { identity, store, raft } = this.#deps;
    const { clientUrls } = this.#deps.options;
    this.#isPublished = !this.#publishing && raft.status.leader !== 0n;
    if (!this.#isPublished) return;
    const { memberId: member, name } = identity;
    const published = getMember(store.table('members'), member);
    if (
      published !== undefined &&
      (published.name !== name || published.clientUrls.join() !== clientUrls.join())
    ) {
      if (published.name !== '' && published.name !== name)
        this.#deps.log.warn({}, `--name ${name} renames this member, whose name was ${published.name}`);
      const value = { member, name, clientUrls: [...clientUrls] };
      this.#propose("publish this member's attributes", { $case: 'memberAttributes', value });
    }
    if (this.#isLeader && store.table('meta').get(CLUSTER_VERSION_ROW)?.toString() !== CLUSTER_VERSION) {
      this.#propose('set the cluster version', {
        $case: 'clusterVersion',
        value: { version: CLUSTER_VERSION },
      });
    }
  }

  #propose(action: string, kind: RequestKind): void {
    this.#publishing = true;
    this.#isPublished = false;
    this.#deps.proposer.proposeInBackground({
      action,
      kind,
      onSettled: () => {
        this.#publishing = false;
      },
    });
  }
}
