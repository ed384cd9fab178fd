import { ConfetdError } from '../../../lib/index.ts';
import {
  HandshakeResult,
  type Hello,
  type MessageBatch,
  type Welcome,
} from '../../../proto/generated/peer.ts';
import { enumName } from '../../../proto/index.ts';
import { formatId } from '../../cluster/index.ts';
import type { PeerHandler } from '../types.ts';
import type { OutgoingCall } from './outgoing-call.ts';

/** The peer has rejected this member's hello (its handshake message), or isn't the member that was expected. */
export class HandshakeRejectedError extends Error {
  override readonly name = 'HandshakeRejectedError';
  readonly reason: HandshakeResult;

  constructor(reason: HandshakeResult, message: string) {
    super(message);
    this.reason = reason;
  }
}

/**
 * Opens a stream of messages to member `to`: both sides check each other's hello before any other message.
 * @throws {@link HandshakeRejectedError} if the peer rejects this member, and `unavailable` for all other failures.
 */
export async function handshake(
  call: OutgoingCall<MessageBatch, Welcome>,
  to: bigint,
  handler: PeerHandler,
): Promise<{ readonly hello: Hello; readonly ticket: string }> {
  call.request({ hello: handler.hello, to, messages: [] });
  const { handshake, hello, ticket } = await call.next();
  if (handshake !== HandshakeResult.ADMITTED)
    throw new HandshakeRejectedError(handshake, `it rejected this member: ${rejectionName(handshake)}`);
  if (hello?.memberId !== to)
    throw new HandshakeRejectedError(HandshakeResult.OTHER_MEMBER, 'another member is listening there');
  const admission = await handler.admit(hello);
  if (admission !== HandshakeResult.ADMITTED) {
    throw new ConfetdError(
      'unavailable',
      `this member rejects member ${formatId(to)}: ${rejectionName(admission)}`,
    );
  }
  return { hello, ticket };
}

/** The name of a rejection reason, for messages. */
export function rejectionName(reason: HandshakeResult): string {
  return enumName(HandshakeResult, reason) ?? `unknown reason ${reason}`;
}
