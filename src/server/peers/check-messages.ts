import { ConfetdError } from '../../lib/index.js';
import { type Message, MessageType } from '../../proto/generated/raft.js';

/**
 * Message types that members send each other in batches. A SNAP is sent with its state; the other types never leave a
 * member.
 */
const SAID: ReadonlySet<MessageType> = new Set([
  MessageType.PROP,
  MessageType.APP,
  MessageType.APP_RESP,
  MessageType.VOTE,
  MessageType.VOTE_RESP,
  MessageType.HEARTBEAT,
  MessageType.HEARTBEAT_RESP,
  MessageType.TRANSFER_LEADER,
  MessageType.TIMEOUT_NOW,
  MessageType.READ_INDEX,
  MessageType.READ_INDEX_RESP,
  MessageType.PRE_VOTE,
  MessageType.PRE_VOTE_RESP,
]);

/**
 * Throws `invalid_argument` unless the decoded batch can be a valid one from member `from`. Damaged data that still
 * decodes must not reach the log.
 */
export function checkMessages(messages: readonly Message[], from: bigint, to: bigint): void {
  if (messages.length === 0) throw garbage('an empty batch');
  for (const message of messages) {
    if (message.from !== from || message.to !== to) throw garbage('a message between other members');
    if (!SAID.has(message.type)) throw garbage(`a message of type ${message.type}`);
    if (message.type === MessageType.APP) checkEntries(message);
  }
}

/** The entries of an append must directly follow `index`, and none may have a later term than the leader. */
function checkEntries({ entries, index, term }: Message): void {
  let expected = index + 1;
  for (const entry of entries) {
    if (entry.index !== expected++ || entry.term > term) throw garbage(`entries with a gap after ${index}`);
  }
}

function garbage(what: string): ConfetdError {
  return new ConfetdError('invalid_argument', what);
}
