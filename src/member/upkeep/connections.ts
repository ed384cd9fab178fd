import { listMembers } from '../../cluster/members.js';
import type { Store } from '../../store/store.js';
import type { Transport } from '../../transport/types.js';
import type { Duty, News } from './duty.js';

export interface ConnectionsParts {
  readonly self: bigint;
  readonly store: Store;
  readonly transport: Transport;
  /** Receives the current members, to forget all others. */
  readonly loop: { membersChanged(ids: ReadonlySet<bigint>): void };
}

/** Keeps connections to all other members, and only to those. */
export class Connections implements Duty {
  readonly #parts: ConnectionsParts;

  constructor(parts: ConnectionsParts) {
    this.#parts = parts;
  }

  hear(news: News): void {
    if (news.is !== 'members') return;
    const { self, store, transport, loop } = this.#parts;
    const members = listMembers(store.table('members'));
    // The table of a joining member is empty until it has applied its first entries.
    if (members.length === 0) return;
    loop.membersChanged(new Set(members.map(({ id }) => id)));
    const others = members.filter(({ id }) => id !== self);
    transport.setPeers(others.map(({ id, peerUrls }) => ({ id, peerUrls })));
  }
}
