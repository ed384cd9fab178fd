import { type ByteString, toBytes } from '../../lib/index.js';

/** Characters that Go escapes in JSON, because they could end a script in HTML. */
const UNSAFE = /[<>&\u2028\u2029]/g;

/** Formats a value like Go's encoding/json. */
export function goJson(value: unknown): string {
  const json = JSON.stringify(value);
  // Looking first takes a sixth of the time.
  if (json.search(UNSAFE) === -1) return json;
  return json.replace(UNSAFE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** As in Go, invalid UTF-8 is replaced with U+FFFD. */
export function goJsonOfBytes(bytes: Buffer | ByteString): string {
  return goJson((typeof bytes === 'string' ? toBytes(bytes) : bytes).toString('utf8'));
}
