import { MAX_DOCUMENT_BYTES } from '../../../../../../lib/documents/index.ts';
import { decodeText } from '../../../../../../lib/text/index.ts';
import { failure } from '../../../../../exit-error.ts';
import { parseKeys } from '../input.ts';

/** Of the lines that arrive together, only the last ones are parsed, so that a flood doesn't block the process. */
const MAX_LINES = 100;

/** Whoever can name a container or a service must not be able to replace the key of another. */
const INVALID_NAME = /\p{Cc}|\p{Cs}|(?:^|\/)\.{0,2}(?:\/|$)/u;

/** All keys that a source has at one time. */
export type List = ReadonlyMap<string, string>;

/** Parses one line of a source, or the whole output of a run. An error never quotes a value. */
export async function parseList(
  bytes: Buffer,
  prefix: string,
  name: 'line' | 'output',
  onSkipped: (entry: string) => void,
): Promise<List> {
  const text = decodeText(bytes, `its ${name}`);
  // An indented {} is a part of a larger document, and must not count as an empty list.
  if (name === 'line' && !(text.startsWith('{') && text.trimEnd().endsWith('}')))
    throw failure("a line isn't a JSON object: print each list on one line, as jq -c does");
  const isJson = name === 'line' || /^\s*\{\s*"/.test(text);
  const acceptsName = (entry: string): boolean => {
    if (!INVALID_NAME.test(entry.startsWith('/') ? entry.slice(1) : entry)) return true;
    onSkipped(entry);
    return false;
  };
  return (await parseKeys(text, prefix, { name: `its ${name}`, isJson, acceptsName })).keys;
}

/** Collects the bytes of one list. */
export class ListBuffer {
  #chunks: Buffer[] = [];
  #size = 0;

  /** Throws if the list gets too large. */
  push(chunk: Buffer): void {
    this.#size += chunk.length;
    if (this.#size > MAX_DOCUMENT_BYTES)
      throw failure(
        `a list is larger than ${MAX_DOCUMENT_BYTES >> 20} MiB: divide it among several prefixes`,
      );
    this.#chunks.push(chunk);
  }

  /** Like {@link push}, but takes out the lines that the chunk completes, except blank ones. */
  *lines(chunk: Buffer): Generator<Buffer, void> {
    let skipped = chunk.length;
    for (let count = 0; count <= MAX_LINES && skipped >= 0; count++)
      skipped = chunk.subarray(0, skipped).lastIndexOf('\n');
    if (skipped >= 0) this.take();
    let start = skipped + 1;
    for (let end = chunk.indexOf('\n', start); end >= 0; end = chunk.indexOf('\n', start)) {
      this.push(chunk.subarray(start, end));
      start = end + 1;
      const line = this.take();
      if (line.some((byte) => byte > 0x20)) yield line;
    }
    this.push(chunk.subarray(start));
  }

  take(): Buffer {
    const bytes = Buffer.concat(this.#chunks);
    [this.#chunks, this.#size] = [[], 0];
    return bytes;
  }
}
