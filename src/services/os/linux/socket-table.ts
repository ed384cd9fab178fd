// The tables of sockets in /proc/PID/net.
import { readSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { endianness } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { canonicalIpv6 } from '../../../lib/index.ts';

const CHUNK_BYTES = 4_096;
/**
 * The kernel returns one page for each read, and a busy host has thousands. Through the thread pool, each would have to
 * wait for a processor twice. This many take about 2 ms.
 */
const READS_PER_SLICE = 8;

/** Yields the lines in chunks, because the table of a busy host is large. Closes the file. */
export async function* readLines(file: FileHandle): AsyncGenerator<readonly string[]> {
  await using _ = file;
  const chunk = Buffer.alloc(CHUNK_BYTES);
  let partialLine = '';
  for (let reads = 1; ; reads++) {
    if (reads % READS_PER_SLICE === 0) await setImmediate();
    // The first read of a small table searches all of the kernel's buckets.
    const bytesRead = reads === 1 ? (await file.read(chunk)).bytesRead : readSync(file.fd, chunk);
    if (bytesRead === 0) return;
    const lines = (partialLine + chunk.toString('latin1', 0, bytesRead)).split('\n');
    partialLine = lines.pop() ?? '';
    yield lines;
  }
}

/** The kernel writes an address as words of 32 bits in the byte order of the machine. */
export function parseAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return formatAddress(bytes);
}

/** Formats 4 or 16 bytes in network byte order. */
export function formatAddress(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  const groups = Array.from({ length: 8 }, (_, index) => bytes.readUInt16BE(index * 2).toString(16));
  return canonicalIpv6(groups.join(':'));
}
