import type { ByteString } from '../../lib/index.ts';
import { decodeUtf8 } from '../api/bytes.ts';
import { lineEndingOf } from './line-endings.ts';

/** Longer values are truncated, because a browser takes seconds to lay out megabytes. */
export const MAX_SHOWN_BYTES = 20_000;

/** Says why a textarea can't hold a value as it is; undefined if it can. */
export function whyNotEditable(value: ByteString): string | undefined {
  if (value.length > MAX_SHOWN_BYTES) return `has more than ${MAX_SHOWN_BYTES.toLocaleString('en')} bytes`;
  const text = decodeUtf8(value);
  if (text === undefined) return "isn't UTF-8";
  if (/[^\P{Cc}\r\n\t]|\r(?!\n)/u.test(text)) return 'has control characters';
  return lineEndingOf(text) === 'mixed' ? 'has mixed line endings' : undefined;
}
