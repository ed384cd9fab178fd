import { createHash } from 'node:crypto';
import type { ByteString } from '../../lib/index.js';
import { StoredAuthor } from '../../proto/generated/store.js';
import type { Stamp } from './events.js';
import { revisionAt, revisionBytes } from './keys.js';
import type { TableAccess } from './table-access.js';
import type { Origin } from './types.js';

/*
 * Table `authors` numbers everyone who has ever made a revision, so that an event names its author in one or two bytes.
 * It has two rows for each: `n` and the number → StoredAuthor; `d` and the digest of that StoredAuthor → the number.
 * Numbers start at 0 and are never used again.
 */
const NUMBER = 'n';
const DIGEST = 'd';

/** Authors whose numbers are kept in memory. */
const MAX_KNOWN = 1_000;

/** Finds the numbers of authors. An instance belongs to one state and must not be used with another. */
export class Authors {
  readonly #known = new Map<string, number>();
  #last: Origin | undefined;
  #lastNumber = 0;

  /** What the first event of a revision records. Adds the author if it is a new one. */
  stamp(rows: TableAccess, origin: Origin): Stamp {
    if (this.#last === undefined || !isSameAuthor(this.#last, origin)) {
      this.#lastNumber = this.#numberOf(rows, origin);
      this.#last = origin;
    }
    return { timeMs: origin.timeMs, author: this.#lastNumber };
  }

  #numberOf(rows: TableAccess, { user, certificate, member, byMember }: Origin): number {
    const author = StoredAuthor.encode({ user, certificate, member, byMember }).finish();
    const name = author.toString('latin1');
    let number = this.#known.get(name);
    if (number === undefined) {
      number = findOrAdd(rows, author);
      if (this.#known.size >= MAX_KNOWN) this.#known.clear();
      this.#known.set(name, number);
    }
    return number;
  }
}

/** Every put compares its author with the one before, which is usually the same. */
function isSameAuthor(a: Origin, b: Origin): boolean {
  return (
    a.member === b.member && a.byMember === b.byMember && a.user === b.user && a.certificate === b.certificate
  );
}

function findOrAdd(rows: TableAccess, author: Buffer): number {
  const digest = DIGEST + createHash('sha256').update(author).digest().toString('latin1');
  const found = rows.get('authors', digest);
  if (found !== undefined) return revisionAt(found.toString('latin1'), 0);
  const [last] = rows.range('authors', { start: NUMBER, end: undefined, limit: 1, reverse: true });
  const number = last === undefined ? 0 : revisionAt(last.key, NUMBER.length) + 1;
  rows.put('authors', numberKey(number), author);
  rows.put('authors', digest, Buffer.from(revisionBytes(number), 'latin1'));
  return number;
}

function numberKey(number: number): ByteString {
  return NUMBER + revisionBytes(number);
}

/** The origin of a revision, from what its first event records; undefined if that isn't known. */
export function readOrigin(rows: Pick<TableAccess, 'get'>, { timeMs, author }: Stamp): Origin | undefined {
  const row = timeMs === 0 ? undefined : rows.get('authors', numberKey(author));
  return row === undefined ? undefined : { ...StoredAuthor.decode(row), timeMs };
}
