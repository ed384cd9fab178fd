// The tables of sockets in /proc/PID/net.
import type { FileHandle } from 'node:fs/promises';
import { endianness } from 'node:os';

const CHUNK_BYTES = 64 * 1024;

/** Yields the lines in chunks, because the table of a busy host is large. Closes the file. */
export async function* readLines(file: FileHandle): AsyncGenerator<readonly string[]> {
  try {
    const chunk = Buffer.alloc(CHUNK_BYTES);
    let partialLine = '';
    for (;;) {
      const { bytesRead } = await file.read(chunk, 0, CHUNK_BYTES);
      if (bytesRead === 0) return;
      const lines = (partialLine + chunk.toString('latin1', 0, bytesRead)).split('\n');
      partialLine = lines.pop() ?? '';
      yield lines;
    }
  } finally {
    await file.close();
  }
}

/** The kernel writes an address as words of 32 bits in the byte order of the machine. */
export function parseAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  const groups = Array.from({ length: 8 }, (_, index) => bytes.readUInt16BE(index * 2).toString(16));
  // URL normalizes an IPv6 address to its shortest form.
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}
