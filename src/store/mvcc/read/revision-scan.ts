import type { ByteString } from '../../../lib/index.ts';
import type { Row } from '../backend/backend.ts';
import { type Bounds, endOfRun, keyOfRun, runBounds } from '../keys.ts';
import { modRevisionOf } from '../record.ts';
import type { TableReads } from '../table-access.ts';
import { recordAt, recordInRun, runOfLatest, runOfRow } from '../versions.ts';

/** Part of a {@link RevisionScan}. */
export interface ScannedRows {
  /** Keys with the records of their visible versions, sorted by key. */
  readonly visible: readonly Row[];
  /** Rows of `latest` that are too new. They were read nevertheless, so they count towards the size of a time slice. */
  readonly skipped: readonly Row[];
}

/**
 * Reads the keys within bounds as they were at one revision, in time slices. A slice contains whole keys, so the store
 * may change between slices. The caller must prevent compaction from deleting the versions.
 */
export class RevisionScan {
  readonly #tables: TableReads;
  readonly #revision: number;
  readonly #end: ByteString | undefined;
  /** The first key of the next slice; undefined after the last slice. */
  #start: ByteString | undefined;

  constructor(tables: TableReads, bounds: Bounds, revision: number) {
    this.#tables = tables;
    this.#revision = revision;
    this.#start = bounds.start;
    this.#end = bounds.end;
  }

  get done(): boolean {
    return this.#start === undefined;
  }

  /** The next keys, found among up to `limit` rows of `latest` and as many of `runs`. */
  slice(limit: number): ScannedRows {
    const start = this.#start;
    if (start === undefined) return { visible: [], skipped: [] };
    const runs = this.#tables.chunk('runs', { ...runBounds({ start, end: this.#end }), limit });
    // This key may have any number of further runs, so it is looked up instead.
    const cutKey = runs.resumeAfter === undefined ? undefined : keyOfRun(runs.resumeAfter);
    const end = cutKey ?? this.#end;
    const latest = this.#tables.chunk('latest', { start, end, limit });
    const isComplete = latest.resumeAfter === undefined;

    const { visible, skipped } = this.#fromLatest(latest.rows);
    const older = this.#fromRuns(runs.rows, isComplete ? end : `${latest.resumeAfter}\0`);
    if (isComplete && cutKey !== undefined) {
      const record = recordAt(this.#tables, cutKey, this.#revision);
      if (record !== undefined) older.push({ key: cutKey, value: record });
    }
    const lastKey = latest.resumeAfter ?? cutKey;
    this.#start = lastKey === undefined ? undefined : `${lastKey}\0`;
    // A key has at most one visible version, so no key is in both lists.
    return { visible: older.length === 0 ? visible : [...visible, ...older].sort(byKey), skipped };
  }

  #fromLatest(rows: readonly Row[]): { visible: Row[]; skipped: Row[] } {
    const visible: Row[] = [];
    const skipped: Row[] = [];
    for (const row of rows) {
      if (modRevisionOf(row.value) <= this.#revision) {
        visible.push(row);
        continue;
      }
      skipped.push(row);
      const record = recordInRun(this.#tables, row.key, runOfLatest(row.value), this.#revision);
      if (record !== undefined) visible.push({ key: row.key, value: record });
    }
    return { visible, skipped };
  }

  /** Ignores the keys from `end` on. */
  #fromRuns(rows: readonly Row[], end: ByteString | undefined): Row[] {
    const visible: Row[] = [];
    for (const row of rows) {
      if (endOfRun(row.key) <= this.#revision) continue;
      const key = keyOfRun(row.key);
      if (end !== undefined && key >= end) break;
      const record = recordInRun(this.#tables, key, runOfRow(row), this.#revision);
      if (record !== undefined) visible.push({ key, value: record });
    }
    return visible;
  }
}

function byKey(a: Row, b: Row): number {
  return a.key < b.key ? -1 : 1;
}
