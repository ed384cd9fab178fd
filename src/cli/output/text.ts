import { byteText, goQuote as quote } from '../../lib/text/index.ts';

/** Formats text, or any bytes, like Go's `%q`. */
export function goQuote(bytes: Buffer | string): string {
  return quote(typeof bytes === 'string' ? bytes : byteText(bytes));
}

/** Formats bytes as with etcdctl's --hex, such as `\x6b\x31`. */
export function hexBytes(bytes: Buffer): string {
  return bytes.toString('hex').replace(/../g, '\\x$&');
}

/** Joins lines, and ends each with a newline. */
export function asLines(texts: readonly string[]): string {
  return texts.map((text) => `${text}\n`).join('');
}
