import type { Client } from '../client/index.js';
import { type KeyRange, toBytes, withoutReserved } from '../lib/index.js';
import { ChangesRequest, HistoryService } from '../proto/generated/history.js';
import { keyRanges } from '../render/backends/index.js';

/** Finds out which change a host must have seen to be up to date with a revision. */
export class NewestChanges {
  readonly #client: Pick<Client, 'call'>;
  readonly #revision: number;
  readonly #since: number;
  readonly #found = new Map<string, Promise<number>>();

  /** Changes before `since` don't matter. */
  constructor(client: Pick<Client, 'call'>, revision: number, since = 0) {
    this.#client = client;
    this.#revision = revision;
    this.#since = since;
  }

  /** The newest revision, from `since` to `revision`, that changed a key in the subtrees; 0 if there is none. */
  async in(subtrees: readonly string[]): Promise<number> {
    // The reports themselves change no host's files.
    const revisions = keyRanges(subtrees)
      .flatMap(withoutReserved)
      .map((range) => {
        const name = JSON.stringify(range);
        const found = this.#found.get(name) ?? this.#newest(range);
        this.#found.set(name, found);
        return found;
      });
    const newest = Math.max(0, ...(await Promise.all(revisions)));
    return newest < this.#since ? 0 : newest;
  }

  async #newest({ key, end }: KeyRange): Promise<number> {
    const request = { key: toBytes(key), rangeEnd: toBytes(end), revision: this.#revision, limit: 1 };
    let next: ChangesRequest['next'];
    do {
      const response = await this.#client.call(
        HistoryService.changes,
        ChangesRequest.fromPartial({ ...request, next }),
        'read',
      );
      const [change] = response.changes;
      if (change !== undefined) return change.revision;
      next = response.next;
    } while (next !== undefined && next.revision >= this.#since);
    return 0;
  }
}
