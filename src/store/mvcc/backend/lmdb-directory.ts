import type { Disk } from '../../../lib/io/index.js';
import { damagedDatabaseError, truncatedDatabaseError } from './lmdb-errors.js';
import { areMetaPagesValid, minFileLength } from './lmdb-file.js';
import { META_BYTES, META_PAGES } from './lmdb-format.js';

export const DATA_FILE = 'data.mdb';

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
export async function allocateLockFile(disk: Disk, directory: string): Promise<void> {
  const path = `${directory}/lock.mdb`;
  await disk.makeDirectory(directory);
  const file = await disk.open(path, (await disk.exists(path)) ? 'write' : 'create');
  try {
    if ((await file.size()) < LOCK_FILE_BYTES) await file.write(0, Buffer.alloc(LOCK_FILE_BYTES));
  } finally {
    await file.close();
  }
}

/**
 * Checks that a database file isn't clearly truncated, and that its meta pages are valid: either fault would make
 * LMDB kill the process without a message. A missing or empty file is a new database.
 * @throws `data_dir` if it is damaged.
 */
export async function checkFileLength(disk: Disk, directory: string, name: string): Promise<void> {
  const path = `${directory}/${name}`;
  if (!(await disk.exists(path))) return;
  const file = await disk.open(path, 'read');
  try {
    const size = await file.size();
    if (size === 0) return;
    const first = minFileLength(await file.read(0, META_BYTES));
    const second = first && minFileLength(await file.read(first.pageBytes, META_BYTES));
    // After a power loss the newer state may be incomplete; LMDB then uses the older one.
    const needed = Math.min(first?.fileBytes ?? 0, second?.fileBytes ?? 0);
    if (first === undefined || needed === 0 || size < needed) {
      throw truncatedDatabaseError(
        directory,
        `${name} has ${size} bytes but should have ${needed === 0 ? 'more' : `at least ${needed}`}`,
      );
    }
    if (!areMetaPagesValid(await file.read(0, META_PAGES * first.pageBytes)))
      throw damagedDatabaseError(directory, 'a meta page is malformed');
  } finally {
    await file.close();
  }
}

const TRUNCATE_STEP_BYTES = 8 * 1024 * 1024;

/**
 * Removes the directory of a closed database. A missing one is not an error. The file is truncated step by step first:
 * a journalling file system frees a removed file in one transaction, and the log's syncs wait for it, 20 to 60 ms for
 * 350 MB instead of 2 ms per step. `pause` is called between steps, for callers that can wait.
 */
export async function removeDatabase(
  disk: Disk,
  directory: string,
  name: string,
  pause?: () => Promise<void> | undefined,
): Promise<void> {
  const path = `${directory}/${name}`;
  if (await disk.exists(path)) {
    const file = await disk.open(path, 'write');
    try {
      for (let bytes = await file.size(); bytes > TRUNCATE_STEP_BYTES; ) {
        bytes -= TRUNCATE_STEP_BYTES;
        await file.truncate(bytes);
        await pause?.();
      }
    } finally {
      await file.close();
    }
  }
  await disk.remove(directory);
}
