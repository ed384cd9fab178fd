import type { IncomingHttpHeaders } from 'node:http2';
import { etcdMessage } from '../../lib/index.ts';
import type { Random } from '../../lib/io/index.ts';
import { REQUIRE_AUTHENTICATION, requestRestriction } from '../authorization/restricted-callers.ts';
import { clientAddress } from '../connection/unix-socket.ts';
import { Status } from '../grpc/status.ts';
import type { IncomingRequest } from '../http/messages.ts';

/** Headers that apply to one connection only (RFC 9110, section 7.6.1), and those that Node handles itself. */
const HOP_BY_HOP = new Set([
  ...['connection', 'proxy-connection', 'keep-alive', 'te', 'trailer', 'transfer-encoding', 'upgrade'],
  ...['proxy-authenticate', 'proxy-authorization', 'expect'],
]);

/**
 * Returns the headers to forward, as alternating names and values in their original form. `dropped` is matched against
 * names in lower case.
 */
function endToEnd({ rawHeaders, headers }: IncomingRequest, dropped: RegExp): string[] {
  const named = (headers.connection ?? '')
    .toLowerCase()
    .split(',')
    .map((name) => name.trim());
  const kept: string[] = [];
  for (let at = 0; at + 1 < rawHeaders.length; at += 2) {
    const [name = '', value = ''] = [rawHeaders[at], rawHeaders[at + 1]];
    const lower = name.toLowerCase();
    if (!HOP_BY_HOP.has(lower) && !named.includes(lower) && !dropped.test(lower)) kept.push(name, value);
  }
  return kept;
}

/** The headers of a request to the member at `authority`. */
export function requestHeaders(
  request: IncomingRequest,
  loopDetector: LoopDetector,
  authority: string,
): string[] {
  const { headers, socket } = request;
  // The proxy has checked Host and Origin, and the member doesn't know the proxy's names. The token of
  // --demo is a secret of this host.
  const list = [
    'Host',
    authority,
    ...endToEnd(request, /^(?:host|origin|via|x-forwarded-for|confetd-page-token)$/),
  ];
  const from = [headers['x-forwarded-for'] ?? [], clientAddress(socket) || []].flat().join(', ');
  list.push('X-Forwarded-For', from, 'Via', loopDetector.next(headers.via, '1.1'));
  if (requestRestriction(request) !== undefined) list.push(REQUIRE_AUTHENTICATION, 'true');
  // The length of the body is unknown, and without this header a member would take it for the next request.
  if (headers['transfer-encoding'] !== undefined) list.push('Transfer-Encoding', 'chunked');
  return list;
}

/** The headers of a member's response, for the client. The proxy's own --cors decides about CORS. */
export function responseHeaders(response: IncomingRequest): string[] {
  return endToEnd(response, /^access-control-/);
}

/**
 * Returns the metadata `token` for a caller's gRPC call. It is sent even if it is empty: without one, etcd would take the
 * name in the proxy's client certificate for the caller's user.
 */
export function forwardedToken(presented: unknown): string {
  const [token] = [presented].flat();
  return typeof token === 'string' && /^[ -~]*$/.test(token) ? token.trim() : '';
}

/** Whether etcd has rejected the empty token that stands for a caller without one. */
export function rejectsEmptyToken(message: unknown, token: string): boolean {
  return token === '' && message === etcdMessage('invalidAuthToken');
}

/** Gives a caller without a token the error for a missing one. */
export function statusForCaller(headers: IncomingHttpHeaders, token: string): IncomingHttpHeaders {
  if (!rejectsEmptyToken(headers['grpc-message'], token)) return headers;
  return {
    ...headers,
    'grpc-status': `${Status.INVALID_ARGUMENT}`,
    'grpc-message': etcdMessage('userEmpty'),
  };
}

export const LOOP_DETECTED =
  'confetd: the request came back to this proxy: --node, or --advertise-client-urls of the members, must lead to members, not to proxies';

/**
 * Detects forwarding loops, which occur if a member's client URL leads to this proxy or if two proxies use each other.
 * Each proxy adds its name to the `Via` header (RFC 9110, section 7.6.3).
 */
export class LoopDetector {
  /** Unique to this process. */
  readonly name: string;

  constructor(random: Random) {
    this.name = `confetd-${random.uint32().toString(16)}${random.uint32().toString(16)}`;
  }

  /** Whether a request with this header has been here before. */
  isLoop(via: string | readonly string[] | undefined): boolean {
    return via !== undefined && [via].flat().join().includes(this.name);
  }

  /** Returns the `Via` header for the forwarded request. */
  next(via: string | readonly string[] | undefined, version: '1.1' | '2.0'): string {
    return [...(via === undefined ? [] : [via].flat()), `${version} ${this.name}`].join(', ');
  }
}
