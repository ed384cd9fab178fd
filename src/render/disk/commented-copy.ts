/**
 * The format of a copy that lies next to its destination. Some services load even the hidden files of an included
 * directory, as Caddy 2.6 and stunnel 5 do, so the copy must say nothing to them: it is Base64 in comment lines. It is never
 * empty either, because Caddy 2.6 refuses an empty file.
 */

const HEADER =
  '# confetd removes this file when a change has ended. It has the previous version, in Base64.\n';
/** Some parsers take the rest of a long line for a new one. */
const BYTES_PER_LINE = 150;
const LINE_LENGTH = '#\n'.length + (BYTES_PER_LINE / 3) * 4;

export function encodeCopy(content: Buffer): Buffer {
  let text = HEADER;
  for (let at = 0; at < content.length; at += BYTES_PER_LINE)
    text += `#${content.toString('base64', at, at + BYTES_PER_LINE)}\n`;
  return Buffer.from(text, 'latin1');
}

/** A copy that doesn't begin like the header is returned as it is: a rollback on a full disk decodes it in place. */
export function decodeCopy(copy: Buffer): Buffer {
  if (!HEADER.startsWith(copy.toString('latin1', 0, HEADER.length))) return copy;
  const content = Buffer.alloc(copy.length);
  let end = 0;
  for (let at = HEADER.length; at < copy.length; at += LINE_LENGTH)
    end += content.write(copy.toString('latin1', at + 1, at + LINE_LENGTH), end, 'base64');
  return content.subarray(0, end);
}
