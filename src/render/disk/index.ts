/**
 * The renderer's access to the disk: destinations, their backups and locks, and the state directory.
 *
 * A destination is replaced completely or not at all, and no path is followed that another account could redirect. Start
 * with `file-writer.ts`, which stages, swaps and restores one file, and `journal.ts`, which makes a change survive a crash.
 */

export { type Accounts, hostAccounts } from './accounts.ts';
export { Backups } from './backups.ts';
export { FileWriter, type Staged } from './file-writer.ts';
export type { Attributes, FileNow, RenderFiles } from './files.ts';
export { isPem } from './is-pem.ts';
export { fileOperations, isolatedFiles } from './isolated-files.ts';
export { type Journal, type JournalEntry, Journals } from './journal.ts';
export { type HostLocks, Locks } from './locks.ts';
export { NodeRenderFiles } from './node-files.ts';
export { IDENTIFY, NodeLocks } from './node-locks.ts';
export {
  asPrivate,
  differences,
  fingerprintOf,
  type ObserveDeps,
  type Observed,
  observe,
  octal,
  readDestination,
  reasonToKeep,
  sha256,
  tryReadDestination,
} from './observe.ts';
export { type ReadonlyRecord, Records, StoredRecord } from './records.ts';
export { isNameOfId, nameOf, StateDirectory } from './state-directory.ts';
export { isWorldReadable, OTHERS_READ, WORLD_READABLE } from './world-readable.ts';
