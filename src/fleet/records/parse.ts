import * as v from 'valibot';
import { MAX_NAME_LENGTH } from '../../lib/index.ts';
import { parseJson, printableLine, truncated } from '../../lib/text/index.ts';
import type { Entry } from '../api.ts';

/** A key below `/_confetd/` that makes no sense, and why, such as `it has no lease`. */
export class IgnoredRecord {
  readonly key: string;
  readonly reason: string;

  constructor(key: string, reason: string) {
    this.key = key;
    this.reason = reason;
  }

  /** The warning for an operator. The key may contain control characters. */
  get message(): string {
    return `${truncated(this.key, MAX_NAME_LENGTH)} is ignored: ${this.reason}`;
  }
}

export const NO_LEASE_REASON = 'it has no lease, so it was copied from another store or written by hand';

export const RevisionSchema = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/** The start of the year 10000. */
const MAX_TIME_MS = 253_402_300_800_000;

/** Unix time in milliseconds; 0 if it isn't known. A time that no date can show counts as unknown. */
export const TimeSchema = v.fallback(
  v.pipe(v.number(), v.integer(), v.minValue(0), v.ltValue(MAX_TIME_MS)),
  0,
);

const MAX_AUTHOR_LENGTH = 100;

/** Who has written a record, by the writer's own word: etcd doesn't record the author of a key. */
export const AuthorSchema = v.pipe(
  v.string(),
  v.transform((name) => printableLine(truncated(name, MAX_AUTHOR_LENGTH))),
);

type RecordEntry = Pick<Entry, 'key' | 'value' | 'modRevision'>;

/** A watched range is evaluated again after each change, in which only the changed keys get new entries. */
const parsedEntries = new WeakMap<RecordEntry, { readonly schema: unknown; readonly record: object }>();

/**
 * Parses the JSON of a record that another process has written. Unknown fields are ignored, since a newer version may add
 * some: see `hosts/protocol.ts`. A `revision` must be below the record's own, or it is of another history. Each entry is
 * parsed once, so callers must not modify the result.
 */
export function parseRecord<Schema extends v.GenericSchema<unknown, object>>(
  schema: Schema,
  entry: RecordEntry,
): v.InferOutput<Schema> | IgnoredRecord {
  const known = parsedEntries.get(entry);
  if (known?.schema === schema) return known.record;
  const record = parse(schema, entry);
  parsedEntries.set(entry, { schema, record });
  return record;
}

/** Like {@link parseRecord}, for a key that its writer gives a lease. */
export function parseLeased<Schema extends v.GenericSchema<unknown, object>>(
  schema: Schema,
  entry: RecordEntry & Pick<Entry, 'lease'>,
): v.InferOutput<Schema> | IgnoredRecord {
  return entry.lease === 0n ? new IgnoredRecord(entry.key, NO_LEASE_REASON) : parseRecord(schema, entry);
}

function parse(schema: v.GenericSchema<unknown, object>, { key, value, modRevision }: RecordEntry): object {
  const parsed = v.safeParse(schema, parseJson(value), { abortEarly: true });
  if (!parsed.success) return new IgnoredRecord(key, 'it is malformed, or of another version of confetd');
  const { output } = parsed;
  if ('revision' in output && typeof output.revision === 'number' && output.revision >= modRevision)
    return new IgnoredRecord(key, `it names revision ${output.revision}, but was written at ${modRevision}`);
  return output;
}
