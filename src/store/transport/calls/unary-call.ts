import { ConfetdError, isErrorCode } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import {
  HandshakeResult,
  type PeerRequest,
  type PeerResponse,
  PeerService,
} from '../../../proto/generated/peer.ts';
import type { PeerSession } from './dial.ts';
import { rejectionName } from './handshake.ts';

/** Sends a request on an open connection. Fails like {@link PeerNetwork.call}. */
export async function unaryCall(
  session: PeerSession,
  request: PeerRequest,
  clock: Clock,
  timeoutMs: number,
): Promise<PeerResponse> {
  const call = session.call(PeerService.call);
  let timedOut = false;
  const timer = clock.schedule(timeoutMs, () => {
    timedOut = true;
    call.cancel();
  });
  try {
    call.request(request);
    call.end();
    return checkResponse(await call.next(), session.url);
  } catch (error) {
    if (timedOut)
      throw new ConfetdError('unavailable', `${session.url} did not respond within ${timeoutMs / 1000}s`);
    if (error instanceof ConfetdError) throw error;
    throw session.failure ?? error;
  } finally {
    timer.cancel();
  }
}

function checkResponse(response: PeerResponse, url: string): PeerResponse {
  const { handshake, error } = response;
  if (error !== undefined) {
    // The peer's own message may be passed on to clients: etcd's errors keep their texts.
    const message = handshake === HandshakeResult.ADMITTED ? error.message : `${url}: ${error.message}`;
    throw new ConfetdError(isErrorCode(error.code) ? error.code : 'unknown', message);
  }
  if (handshake !== HandshakeResult.ADMITTED) {
    throw new ConfetdError(
      'unavailable',
      `${url}: the member rejected the request: ${rejectionName(handshake)}`,
    );
  }
  return response;
}
