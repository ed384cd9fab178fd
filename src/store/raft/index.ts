/** TODO: what it is, what it guarantees, where to start reading. */

export { LogLostError } from './log.js';
export { ENTRY_OVERHEAD_BYTES, MemoryStorage, sliceWithin } from './memory-storage.js';
export { createMessage } from './message.js';
export { type RaftStatus, RawNode } from './rawnode.js';
export {
  type ConfChange,
  type ConfChangeRefusal,
  type Entry,
  type LogAppend,
  type LogStorage,
  type Message,
  NOBODY,
  type ProposalRefusal,
  type Role,
  type SoftState,
  type Unavailable,
} from './types.js';
