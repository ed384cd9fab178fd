import { deferAsync } from '../../../lib/index.ts';
import type { Disk } from '../../../lib/io/index.ts';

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
    await using _ = deferAsync(() => file.close());
    for (let bytes = await file.size(); bytes > TRUNCATE_STEP_BYTES;) {
      bytes -= TRUNCATE_STEP_BYTES;
      await file.truncate(bytes);
      await pause?.();
    }
  }
  await disk.remove(directory);
}
