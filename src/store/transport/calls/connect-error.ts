import { ConfetdError, codeOfStatus, type ErrorCode, messageOf, systemCode } from '../../../lib/index.ts';
import type { CallFailure } from './outgoing-call.ts';

/** The codes that members send as a gRPC status. Any other one comes from something between them. */
const PEER_CODES: readonly ErrorCode[] = [
  'invalid_argument',
  'resource_exhausted',
  'unimplemented',
  'internal',
  'data_loss',
];

/** Explains why a call to a peer has failed. */
export function peerCallError(url: string, failure: CallFailure): ConfetdError {
  if (failure.type === 'status') {
    const code = codeOfStatus(failure.status);
    return new ConfetdError(PEER_CODES.includes(code) ? code : 'unavailable', `${url}: ${failure.message}`);
  }
  if (failure.type === 'invalidResponse')
    return new ConfetdError('unavailable', `${url} sent an invalid response: ${failure.message}`);
  const { httpStatus = 200, cause = 'the connection was closed' } = failure;
  if (httpStatus === 200) return connectError(url, cause);
  return new ConfetdError(
    'unavailable',
    `${url} returned HTTP status ${httpStatus}: it is not a confetd member`,
  );
}

/** Explains why a peer could not be reached. */
export function connectError(url: string, error: unknown): ConfetdError {
  if (error instanceof ConfetdError) return error;
  return new ConfetdError('unavailable', `${url}: ${describeFailure(error)}`, { cause: error });
}

function describeFailure(error: unknown): string {
  const code = systemCode(error) ?? '';
  const match = REASONS.find(([pattern]) => pattern.test(code) || pattern.test(messageOf(error)));
  return match === undefined ? messageOf(error) : match[1];
}

const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^ECONNREFUSED$/, 'connection refused: nothing is listening there'],
  [/^ENOENT$/, 'there is no such socket: nothing is listening there'],
  [/^(ENOTFOUND|EAI_AGAIN)$/, "the host name can't be resolved"],
  [/^(EHOSTUNREACH|ENETUNREACH|ETIMEDOUT)$/, 'the host is unreachable'],
  [/^(ECONNRESET|EPIPE)$/, 'the peer closed the connection'],
  [
    /^CERT_HAS_EXPIRED$/,
    "the member's certificate has expired: renew it there (--peer-cert-file, for client URLs: --cert-file)",
  ],
  [/^CERT_NOT_YET_VALID$/, "the member's certificate is not valid yet: check the clocks of both hosts"],
  [
    /^ERR_TLS_CERT_ALTNAME_INVALID$/,
    "the member's certificate doesn't match the host of its URL: add the host to subjectAltName",
  ],
  [
    /^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_\w+|CERT_SIGNATURE_FAILURE)$/,
    "the member's certificate is not signed by a CA in --peer-trusted-ca-file (for client URLs: --trusted-ca-file)",
  ],
  [
    /alert[ _](certificate[ _]required|handshake[ _]failure)/i,
    'the member requires a client certificate: set --peer-cert-file and --peer-key-file (for client URLs: --cert-file and --key-file)',
  ],
  [
    /alert[ _](unknown[ _]ca|(bad|unsupported)[ _]certificate|certificate[ _](expired|unknown))/i,
    'the member rejected our certificate (--peer-cert-file, for client URLs: --cert-file): it has expired or is not signed by a CA that the member trusts',
  ],
  [
    /wrong[ _]version[ _]number|EPROTO/i,
    'the peer does not use TLS: should its URL be http:// instead of https://?',
  ],
];
