/** TODO: what it is, what it guarantees, where to start reading. */

export { LogLostError } from './log.js';
export { ENTRY_OVERHEAD_BYTES, limitSize, MemoryStorage } from './memory-storage.js';
export { createMessage } from './message.js';
export { type RaftStatus, RawNode } from './rawnode.js';
export {
  type ConfChange,
  type ConfChangeRejection,
  type EntriesUnavailable,
  type Entry,
  type LogAppend,
  type LogStorage,
  type Message,
  NONE,
  type ProposalRejection,
  type Role,
  type SoftState,
} from './types.js';
