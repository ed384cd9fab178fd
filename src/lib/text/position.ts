/** A line and a column, both starting at 1; columns count UTF-16 code units. */
export interface TextPosition {
  readonly line: number;
  readonly column: number;
}

/** The line and column of an offset. */
export function positionAt(text: string, offset: number): TextPosition {
  const before = text.slice(0, offset);
  const lineStart = before.lastIndexOf('\n') + 1;
  return { line: before.split('\n').length, column: before.length - lineStart + 1 };
}

/** The position of the first byte that isn't valid UTF-8. */
export function invalidUtf8Position(bytes: Buffer): TextPosition {
  // The replacement character may also be part of valid text, so the bytes are compared instead of searching for it.
  const reencoded = Buffer.from(bytes.toString('utf8'), 'utf8');
  let at = 0;
  while (at < bytes.length && bytes[at] === reencoded[at]) at++;
  return positionAt(bytes.toString('utf8', 0, at), at);
}
