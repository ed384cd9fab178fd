/**
 * The file system: the real implementations of `Disk` (../io/disk.ts), and access to paths that can't be trusted.
 *
 * safe-path.ts keeps other accounts from redirecting a path, and mounts/isolate.ts passes operations on a network mount to
 * a helper process, so that a mount that hangs blocks no thread. complete-files.ts keeps a file from being loaded while it
 * is being written.
 */

export { becomeOwnerOf } from './become-owner.js';
export { blockingDisk } from './blocking-disk.js';
export { BurstCache } from './burst-cache.js';
export { type CompleteFiles, completeFiles, isUnfinishedFileError } from './complete-files.js';
export { Debouncer, QUIET_PERIOD_MS } from './debouncer.js';
export { isWriteLocked, lockDirectory } from './directory-lock.js';
export { NodeDisk } from './disk.js';
export { readdir, realpath, stat } from './fs-promises.js';
export { isOnRemoteMount, isolate } from './mounts/isolate.js';
export { type Mount, parseMountInfo } from './mounts/mountinfo.js';
export type { PathOperation } from './mounts/protocol.js';
export { serveOperations } from './mounts/serve.js';
export { PathVersions } from './path-versions.js';
export { readSmallFile } from './read-small-file.js';
export { readToEnd } from './read-to-end.js';
export { REAL_PATH, realPath, realPaths } from './real-path.js';
export { type RootFileSystem, rootFileSystem } from './root-file-system.js';
export {
  type DirectoryEntry,
  type OpenFile,
  openFile,
  renameFile,
  withEntry,
  withSocket,
} from './safe-path.js';
export { openSourceFile, type SourceFile } from './source-file.js';
export { makeTemporaryDirectory, openMemoryFile } from './temporary.js';
export { untrustedDirectoryWarning, untrustedFileWarning } from './untrusted-directory.js';
export { watchEntry } from './watch-entry.js';
export {
  type Directory,
  describeUser,
  describeWriter,
  isTrusted,
  mayBePlanted,
  writersOf,
} from './writers.js';
