import { ConfetdError } from '../../../lib/index.js';
import type { Log } from '../../../lib/io/index.js';
import { type Disk, readFile, writeFile } from '../../../lib/io/index.js';

/** Exists in a new WAL directory until it is complete. */
const INCOMPLETE = 'incomplete';
const IS_SEGMENT = /\.wal$/;

/**
 * The directory of a member's WAL: `member/wal`, or the one that the file `member/wal-dir` names, so that a start without
 * --wal-dir finds it too. If `wanted` is another directory, the WAL is moved there first; a move that was interrupted
 * starts again. Fails with `data_dir` if `wanted` contains another WAL or if the current directory is missing or empty.
 */
export async function walDirectoryOf(
  directory: string,
  wanted: string | undefined,
  { disk, log }: { readonly disk: Disk; readonly log: Log },
): Promise<string> {
  const record = `${directory}/member/wal-dir`;
  const current = (await disk.exists(record))
    ? (await readFile(disk, record)).toString().trimEnd()
    : `${directory}/member/wal`;
  if (!(await disk.exists(current)) || !(await disk.list(current)).some((name) => IS_SEGMENT.test(name))) {
    throw new ConfetdError(
      'data_dir',
      `the WAL of ${directory} is in ${current}, which doesn't exist or is empty: mount its disk, or restore it from the same backup as the data directory`,
    );
  }
  await completeMove(directory, current, disk);
  if (wanted === undefined || wanted === current) return current;
  await copyWal(current, wanted, disk);
  await disk.remove(`${record}.tmp`);
  await writeFile(disk, `${record}.tmp`, [Buffer.from(`${wanted}\n`)]);
  await disk.rename(`${record}.tmp`, record);
  await completeMove(directory, wanted, disk);
  log.info({ from: current, to: wanted }, 'moved the WAL');
  // Only the files: the directory may be a mount point.
  for (const name of await disk.list(current))
    if (IS_SEGMENT.test(name)) await disk.remove(`${current}/${name}`);
  return wanted;
}

async function copyWal(from: string, to: string, disk: Disk): Promise<void> {
  await disk.makeDirectory(to);
  const names = await disk.list(to);
  const segments = names.filter((name) => IS_SEGMENT.test(name));
  if (segments.length > 0 && !names.includes(INCOMPLETE)) {
    throw new ConfetdError(
      'data_dir',
      `--wal-dir ${to} contains the WAL of another member or of an earlier data directory: choose an empty directory, or move these files away`,
    );
  }
  if (!names.includes(INCOMPLETE)) await writeFile(disk, `${to}/${INCOMPLETE}`, []);
  await disk.syncDirectory(to);
  for (const name of segments) await disk.remove(`${to}/${name}`);
  for (const name of await disk.list(from)) {
    if (!IS_SEGMENT.test(name)) continue;
    await writeFile(disk, `${to}/${name}`, disk.stream(`${from}/${name}`));
  }
  await disk.syncDirectory(to);
}

/**
 * Removes the mark of an incomplete move from the directory that is now the member's: another member would replace a WAL
 * that has it. A start that was killed may have left it there.
 */
async function completeMove(directory: string, current: string, disk: Disk): Promise<void> {
  if (!(await disk.exists(`${current}/${INCOMPLETE}`))) return;
  // The name of the directory must be durable first.
  await disk.syncDirectory(`${directory}/member`);
  await disk.remove(`${current}/${INCOMPLETE}`);
  await disk.syncDirectory(current);
}
