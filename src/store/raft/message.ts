import type { MessageType } from '../../proto/generated/raft.ts';
import type { Message, NodeId } from './types.ts';

export const NO_BYTES: Buffer = Buffer.alloc(0);

/** Creates a message; `fields` override the defaults. */
export function createMessage(
  type: MessageType,
  to: NodeId,
  from: NodeId,
  term: number,
  fields: Partial<Message> = {},
): Message {
  return {
    type,
    to,
    from,
    term,
    logTerm: 0,
    index: 0,
    entries: [],
    commit: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: NO_BYTES,
    commitOnly: false,
    ...fields,
  };
}
