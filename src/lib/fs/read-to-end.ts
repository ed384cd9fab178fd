import { read } from 'node:fs';
import { promisify } from 'node:util';

const CHUNK_BYTES = 64 * 1024;
const readInPool = promisify(read);

/** Reads the rest of an open file without relying on its size, which files in /proc lack. Fails beyond `maxBytes`. */
export async function readToEnd(file: number, maxBytes: number, signal?: AbortSignal): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for (let length = 0; length <= maxBytes;) {
    signal?.throwIfAborted();
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const { bytesRead } = await readInPool(file, chunk, 0, CHUNK_BYTES, null);
    if (bytesRead === 0) return Buffer.concat(chunks);
    chunks.push(chunk.subarray(0, bytesRead));
    length += bytesRead;
  }
  throw new Error(`larger than ${maxBytes} bytes`);
}
