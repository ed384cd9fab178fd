// How `history` and `apply` show the change of a key.

import { goQuote } from './text.ts';

/** Longer values are truncated to this many bytes. */
const MAX_VALUE_BYTES = 60;
/** Number of bytes that are shown before the first difference between two long values. */
const CONTEXT_BYTES = 15;

/** Quotes only keys that contain unprintable characters. */
export function quotedIfNeeded(key: Buffer): string {
  const text = key.toString();
  const quoted = goQuote(key);
  return quoted === `"${text}"` ? text : quoted;
}

/** Extracts the parts of two values around their first difference. Short values are shown whole. */
export function excerpts(
  before: Buffer | undefined,
  after: Buffer | undefined,
  format: (bytes: Buffer) => string,
): { before: string | undefined; after: string | undefined } {
  const isLong = Math.max(before?.length ?? 0, after?.length ?? 0) > MAX_VALUE_BYTES;
  const common =
    isLong && before !== undefined && after !== undefined ? commonPrefixLength(before, after) : 0;
  const excerpt = (value: Buffer | undefined): string | undefined => {
    if (value === undefined) return undefined;
    const from = characterStart(value, Math.max(0, common - CONTEXT_BYTES));
    const to =
      value.length - from <= MAX_VALUE_BYTES ? value.length : characterStart(value, from + MAX_VALUE_BYTES);
    const text = `${from > 0 ? '…' : ''}${format(value.subarray(from, to))}${to < value.length ? '…' : ''}`;
    return from > 0 || to < value.length ? `${text} (${value.length} bytes)` : text;
  };
  return { before: excerpt(before), after: excerpt(after) };
}

function commonPrefixLength(a: Buffer, b: Buffer): number {
  let length = 0;
  while (length < a.length && length < b.length && a[length] === b[length]) length++;
  return length === a.length && length === b.length ? 0 : length;
}

/** Returns the offset of the UTF-8 character that contains this byte. */
function characterStart(bytes: Buffer, offset: number): number {
  let start = offset;
  while (start > 0 && offset - start < 3 && ((bytes[start] ?? 0) & 0xc0) === 0x80) start--;
  return start;
}
