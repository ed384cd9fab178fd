import { readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { type Glob, isBackupOfKeys, systemCode, VOLUME_LINK } from '../../lib/index.ts';

const MAX_DEPTH = 32;
const MAX_FILES = 10_000;
const DOCUMENTATION = /^README|\.[mM][dD]$/;

export interface KeyFiles {
  /** The files to read, in the order of their names. */
  readonly files: readonly string[];
  readonly backups: readonly string[];
}

/** The files that `confetctl apply` and `--mock` read. Unlike confd's backend, they skip a directory's documentation. */
export async function listKeyFiles(path: string): Promise<KeyFiles> {
  const { files, backups } = await listFiles(path);
  return { files: files.filter((file) => file === path || !DOCUMENTATION.test(basename(file))), backups };
}

/**
 * Returns the file itself, or the files below a directory. A filter selects those by name, even if they look like
 * backups. Hidden files need a filter that begins with a dot. Hidden directories never count.
 */
export async function listFiles(path: string, filter?: Glob): Promise<KeyFiles> {
  if (!(await stat(path)).isDirectory()) return { files: [path], backups: [] };
  const files: string[] = [];
  const backups: string[] = [];
  const walk = async (directory: string, depth: number, isBelowVolume: boolean): Promise<void> => {
    if (depth > MAX_DEPTH) throw new Error(`nested deeper than ${MAX_DEPTH} directories`);
    const names = new Set((await readdir(directory)).sort());
    const isInVolume = isBelowVolume || names.has(VOLUME_LINK);
    for (const name of names) {
      const isHidden = name.startsWith('.');
      if (isHidden && !filter?.literal.startsWith('.')) continue;
      const entry = join(directory, name);
      const isSelected = filter?.matches(name) ?? (isInVolume || !isBackupOfKeys(name, names));
      const stats = await stat(entry).catch((error: unknown) => {
        // An editor's backup can vanish at any moment, and the backup of a link may lead nowhere.
        if (isSelected || !isBackupOfKeys(name, names) || systemCode(error) !== 'ENOENT') throw error;
      });
      if (stats?.isDirectory()) {
        if (!isHidden) await walk(entry, depth + 1, isInVolume);
      } else if (isSelected) files.push(entry);
      else if (filter === undefined) backups.push(entry);
      if (files.length > MAX_FILES) throw new Error(`more than ${MAX_FILES} files`);
    }
  };
  await walk(path, 0, false);
  return { files, backups };
}

/** The line with which a command names a backup that it doesn't read. */
export function skippedBackup(path: string): string {
  return `skipped ${path}: its name is that of a backup`;
}
