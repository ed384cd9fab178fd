/** Strings come first, so that nothing in them is changed. One that isn't closed ends with its line or the file. */
const TOKEN = new RegExp(
  [
    /"""(?:\\.?|[^\\])*?(?:"{3,5}|(?!.))/,
    /'''.*?(?:'{3,5}|(?!.))/,
    /"(?:\\[^\n]|[^"\n])*"?/,
    /'[^'\n]*'?/,
    // A NUL byte is the sign of a damaged file, and a carriage return may end the line: neither belongs to a comment.
    /#(?<comment>[^\0\r\n]*)/,
    /(?<comma>,)(?=[ \t]*\})/,
    /^(?<idKey>[ \t]*[ug]id[ \t]*=[ \t]*)(?<zeros>0+)(?=\d)/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gims',
);

/**
 * Blanks out what the TOML parser of confd 0.16 accepts beyond the standard: any bytes in a comment, a trailing comma in
 * an inline table, and leading zeros of `uid` and `gid`, which are decimal there too. All positions stay the same.
 */
export function withoutConfdSyntax(bytes: Buffer): Buffer {
  const result = Buffer.from(bytes);
  for (const { index, groups = {} } of bytes.toString('latin1').matchAll(TOKEN)) {
    const { comment, comma, idKey = '', zeros } = groups;
    const start = index + (comment === undefined ? idKey.length : 1);
    result.fill(' ', start, start + (comment ?? comma ?? zeros ?? '').length);
  }
  return result;
}
