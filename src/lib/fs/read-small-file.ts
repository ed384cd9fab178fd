import { open } from 'node:fs/promises';
import { readToEnd } from './read-to-end.ts';

const MAX_BYTES = 16 << 20;

/** Reads a certificate, a key or a token from a path that a user has named, which may be a pipe or a device without end. */
export async function readSmallFile(path: string): Promise<Buffer> {
  await using file = await open(path);
  return await readToEnd(file.fd, MAX_BYTES);
}
