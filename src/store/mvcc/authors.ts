import { createHash } from 'node:crypto';
import type { ByteString } from '../../lib/index.ts';
import { StoredAuthor } from '../../proto/generated/store.ts';
import type { Stamp } from './events.ts';
import { revisionAt, revisionBytes } from './keys.ts';
import type { TableAccess } from './table-access.ts';
import type { Origin } from './types.ts';

/*
 * Table `authors` assigns a number to every author of a revision, so that an event can refer to its author in one or
 * two bytes. There are two rows per author: `n` + number → StoredAuthor, and `d` + SHA-256 of the StoredAuthor →
 * number. Numbers start at 0 and are never reused.
 */
const NUMBER_PREFIX = 'n';
const DIGEST_PREFIX = 'd';

/** Maximum size of the cache of author numbers. */
const MAX_CACHED_AUTHORS = 1_000;

/** Interns authors. An instance caches the numbers of one state and must not be used with another. */
export class Authors {
  readonly #cache = new Map<string, number>();
  #last: Origin | undefined;
  #lastNumber = 0;

  /**
   * Returns what the first event of a revision records of its origin, and stores the author if it is new.
   */
  stamp(rows: TableAccess, origin: Origin): Stamp {
    if (this.#last === undefined || !isSameAuthor(this.#last, origin)) {
      this.#lastNumber = this.#intern(rows, origin);
      this.#last = origin;
    }
    return { timeMs: origin.timeMs, author: this.#lastNumber, message: origin.message };
  }

  #intern(rows: TableAccess, { user, certificate, account, member, isInternal }: Origin): number {
    const author = StoredAuthor.encode({ user, certificate, account, member, byMember: isInternal }).finish();
    const cacheKey = author.toString('latin1');
    let number = this.#cache.get(cacheKey);
    if (number === undefined) {
      number = findOrAdd(rows, author);
      if (this.#cache.size >= MAX_CACHED_AUTHORS) this.#cache.clear();
      this.#cache.set(cacheKey, number);
    }
    return number;
  }
}

/** Every put compares its author with the one before, which is usually the same. */
function isSameAuthor(a: Origin, b: Origin): boolean {
  return (
    a.member === b.member &&
    a.isInternal === b.isInternal &&
    a.user === b.user &&
    a.account === b.account &&
    a.certificate === b.certificate
  );
}

function findOrAdd(rows: TableAccess, author: Buffer): number {
  const digest = DIGEST_PREFIX + createHash('sha256').update(author).digest().toString('latin1');
  const found = rows.get('authors', digest);
  if (found !== undefined) return revisionAt(found.toString('latin1'), 0);
  const [last] = rows.range('authors', { start: NUMBER_PREFIX, end: undefined, limit: 1, reverse: true });
  const number = last === undefined ? 0 : revisionAt(last.key, NUMBER_PREFIX.length) + 1;
  rows.put('authors', numberKey(number), author);
  rows.put('authors', digest, Buffer.from(revisionBytes(number), 'latin1'));
  return number;
}

function numberKey(number: number): ByteString {
  return NUMBER_PREFIX + revisionBytes(number);
}

/**
 * Resolves the stamp in a revision's first event; undefined if the revision has no recorded origin.
 */
export function readOrigin(
  rows: Pick<TableAccess, 'get'>,
  { timeMs, author, message }: Stamp,
): Origin | undefined {
  const row = timeMs === 0 ? undefined : rows.get('authors', numberKey(author));
  if (row === undefined) return undefined;
  const { user, certificate, account, member, byMember } = StoredAuthor.decode(row);
  return { user, certificate, account, member, isInternal: byMember, timeMs, message };
}
