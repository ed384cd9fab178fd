import { decodeText } from '../../../lib/text/index.ts';
import { EXIT, ExitError } from '../../exit-error.ts';

/** Maximum length of a line or a value on standard input. */
const MAX_BYTES = 64 * 1024 * 1024;

/** Reads a value that is all of standard input. */
export async function readWholeValue(chunks: AsyncIterable<Buffer | string>): Promise<Buffer> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const chunk of chunks) {
    parts.push(Buffer.from(chunk));
    size += Buffer.byteLength(chunk);
    if (size > MAX_BYTES)
      throw new ExitError(EXIT.invalidInput, 'the value on standard input is longer than 64 MiB');
  }
  return Buffer.concat(parts);
}

/** Yields the lines of a stream without their newlines. Text after the last newline is ignored. */
export async function* readLines(chunks: AsyncIterable<Buffer | string>): AsyncGenerator<string, void> {
  let pending: Buffer[] = [];
  let size = 0;
  for await (const chunk of chunks) {
    let rest = typeof chunk === 'string' ? Buffer.from(chunk, 'utf8') : chunk;
    for (let newline = rest.indexOf(10); newline >= 0; newline = rest.indexOf(10)) {
      yield decodeText(Buffer.concat([...pending, rest.subarray(0, newline)]), 'a line of standard input');
      pending = [];
      size = 0;
      rest = rest.subarray(newline + 1);
    }
    size += rest.length;
    if (size > MAX_BYTES)
      throw new ExitError(EXIT.invalidInput, 'a line of standard input is longer than 64 MiB');
    pending.push(rest);
  }
}

/**
 * Returns a function that reads the next line of a stream, without LF or CRLF. The last line needs no newline; at the end
 * of the stream, the function returns empty strings.
 */
export function lineReader(chunks: AsyncIterable<Buffer | string>): () => Promise<string> {
  const lines = readLines(withNewline(chunks));
  return async () => (await lines.next()).value?.replace(/\r$/, '') ?? '';
}

async function* withNewline(chunks: AsyncIterable<Buffer | string>): AsyncGenerator<Buffer | string, void> {
  yield* chunks;
  yield '\n';
}
