/**
 * Raft as a pure state machine, after etcd-io/raft: no I/O, clock or randomness of its own. It has pre-vote,
 * check-quorum, ReadIndex, learners, leadership transfer and single-member configuration changes. The application
 * drives a `RawNode`:
 *
 *     on a timer: node.tick()     on a message: node.step(message)     on a request: node.propose(data)
 *     while (node.hasReady()) {
 *       const { messages, append, committed, readStates } = node.ready();
 *       send(messages);
 *       if (append) writeAndSync(append).then(() => { node.appended(append); send(append.messages); });
 *       apply(committed).then((index) => node.applied(index));
 *     }
 *
 * `appended` and `applied` are etcd's `Advance`, split in two so that writing and applying overlap. A vote or an
 * acknowledgement is sent only once it is durable, and an entry is applied only once it is committed and durable here.
 * Start with `Ready` in `types.ts`, then `rawnode.ts` and `step.ts`. "Thesis" is Ongaro's "Consensus" (2014).
 */

export { LogLostError } from './log.ts';
export { ENTRY_OVERHEAD_BYTES, limitSize, MemoryStorage } from './memory-storage.ts';
export { createMessage } from './message.ts';
export { Prng } from './prng.ts';
export { type RaftStatus, RawNode } from './rawnode.ts';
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
} from './types.ts';
