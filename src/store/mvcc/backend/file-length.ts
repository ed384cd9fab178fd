import type { Disk } from '../../../lib/io/index.js';
import { damagedDatabase } from './lmdb-errors.js';
import { META_BYTES, minFileLength } from './lmdb-file.js';

/**
 * Fails with `data_dir` if a database file is clearly truncated: LMDB maps the file, and reading past its end would
 * kill the process without a message. A missing or empty file is a new database.
 */
export async function checkLength(disk: Disk, directory: string, name: string): Promise<void> {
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
    if (needed === 0 || size < needed) {
      throw damagedDatabase(
        directory,
        `${name} has ${size} bytes but should have ${needed === 0 ? 'more' : `at least ${needed}`}`,
      );
    }
  } finally {
    await file.close();
  }
}
