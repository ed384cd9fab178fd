/**
 * The data model of etcd's v2 API (files, directories, TTLs, compare-and-swap, watches) on top of the v3 keyspace.
 *
 * A file is the key with its path, so both APIs see the same data. Directories have a table of their own, a TTL is a
 * hidden lease, and an index is a revision. A change creates exactly one revision, or throws a `V2Error` and changes
 * nothing. Results and errors follow etcd 3.4. The HTTP layer is in `server/`.
 *
 * Start with `types.ts`, then `change.ts` for writes, `list.ts` for reads and `watch.ts` for watches.
 */

export { changeAccesses, nodeAccesses, treeAccesses } from './accesses.ts';
export { applyChange, requestedAction } from './change.ts';
export { expireNode } from './delete.ts';
export { V2Error } from './errors.ts';
export { EventTranslator } from './events.ts';
export { readNode } from './list.ts';
export { isValidPath } from './paths.ts';
export { V2Stats } from './stats.ts';
export type { V2ActionCounts, V2Event, V2Keys, V2Node, V2Query, V2WatchSink, V2WatchSpec } from './types.ts';
export { NodeWatcher } from './watch.ts';
