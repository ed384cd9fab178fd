import type { Client } from '../client/index.js';
import { type KeyRange, toBytes } from '../lib/index.js';
import { ChangesRequest, HistoryService } from '../proto/generated/history.js';
import { readSubtreeRanges } from './subtree-ranges.js';

/**
 * Finds the newest change that a host must have applied to be up to date at a revision. Results are cached by key
 * range.
 */
export class NewestChanges {
  readonly #client: Pick<Client, 'call'>;
  readonly #revision: number;
  readonly #since: number;
  readonly #cache = new Map<string, Promise<number>>();

  /** Changes before the revision `since` are ignored. */
  constructor(client: Pick<Client, 'call'>, revision: number, since = 0) {
    this.#client = client;
    this.#revision = revision;
    this.#since = since;
  }

  /**
   * The newest revision, from `since` to `revision`, that changed a key under one of these paths; 0 if there is none.
   */
  async in(subtrees: readonly string[]): Promise<number> {
    const revisions = await readSubtreeRanges(subtrees, (range) => {
      const cacheKey = JSON.stringify(range);
      const cached = this.#cache.get(cacheKey) ?? this.#newest(range);
      this.#cache.set(cacheKey, cached);
      return cached;
    });
    const newest = Math.max(0, ...revisions);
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
