/**
 * The store: confetd's implementation of etcd. It keeps a replicated key-value database ("the state") with revisions,
 * watches, leases and users. It never imports the renderer, and the APIs that clients call are in `server/`.
 *
 * `member/` is the entry point, and the only part that this file exports. It combines the others: `raft/` (consensus),
 * `wal/` (the durable log), `mvcc/` (keys and their history), `lease/`, `auth/`, `v2/` (the keys as etcd's v2 API shows
 * them), `cluster/` (membership) and `transport/` (messages between members). `snapshot/` saves and restores backups in
 * etcd's format.
 */

export * from './member/index.ts';
