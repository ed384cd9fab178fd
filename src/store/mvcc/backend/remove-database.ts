import type { Disk } from '../../../lib/io/index.js';

const STEP_BYTES = 8 * 1024 * 1024;

/**
 * Removes the directory of a closed database. A missing one is not an error. The file is truncated step by step first:
 * a journalling file system frees a removed file in one transaction, and the log's syncs wait for it, 20 to 60 ms for
 * 350 MB instead of 2 ms per step. `rest` pauses between steps, for callers that aren't in a hurry.
 */
export async function removeDatabase(
  disk: Disk,
  directory: string,
  name: string,
  rest?: () => Promise<void> | undefined,
): Promise<void> {
  const path = `${directory}/${name}`;
  if (await disk.exists(path)) {
    const file = await disk.open(path, 'write');
    try {
      for (let bytes = await file.size(); bytes > STEP_BYTES; ) {
        bytes -= STEP_BYTES;
        await file.truncate(bytes);
        await rest?.();
      }
    } finally {
      await file.close();
    }
  }
  await disk.remove(directory);
}
