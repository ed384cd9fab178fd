/** A line and a column, both starting at 1; columns count UTF-16 code units. */
export interface TextPlace {
  readonly line: number;
  readonly column: number;
}

/** The line and column of an offset. */
export function placeAt(text: string, offset: number): TextPlace {
  const before = text.slice(0, offset);
  const lineStart = before.lastIndexOf('\n') + 1;
  return { line: before.split('\n').length, column: before.length - lineStart + 1 };
}

/** The position of the first byte that isn't valid UTF-8. */
export function placeOfBadByte(bytes: Buffer): TextPlace {
  // The replacement character may also be part of valid text, so the bytes are compared instead of searching for it.
  const again = Buffer.from(bytes.toString('utf8'), 'utf8');
  let at = 0;
  while (at < bytes.length && bytes[at] === again[at]) at++;
  return placeAt(bytes.toString('utf8', 0, at), at);
}
