import { ConfetdError, codeOfStatus, type ErrorCode, etcdErrorName, RemoteEtcdError } from '../lib/index.ts';

/**
 * Converts the error of a call to a {@link ConfetdError} with the server's own message, or one that names the endpoint.
 */
export function callError(error: unknown, endpoint: string, timeoutMs?: number): ConfetdError {
  if (error instanceof ConfetdError) return error;
  if (!(error instanceof Error) || !('code' in error) || typeof error.code !== 'number') {
    return new ConfetdError('unknown', `${endpoint}: ${String(error)}`, { cause: error });
  }
  const code = codeOfStatus(error.code);
  const details = 'details' in error && typeof error.details === 'string' ? error.details : error.message;
  const reason = etcdErrorName(details);
  if (reason !== undefined) return new RemoteEtcdError(code, reason, { cause: error });
  return new ConfetdError(code, describeStatus(code, details, endpoint, timeoutMs), { cause: error });
}

/**
 * Whether a call has failed before any server could get it, as when its server has shut down since the last call. grpc-js
 * 1.14 tells that from other `unavailable` errors only by its text.
 */
export function wasNeverSent(error: unknown): boolean {
  const cause = error instanceof ConfetdError && error.code === 'unavailable' ? error.cause : undefined;
  return (
    cause instanceof Error &&
    'details' in cause &&
    String(cause.details).startsWith('No connection established')
  );
}

function describeStatus(
  code: ErrorCode,
  details: string,
  endpoint: string,
  timeoutMs: number | undefined,
): string {
  // Messages of etcd are passed on unchanged, because scripts match them.
  if (/^(etcdserver|etcdclient|auth|mvcc|rpc|confetd)\b/.test(details)) return details;
  if (code === 'deadline_exceeded') {
    const within = timeoutMs === undefined ? 'in time' : `within ${Math.round(timeoutMs) / 1000}s`;
    return `${endpoint} did not respond ${within}`;
  }
  if (code === 'unavailable') return `${endpoint}: ${describeConnectFailure(details)}`;
  return details === '' ? `${endpoint}: ${code}` : details;
}

/** Extracts the reason from grpc-js's message. */
function describeConnectFailure(details: string): string {
  const [, reason] = /Last error: (?:Error: )?(.*?)(?:\. Resolution note:.*)?$/s.exec(details) ?? [];
  // grpc-js appends a timestamp to some reasons.
  const text = (reason ?? details).replace(/ \(\d{4}-\d\d-\d\dT[\d:.]+Z\)$/, '').trim();
  // grpc-js formats its last error even if it has none.
  if (['', 'undefined', 'null'].includes(text)) return 'the connection failed';
  // Scripts that were written for etcdctl look for these words.
  if (text.includes('ECONNREFUSED')) return `connection refused (${text})`;
  return TLS_FAILURES.find(([pattern]) => pattern.test(text))?.[1] ?? text;
}

const TLS_FAILURES: readonly (readonly [RegExp, string])[] = [
  [
    /^Failed to connect$/,
    'the server closed the connection: if it uses TLS, the endpoint must begin with https://',
  ],
  [/alert (certificate required|handshake failure)/, 'the server requires a client certificate'],
  [
    /^(self[- ]signed certificate|unable to (get|verify))/,
    "the server's certificate is not signed by a trusted CA",
  ],
  [/^certificate has expired/, "the server's certificate has expired"],
  [
    /wrong version number/,
    'the server does not use TLS: should the endpoint be http:// instead of https://?',
  ],
];
