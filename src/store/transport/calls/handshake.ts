import { ConfetdError } from '../../../lib/index.js';
import { type Hello, type MessageBatch, Refusal, type Welcome } from '../../../proto/generated/peer.js';
import { formatId } from '../../cluster/index.js';
import type { PeerHost } from '../types.js';
import type { OutgoingCall } from './outgoing-call.js';

/** One of the two members refuses the connection. */
export class HandshakeRejectedError extends Error {
  override readonly name = 'RefusedError';
  readonly refusal: Refusal;

  constructor(refusal: Refusal, message: string) {
    super(message);
    this.refusal = refusal;
  }
}

/**
 * Begins a stream of messages to member `to`: both sides check each other's hello before any other message. Rejects
 * with {@link HandshakeRejectedError} if the peer refuses, and with `unavailable` for all other errors.
 */
export async function handshake(
  call: OutgoingCall<MessageBatch, Welcome>,
  to: bigint,
  host: PeerHost,
): Promise<{ readonly hello: Hello; readonly ticket: string }> {
  call.request({ hello: host.hello, to, messages: [] });
  const { refusal, hello, ticket } = await call.next();
  if (refusal !== Refusal.ADMITTED)
    throw new HandshakeRejectedError(refusal, `it refused this member: ${rejectionName(refusal)}`);
  if (hello?.memberId !== to)
    throw new HandshakeRejectedError(Refusal.OTHER_MEMBER, 'another member is listening there');
  const ours = await host.admit(hello);
  if (ours !== Refusal.ADMITTED) {
    throw new ConfetdError(
      'unavailable',
      `this member refuses member ${formatId(to)}: ${rejectionName(ours)}`,
    );
  }
  return { hello, ticket };
}

/** The name of a refusal for the log. */
export function rejectionName(refusal: Refusal): string {
  return Refusal[refusal] ?? `unknown reason ${refusal}`;
}
