import { Transform } from 'node:stream';

const LINE_FEED = 0x0a;
/** A longer line is passed on in parts. */
const MAX_LINE_BYTES = 256 * 1024 * 1024;

/**
 * Emits each line of its input as one buffer. This restores the HTTP chunks of a stream of the JSON gateway, one for each
 * message, which Node's client splits wherever a read from the socket ends.
 */
export function wholeLines(maxLineBytes = MAX_LINE_BYTES): Transform {
  let parts: Buffer[] = [];
  let bytes = 0;
  const emit = (): void => {
    const line = Buffer.concat(parts, bytes);
    parts = [];
    bytes = 0;
    if (line.length > 0) lines.push(line);
  };
  const lines = new Transform({
    // In object mode, lines that are waiting for the reader aren't joined.
    readableObjectMode: true,
    readableHighWaterMark: 1,
    transform(data: Buffer, _encoding, done) {
      for (let start = 0; start < data.length; ) {
        const lineFeed = data.indexOf(LINE_FEED, start);
        const end = lineFeed === -1 ? data.length : lineFeed + 1;
        parts.push(data.subarray(start, end));
        bytes += end - start;
        if (lineFeed !== -1 || bytes >= maxLineBytes) emit();
        start = end;
      }
      done();
    },
    flush(done) {
      emit();
      done();
    },
  });
  return lines;
}
