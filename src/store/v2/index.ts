/** TODO: what it is, what it guarantees, where to start reading. */

export { changeAccesses, nodeAccesses, treeAccesses } from './accesses.js';
export { actionOf, applyChange } from './change.js';
export { V2Counts } from './counts.js';
export { expireNode } from './delete.js';
export { V2Error } from './errors.js';
export { EventTranslator } from './events.js';
export { readNode } from './list.js';
export { isPath } from './paths.js';
export type { V2Event, V2Keys, V2Node, V2Outcomes, V2Query, V2WatchSink, V2WatchSpec } from './types.js';
export { NodeWatcher } from './watch.js';
