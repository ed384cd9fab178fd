/** TODO: what it is, what it guarantees, where to start reading. */

export { changeAccesses, nodeAccesses, treeAccesses } from './accesses.js';
export { applyChange, requestedAction } from './change.js';
export { expireNode } from './delete.js';
export { V2Error } from './errors.js';
export { EventTranslator } from './events.js';
export { readNode } from './list.js';
export { isValidPath } from './paths.js';
export { V2Stats } from './stats.js';
export type { V2ActionCounts, V2Event, V2Keys, V2Node, V2Query, V2WatchSink, V2WatchSpec } from './types.js';
export { NodeWatcher } from './watch.js';
