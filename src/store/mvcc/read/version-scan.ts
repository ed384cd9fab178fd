import type { ByteString } from '../../../lib/index.js';
import type { Row } from '../backend/backend.js';
import { type Bounds, keyOfPast, pastBounds } from '../keys.js';
import type { TableAccess } from '../table-access.js';

/** One version of a key: a record of `latest` or `past`. */
export interface Version {
  readonly key: ByteString;
  readonly record: Buffer;
}

/**
 * Reads all versions of the keys within bounds in time slices, sorted by (key, revision). The store may change between
 * time slices; a version that moves from `latest` to `past` meanwhile is still returned exactly once. The caller must
 * prevent compaction from deleting the versions.
 */
export class VersionScan {
  readonly #tables: Pick<TableAccess, 'chunk'>;
  readonly #latestEnd: ByteString | undefined;
  readonly #pastEnd: ByteString | undefined;
  #latestFrom: ByteString;
  #pastFrom: ByteString;
  #done = false;

  constructor(tables: Pick<TableAccess, 'chunk'>, bounds: Bounds) {
    const past = pastBounds(bounds);
    this.#tables = tables;
    this.#latestFrom = bounds.start;
    this.#latestEnd = bounds.end;
    this.#pastFrom = past.start;
    this.#pastEnd = past.end;
  }

  get done(): boolean {
    return this.#done;
  }

  /** The next versions: up to `limit` from each table. */
  slice(limit: number): Version[] {
    const latest = this.#tables.chunk('latest', { start: this.#latestFrom, end: this.#latestEnd, limit });
    const past = this.#tables.chunk('past', { start: this.#pastFrom, end: this.#pastEnd, limit });
    const lastLatest = latest.resumeAfter;
    const lastPast = past.resumeAfter;
    const lastPastKey = lastPast === undefined ? undefined : keyOfPast(lastPast);

    // If one table's chunk ended early, the other must not get ahead of it: its further rows belong to a later slice.
    let old = past.rows.map(({ key, value }) => ({ key: keyOfPast(key), record: value }));
    let current = latest.rows;
    if (lastPastKey !== undefined && (lastLatest === undefined || lastPastKey <= lastLatest)) {
      current = latest.rows.filter(({ key }) => key < lastPastKey);
      this.#latestFrom = lastPastKey;
      this.#pastFrom = `${lastPast}\0`;
    } else if (lastLatest !== undefined) {
      old = old.filter(({ key }) => key <= lastLatest);
      this.#latestFrom = `${lastLatest}\0`;
      // Continue after the key, not at the first row that was left out: a version of an earlier key may still move from
      // `latest` to `past`.
      this.#pastFrom = pastBounds({ start: this.#latestFrom, end: undefined }).start;
    } else {
      this.#done = true;
    }
    return interleave(old, current);
  }
}

function interleave(past: readonly Version[], latest: readonly Row[]): Version[] {
  const versions: Version[] = [];
  let at = 0;
  for (const { key, value } of latest) {
    for (let old = past[at]; old !== undefined && old.key <= key; old = past[++at]) versions.push(old);
    versions.push({ key, record: value });
  }
  while (at < past.length) versions.push(past[at++] as Version);
  return versions;
}
