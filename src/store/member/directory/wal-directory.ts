import { ConfetdError } from '../../../lib/index.ts';
import { type Disk, type Log, readFile, writeFile } from '../../../lib/io/index.ts';
import { LOST_LOG_ADVICE } from '../../wal/index.ts';

/** A marker file that exists in a new WAL directory until the move is complete. */
const INCOMPLETE = 'incomplete';
const SEGMENT_NAME = /\.wal$/;

/**
 * Returns the directory of a member's WAL: `member/wal`, or the one that the file `member/wal-dir` names, so that a
 * start without --wal-dir finds it too. If `requested` is another directory, the WAL is moved there first; a move that
 * was interrupted starts again.
 *
 * @throws `data_dir` if `requested` contains another WAL or if the current directory is missing or empty.
 */
export async function resolveWalDirectory(
  directory: string,
  requested: string | undefined,
  { disk, log }: { readonly disk: Disk; readonly log: Log },
): Promise<string> {
  const pointerFile = `${directory}/member/wal-dir`;
  const current = (await disk.exists(pointerFile))
    ? (await readFile(disk, pointerFile)).toString().trimEnd()
    : `${directory}/member/wal`;
  if (!(await disk.exists(current)) || !(await disk.list(current)).some((name) => SEGMENT_NAME.test(name))) {
    throw new ConfetdError(
      'data_dir',
      `the WAL of ${directory} is in ${current}, which doesn't exist or is empty: mount its disk, unless the log is lost. ${LOST_LOG_ADVICE}`,
    );
  }
  await completeMove(directory, current, disk);
  if (requested === undefined || requested === current) return current;
  await copyWal(current, requested, disk);
  await disk.remove(`${pointerFile}.tmp`);
  await writeFile(disk, `${pointerFile}.tmp`, [Buffer.from(`${requested}\n`)]);
  await disk.rename(`${pointerFile}.tmp`, pointerFile);
  await completeMove(directory, requested, disk);
  log.info({ from: current, to: requested }, 'moved the WAL');
  // Remove only the files, because the directory may be a mount point.
  for (const name of await disk.list(current))
    if (SEGMENT_NAME.test(name)) await disk.remove(`${current}/${name}`);
  return requested;
}

async function copyWal(from: string, to: string, disk: Disk): Promise<void> {
  await disk.makeDirectory(to);
  const names = await disk.list(to);
  const segments = names.filter((name) => SEGMENT_NAME.test(name));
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
    if (!SEGMENT_NAME.test(name)) continue;
    await writeFile(disk, `${to}/${name}`, disk.stream(`${from}/${name}`));
  }
  await disk.syncDirectory(to);
}

/**
 * Removes the marker of an incomplete move from the member's current WAL directory, because another member would
 * overwrite a WAL that has it. A crash during startup may have left it there.
 */
async function completeMove(directory: string, current: string, disk: Disk): Promise<void> {
  if (!(await disk.exists(`${current}/${INCOMPLETE}`))) return;
  // The rename of `member/wal-dir`, which points to this directory, must be durable before the marker is removed.
  await disk.syncDirectory(`${directory}/member`);
  await disk.remove(`${current}/${INCOMPLETE}`);
  await disk.syncDirectory(current);
}
