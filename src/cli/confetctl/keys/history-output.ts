import { authorText, type NamedAuthor } from '../../../lib/text/index.js';
import { type ChangeOrigin, type KeyChange, KeyChange_Kind } from '../../../proto/generated/history.js';
import { hexId } from '../../output/columns.js';
import { jsonLine } from '../../output/json-line.js';
import { table } from '../../output/table.js';
import { asLines, goQuote, hexBytes } from '../../output/text.js';

export interface ChangeOptions {
  readonly hex: boolean;
  /** Whether to name the key of each change. */
  readonly withKeys: boolean;
}

/** What follows the last change that was shown. */
export interface HistoryEnd {
  readonly more: boolean;
  /** 0 if nothing was compacted. */
  readonly compactRevision: number;
}

/** Longer values are cut to this many bytes. */
const SHOWN_BYTES = 60;
/** What is shown of the common beginning of two long values. */
const CONTEXT_BYTES = 15;

const HEAD = ['revision', 'time', 'author', 'key', 'change'];
const KEY_COLUMN = HEAD.indexOf('key');

/** One line for each change, with aligned columns. */
export function changeLines(changes: readonly KeyChange[], options: ChangeOptions): string {
  const rows = changes.map((change) => changeRow(change, options));
  const widths = HEAD.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const padded = (cell: string, column: number) => cell.padEnd(widths[column] ?? 0);
  return asLines(rows.map((row) => row.map(padded).join('  ').trimEnd()));
}

export function changesTable(changes: readonly KeyChange[], options: ChangeOptions): string {
  const head = HEAD.filter((_, column) => options.withKeys || column !== KEY_COLUMN);
  return table(
    head,
    changes.map((change) => changeRow(change, options)),
    'left',
  );
}

/** Keys and values are in base64, as in the output of `get`. */
export function changesJson(changes: readonly KeyChange[], { more, compactRevision }: HistoryEnd): string {
  const json = {
    changes: changes.map(({ kind, key, revision, value, previousValue, origin }) => ({
      revision,
      type: TYPES[kind] ?? String(kind),
      key,
      value,
      prev_value: previousValue,
      ...(origin === undefined
        ? {}
        : {
            time: new Date(origin.timeMs).toISOString(),
            user: origin.user,
            certificate: origin.certificate,
            member: hexId(origin.member),
            member_name: origin.memberName,
            by_member: origin.byMember,
          }),
    })),
    more,
    compact_revision: compactRevision,
  };
  return jsonLine(json);
}

const TYPES: Readonly<Record<number, string>> = {
  [KeyChange_Kind.PUT]: 'put',
  [KeyChange_Kind.DELETE]: 'delete',
  [KeyChange_Kind.LEASE_END]: 'lease_end',
};

/** Says why there are no further changes in the output; empty if there are none at all. */
export function historyEnd(count: number, { more, compactRevision }: HistoryEnd): string {
  if (more) return 'there are older changes: --limit 0 shows all\n';
  if (compactRevision > 0) return `older changes were compacted at revision ${compactRevision}\n`;
  return count === 0 ? 'no changes\n' : '';
}

function changeRow(change: KeyChange, { hex, withKeys }: ChangeOptions): string[] {
  const { revision, origin, key } = change;
  const show = hex ? hexBytes : goQuote;
  return [
    String(revision),
    origin === undefined ? 'unknown time' : localTime(origin.timeMs),
    origin === undefined ? 'unknown author' : authorText(namedAuthor(origin)),
    ...(withKeys ? [hex ? hexBytes(key) : quotedIfNeeded(key)] : []),
    whatChanged(change, show),
  ];
}

/** Quotes only keys that contain unprintable characters. */
function quotedIfNeeded(key: Buffer): string {
  const text = key.toString();
  const quoted = goQuote(key);
  return quoted === `"${text}"` ? text : quoted;
}

function namedAuthor(origin: ChangeOrigin): NamedAuthor {
  return { ...origin, member: origin.memberName || `member ${hexId(origin.member)}` };
}

/** Such as `2026-12-23 03:12:07`, in the local time zone. */
function localTime(unixMs: number): string {
  // Sweden writes dates as in ISO 8601.
  return new Date(unixMs).toLocaleString('sv-SE');
}

function whatChanged({ kind, value, previousValue }: KeyChange, show: (bytes: Buffer) => string): string {
  const { before, after } = excerpts(previousValue, value, show);
  if (kind === KeyChange_Kind.PUT) return before === undefined ? `created: ${after}` : `${before} → ${after}`;
  const deleted = kind === KeyChange_Kind.LEASE_END ? 'deleted (lease ended)' : 'deleted';
  return before === undefined ? deleted : `${deleted}: ${before}`;
}

/** The parts of two values that show how they differ; both are complete if they are short. */
function excerpts(
  before: Buffer | undefined,
  after: Buffer | undefined,
  show: (bytes: Buffer) => string,
): { before: string | undefined; after: string | undefined } {
  const isLong = Math.max(before?.length ?? 0, after?.length ?? 0) > SHOWN_BYTES;
  const common = isLong && before !== undefined && after !== undefined ? commonLength(before, after) : 0;
  const excerpt = (value: Buffer | undefined): string | undefined => {
    if (value === undefined) return undefined;
    const from = characterAt(value, Math.max(0, common - CONTEXT_BYTES));
    const to = value.length - from <= SHOWN_BYTES ? value.length : characterAt(value, from + SHOWN_BYTES);
    const text = `${from > 0 ? '…' : ''}${show(value.subarray(from, to))}${to < value.length ? '…' : ''}`;
    return from > 0 || to < value.length ? `${text} (${value.length} bytes)` : text;
  };
  return { before: excerpt(before), after: excerpt(after) };
}

function commonLength(a: Buffer, b: Buffer): number {
  let length = 0;
  while (length < a.length && length < b.length && a[length] === b[length]) length++;
  return length === a.length && length === b.length ? 0 : length;
}

/** The start of the UTF-8 character that contains this byte. */
function characterAt(bytes: Buffer, at: number): number {
  let start = at;
  while (start > 0 && at - start < 3 && ((bytes[start] ?? 0) & 0xc0) === 0x80) start--;
  return start;
}
