import type { Disk } from '../../../lib/io/index.js';

/**
 * LMDB's default of 126 readers needs 8,272 bytes, which is the size LMDB would create; this is rounded up to whole
 * pages.
 */
const LOCK_FILE_BYTES = 12 * 1024;

/**
 * LMDB creates its lock file without allocating disk space, and accessing it on a full disk then kills the process
 * (SIGBUS). So the space is allocated here, where an error can be handled; the file's size shows whether this was done.
 * The contents of a smaller file can be overwritten: the lock on the data directory ensures that no other process has
 * the database open.
 */
export async function makeLockFile(disk: Disk, directory: string): Promise<void> {
  const path = `${directory}/lock.mdb`;
  await disk.makeDirectory(directory);
  const file = await disk.open(path, (await disk.exists(path)) ? 'write' : 'create');
  try {
    if ((await file.size()) < LOCK_FILE_BYTES) await file.write(0, Buffer.alloc(LOCK_FILE_BYTES));
  } finally {
    await file.close();
  }
}
