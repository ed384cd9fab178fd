import { codeOf } from '../../../lib/index.ts';
import type { Disk, Log } from '../../../lib/io/index.ts';
import { resolveWalDirectory } from './wal-directory.ts';

/**
 * Renames the member in a data directory to `target`. A WAL in --wal-dir moves with it, because the next member needs
 * that directory empty. The caller must hold the directory's lock.
 */
export async function moveMember(
  directory: string,
  target: string,
  deps: { readonly disk: Disk; readonly log: Log },
): Promise<void> {
  await resolveWalDirectory(directory, `${directory}/member/wal`, deps).catch((error: unknown) => {
    // A lost WAL may be the reason why the member is replaced.
    if (codeOf(error) !== 'data_dir') throw error;
  });
  await deps.disk.rename(`${directory}/member`, target);
  await deps.disk.syncDirectory(directory);
}
