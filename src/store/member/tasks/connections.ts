import type { Duty, News } from '../consensus/events.js';
import type { Serving } from '../serving.js';

/** Keeps connections to all other members, and only to those. */
export class Connections implements Duty {
  readonly #parts: Serving;

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  hear(news: News): void {
    if (news.is !== 'members') return;
    const { self, transport, loop } = this.#parts;
    const members = this.#parts.members();
    // The table of a joining member is empty until it has applied its first entries.
    if (members.length === 0) return;
    loop.membersChanged(new Set(members.map(({ id }) => id)));
    const others = members.filter(({ id }) => id !== self);
    transport.setPeers(others.map(({ id, peerUrls }) => ({ id, peerUrls })));
  }
}
