import * as v from 'valibot';
import type { SourcePosition } from '../../backends/index.ts';
import type { Entry } from '../api.ts';
import { IgnoredRecord, parseRecord, RevisionSchema } from '../records/parse.ts';

const PositionSchema = v.object({
  origin: v.string(),
  revision: v.pipe(RevisionSchema, v.minValue(1)),
  /** The revision with which the record was created; 0 if that was in another store. */
  startedAt: v.optional(RevisionSchema, 0),
  /** The host that has last run the hook with success; '' if none has. */
  host: v.optional(v.string(), ''),
});

/** The value of `hooks/positions/ID`. */
export type PositionRecord = v.InferOutput<typeof PositionSchema>;

/** A position in the future is ignored, because it would suppress the hook until the store reaches it. */
export function parsePosition(entry: Entry): PositionRecord | IgnoredRecord {
  const record = parseRecord(PositionSchema, entry);
  if (record instanceof IgnoredRecord) return record;
  // Count the revision that saved the position as delivered: it has no event, and each save would otherwise need another.
  return entry.modRevision === record.revision + 1 ? { ...record, revision: entry.modRevision } : record;
}

export function isAfter(position: SourcePosition, other: SourcePosition): boolean {
  return position.origin === other.origin && position.revision > other.revision;
}
