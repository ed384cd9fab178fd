/**
 * Backups in etcd's snapshot format: a bbolt database followed by its SHA-256. etcd's tools can read and restore what
 * confetd saves, and confetd restores snapshots of etcd up to 3.7. (The raft snapshots that a leader sends to a slow
 * follower are something else; see `store/member/`.)
 *
 * Export and import stream the data, so the state doesn't have to fit into memory. A saved file gets its final name
 * only when it is complete and durable, and a failed restore leaves no member behind.
 *
 * Start with `snapshots.ts` (save) and `restore.ts`. `etcd-schema.ts` describes etcd's buckets, `export.ts` and
 * `import.ts` convert between them and our tables, and `bbolt/` reads and writes the file format.
 */

export { exportState } from './export.ts';
export { restoreMember } from './restore.ts';
export { ScheduledSnapshots, type ScheduledSnapshotsDeps } from './scheduled-snapshots.ts';
export { fileError, openSnapshot, type SnapshotFile, saveSnapshot, verifiedChunks } from './snapshot-file.ts';
export { type ExportTask, Snapshots } from './snapshots.ts';
export { snapshotMembers, snapshotStatus } from './status.ts';
