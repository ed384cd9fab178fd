import { getMember } from '../../cluster/index.js';
import { CLUSTER_VERSION_ROW } from '../apply/apply.js';
import type { Duty, News } from '../consensus/events.js';
import type { RequestKind } from '../log/entry-codec.js';
import type { Serving } from '../serving.js';

/**
 * The version of the cluster in its state and in snapshots. No etcd starts with the data of a cluster that is newer than
 * itself, so this is the oldest version that can read the data. What clients are told is another matter: see ApiVersions.
 */
export const CLUSTER_VERSION = '3.4.0';

/** Publishes this member's name and client URLs, and a new cluster's version, if the cluster doesn't know them. */
export class Introduction implements Duty {
  readonly #parts: Serving;
  #leading = false;
  #publishing = false;
  #nextMs = 0;

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  hear(news: News): void {
    if (news.is === 'leader') {
      this.#leading = news.state.leader === this.#parts.identity.memberId;
    } else if (news.is === 'tick') {
      if (news.nowMs < this.#nextMs) return;
      this.#nextMs = news.nowMs + this.#parts.options.electionMs;
    }
    // Also when the members change: a joining member finds its own row in the log, after it has learned who leads.
    this.#publish();
  }

  #publish(): void {
    const { identity, store, raft } = this.#parts;
    const { clientUrls } = this.#parts.options;
    if (this.#publishing || raft.status.leader === 0n) return;
    const { memberId: member, name } = identity;
    const known = getMember(store.table('members'), member);
    if (known !== undefined && (known.name !== name || known.clientUrls.join() !== clientUrls.join())) {
      if (known.name !== '' && known.name !== name)
        this.#parts.log.warn({}, `--name ${name} renames this member, whose name was ${known.name}`);
      const value = { member, name, clientUrls: [...clientUrls] };
      this.#propose('make itself known', { $case: 'memberAttributes', value });
    }
    if (this.#leading && store.table('meta').get(CLUSTER_VERSION_ROW)?.toString() !== CLUSTER_VERSION) {
      this.#propose('set the cluster version', {
        $case: 'clusterVersion',
        value: { version: CLUSTER_VERSION },
      });
    }
  }

  #propose(what: string, kind: RequestKind): void {
    this.#publishing = true;
    this.#parts.proposer.attempt({
      what,
      kind,
      ended: () => {
        this.#publishing = false;
      },
    });
  }
}
