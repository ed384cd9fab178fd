import type { OperatingSystem, ProcessInfo } from '../../../os/operating-system.ts';
import { socketsOfTree } from '../../../process/tree.ts';
import { quotedSetting } from '../../../report/quotes.ts';
import type { SettingOrigin } from '../../../types.ts';

/** The flags of a listening socket in /proc/net/unix. */
const LISTENING_FLAGS = '00010000';
/** A socket's flags, inode and path in /proc/net/unix. The inode is padded to five columns, and the path may have spaces. */
const TABLE_ROW = /^\s*(?:\S+ +){3}(\S+) +\S+ +\S+ +(\d+) (.*)$/;
const MAX_TABLE_BYTES = 16 << 20;

/**
 * Describes, by destination, new Unix socket paths that another process already listens on. HAProxy would replace the
 * socket file, and the other process would be unreachable even after a rollback.
 */
export async function findSocketConflicts(
  added: readonly (SettingOrigin & { readonly path: string })[],
  main: ProcessInfo,
  os: OperatingSystem,
): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  if (added.length === 0) return found;
  const table = (await os.files.read(`/proc/${main.pid}/net/unix`, MAX_TABLE_BYTES))?.text ?? '';
  const own = await socketsOfTree(main, os);
  const foreign = new Set<string>();
  for (const line of table.split('\n')) {
    const [, flags, inode, name = ''] = TABLE_ROW.exec(line) ?? [];
    // HAProxy creates a socket under a temporary name, which the table keeps after it was renamed.
    const path = name.replace(/\.\d+\.tmp$/, '');
    if (flags === LISTENING_FLAGS && !own.has(Number(inode))) foreign.add(path);
  }
  for (const { path, ...origin } of added) {
    if (foreign.has(path))
      found.set(
        origin.dest,
        `another process listens on ${quotedSetting(path, origin)}, and HAProxy would take its place`,
      );
  }
  return found;
}
