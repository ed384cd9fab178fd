import type { Host, ProcessInfo } from '../host.js';
import { socketsOfTree } from '../process/tree.js';
import { findMatches } from '../regex-search.js';
import type { FileChange } from '../types.js';

/** The flags of a listening socket in /proc/net/unix. */
const LISTENING_FLAGS = '00010000';
const MAX_TABLE_BYTES = 16 << 20;

/**
 * Describes a new Unix socket path that another process already listens on. HAProxy would replace the socket file, and
 * the other process would be unreachable even after a rollback.
 */
export async function findSocketConflict(
  files: readonly FileChange[],
  main: ProcessInfo,
  host: Host,
): Promise<string | undefined> {
  const old = new Set(files.flatMap(({ before }) => socketPaths(before)));
  const added = new Set(files.flatMap(({ after }) => socketPaths(after)).filter((path) => !old.has(path)));
  if (added.size === 0) return undefined;
  const table = (await host.files.read(`/proc/${main.pid}/net/unix`, MAX_TABLE_BYTES))?.text ?? '';
  const own = await socketsOfTree(main, host);
  for (const line of table.split('\n')) {
    const [, , , flags, , , inode, ...words] = line.trim().split(' ');
    // HAProxy creates a socket under a temporary name, which the table keeps after it was renamed.
    const path = words.join(' ').replace(/\.\d+\.tmp$/, '');
    if (flags === LISTENING_FLAGS && added.has(path) && !own.has(Number(inode)))
      return `another process listens on ${path}, and HAProxy would take its place`;
  }
  return undefined;
}

/** Returns the paths of Unix sockets in `bind` and `stats socket` lines. */
function socketPaths(file: Buffer | undefined): readonly string[] {
  return findMatches(file, String.raw`^\s*(?:bind|stats\s+socket)\s+([^\s#]+)`)
    .flatMap(([, addresses = '']) => addresses.split(','))
    .map((address) => address.replace(/^unix@/, ''))
    .filter((address) => address.startsWith('/'));
}
