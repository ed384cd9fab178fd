/** TODO: what it is, what it guarantees, where to start reading. */

export { exportState } from './export.js';
export { restoreMember } from './restore.js';
export { ScheduledSnapshots, type ScheduledSnapshotsPorts } from './scheduled-snapshots.js';
export { fileError, openSnapshot, saveSnapshot } from './snapshot-file.js';
export { type ExportTask, Snapshots } from './snapshots.js';
export { snapshotStatus } from './status.js';
