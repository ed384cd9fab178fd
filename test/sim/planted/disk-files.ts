import type { Disk, DiskFile, OpenMode } from '../../../src/lib/io/disk.ts';

/** Wraps the files of a disk. */
export function withFiles(
  disk: Disk,
  decorate: (file: DiskFile, path: string, mode: OpenMode) => DiskFile | Promise<DiskFile>,
): Disk {
  return {
    list: (directory) => disk.list(directory),
    exists: (path) => disk.exists(path),
    makeDirectory: (path) => disk.makeDirectory(path),
    open: async (path, mode) => await decorate(await disk.open(path, mode), path, mode),
    stream: (path) => disk.stream(path),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    syncDirectory: (directory) => disk.syncDirectory(directory),
  };
}
