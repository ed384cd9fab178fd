import { ConfetdError, refuseNewerFormat } from '../../../lib/index.ts';
import { type Disk, readFile, writeFile } from '../../../lib/io/index.ts';

/** Increased whenever the versions before and after can't read each other's data directory. */
const FORMAT = 5;
/** Contains the format and a newline. It isn't part of the database, because opening that already writes to it. */
const FORMAT_FILE = 'FORMAT';

/** Records the format in a new member's directory `snap`. The caller must sync that directory. */
export function writeFormat(disk: Disk, snapDirectory: string): Promise<void> {
  return writeFile(disk, `${snapDirectory}/${FORMAT_FILE}`, [Buffer.from(`${FORMAT}\n`)]);
}

/**
 * Checks that this version can open the state in a member's directory `snap`, without changing anything.
 *
 * @throws `data_dir` if it has another format.
 */
export async function checkFormat(disk: Disk, snapDirectory: string): Promise<void> {
  const path = `${snapDirectory}/${FORMAT_FILE}`;
  const exists = await disk.exists(path);
  // A new directory has no format yet. Nor has etcd's, which is explained when it can't be opened.
  if (!exists && !(await hasDatabase(disk, snapDirectory))) return;
  const text = exists ? (await readFile(disk, path)).toString() : '';
  if (!/^\d{1,6}\n$/.test(text)) {
    throw new ConfetdError(
      'data_dir',
      `${path} is damaged or missing: it must contain a number; restore the whole data directory from one backup, or give --data-dir another directory`,
    );
  }
  const format = Number(text);
  refuseNewerFormat(snapDirectory, format, FORMAT);
  if (format < FORMAT) {
    throw new ConfetdError(
      'data_dir',
      `${snapDirectory} was written by an older confetd (format ${format}, this one reads ${FORMAT}); start that version`,
    );
  }
}

/** confetd's databases are directories, whereas etcd's is a file. */
async function hasDatabase(disk: Disk, snapDirectory: string): Promise<boolean> {
  const list = (directory: string) => disk.list(directory).catch(() => []);
  const names = (await list(snapDirectory)).filter((name) => name.startsWith('db'));
  const contents = await Promise.all(names.map((name) => list(`${snapDirectory}/${name}`)));
  return contents.some((files) => files.length > 0);
}
