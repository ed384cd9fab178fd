/**
 * The renderer's access to the disk: destinations, their backups and locks, and the state directory.
 *
 * A destination is replaced completely or not at all, and no path is followed that another account could redirect. Start
 * with `file-writer.ts`, which stages, swaps and restores one file, and `journal.ts`, which makes a change survive a crash.
 */

export { type Accounts, hostAccounts } from './accounts.js';
export { Backups } from './backups.js';
export { FileWriter, type Staged } from './file-writer.js';
export type { Attributes, FileNow, RenderFiles } from './files.js';
export { isPem } from './is-pem.js';
export { fileOperations, isolatedFiles } from './isolated-files.js';
export { type Journal, type JournalEntry, Journals } from './journal.js';
export { type HostLocks, Locks } from './locks.js';
export { NodeRenderFiles } from './node-files.js';
export { IDENTIFY, NodeLocks } from './node-locks.js';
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
} from './observe.js';
export { type ReadonlyRecord, Records, StoredRecord } from './records.js';
export { isNameOfId, nameOf, StateDirectory } from './state-directory.js';
export { isWorldReadable, OTHERS_READ, WORLD_READABLE } from './world-readable.js';
