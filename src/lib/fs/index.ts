/**
 * The file system: the real implementations of `Disk` (../io/disk.ts), and access to paths that can't be trusted.
 *
 * safe-path.ts keeps other accounts from redirecting a path, and mounts/isolate.ts passes operations on a network mount to
 * a helper process, so that a mount that hangs blocks no thread. complete-files.ts keeps a file from being loaded while it
 * is being written.
 */

export { becomeOwnerOf } from './become-owner.ts';
export { blockingDisk } from './blocking-disk.ts';
export { BurstCache } from './burst-cache.ts';
export { type CompleteFiles, completeFiles, isUnfinishedFileError } from './complete-files.ts';
export { Debouncer, QUIET_PERIOD_MS } from './debouncer.ts';
export { isWriteLocked, lockDirectory } from './directory-lock.ts';
export { NodeDisk } from './disk.ts';
export { readdir, realpath, stat } from './fs-promises.ts';
export { isOnRemoteMount, isolate } from './mounts/isolate.ts';
export { type Mount, parseMountInfo } from './mounts/mountinfo.ts';
export type { PathOperation } from './mounts/protocol.ts';
export { serveOperations } from './mounts/serve.ts';
export { PathVersions } from './path-versions.ts';
export { readSmallFile } from './read-small-file.ts';
export { readToEnd } from './read-to-end.ts';
export { REAL_PATH, realPath, realPaths } from './real-path.ts';
export { type RootFileSystem, rootFileSystem } from './root-file-system.ts';
export {
  type DirectoryEntry,
  type OpenFile,
  openFile,
  renameFile,
  withEntry,
  withSocket,
} from './safe-path.ts';
export { openSourceFile, type SourceFile } from './source-file.ts';
export { makeTemporaryDirectory, openMemoryFile } from './temporary.ts';
export { untrustedDirectoryWarning, untrustedFileWarning } from './untrusted-directory.ts';
export { watchEntry } from './watch-entry.ts';
export {
  type Directory,
  describeUser,
  describeWriter,
  isTrusted,
  mayBePlanted,
  writersOf,
} from './writers.ts';
