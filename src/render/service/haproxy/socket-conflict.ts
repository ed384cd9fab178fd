import type { Host, ProcessInfo } from '../host.js';
import { socketsOfFamily } from '../process/tree.js';
import { matchesIn } from '../regex-search.js';
import type { FileChange } from '../types.js';

/** Flag in /proc/net/unix of a socket that accepts connections. */
const ACCEPTS = '00010000';
const MAX_TABLE_BYTES = 16 << 20;

/**
 * Finds a new Unix socket on which another process already listens. HAProxy would put its own in that place, and nobody
 * could reach the other process any more, not even after going back.
 */
export async function takenSocket(
  files: readonly FileChange[],
  main: ProcessInfo,
  host: Host,
): Promise<string | undefined> {
  const old = new Set(files.flatMap(({ before }) => pathsIn(before)));
  const added = new Set(files.flatMap(({ after }) => pathsIn(after)).filter((path) => !old.has(path)));
  if (added.size === 0) return undefined;
  const table = (await host.files.read(`/proc/${main.pid}/net/unix`, MAX_TABLE_BYTES))?.text ?? '';
  const own = await socketsOfFamily(main, host);
  for (const line of table.split('\n')) {
    const [, , , flags, , , inode, ...words] = line.trim().split(' ');
    // HAProxy creates a socket under a temporary name, which the table keeps after it was renamed.
    const path = words.join(' ').replace(/\.\d+\.tmp$/, '');
    if (flags === ACCEPTS && added.has(path) && !own.has(Number(inode)))
      return `another process listens on ${path}, and HAProxy would take its place`;
  }
  return undefined;
}

/** Returns the paths of Unix sockets in `bind` and `stats socket` lines. */
function pathsIn(file: Buffer | undefined): readonly string[] {
  return matchesIn(file, String.raw`^\s*(?:bind|stats\s+socket)\s+([^\s#]+)`)
    .flatMap(([, addresses = '']) => addresses.split(','))
    .map((address) => address.replace(/^unix@/, ''))
    .filter((address) => address.startsWith('/'));
}
