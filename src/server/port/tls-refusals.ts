import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { messageOf, systemCode } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';

/** Minimum interval between log lines about failed handshakes, so that clients can't fill the log. */
const QUIET_MS = 1_000;

/** Logs why TLS handshakes fail. */
export class TlsRefusals {
  readonly #clock: Clock;
  readonly #log: Log;
  #toldMs = Number.NEGATIVE_INFINITY;
  #untold = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  tell(error: Error, socket: TLSSocket): void {
    const now = this.#clock.monotonicMs();
    if (now - this.#toldMs < QUIET_MS) {
      this.#untold++;
      return;
    }
    this.#toldMs = now;
    const more = this.#untold === 0 ? {} : { untold: this.#untold };
    this.#untold = 0;
    this.#log.warn(
      { address: addressOf(socket), ...more },
      `refused a TLS connection: ${tlsRefusal(error, socket)}`,
    );
  }
}

/** A TLS socket forgets its address when it is closed; the socket below it, which isn't in the documented API, does not. */
function addressOf(socket: TLSSocket): string | undefined {
  return socket.remoteAddress ?? (socket as { readonly _parent?: Socket })._parent?.remoteAddress;
}

/** Explains why a handshake failed, from the server's point of view. */
function tlsRefusal(error: Error, { authorizationError }: Pick<TLSSocket, 'authorizationError'>): string {
  const code = `${String(authorizationError ?? '')} ${systemCode(error) ?? ''} ${messageOf(error)}`;
  return REASONS.find(([pattern]) => pattern.test(code))?.[1] ?? messageOf(error);
}

const REASONS: readonly (readonly [RegExp, string])[] = [
  [/CERT_HAS_EXPIRED/, "the client's certificate has expired: renew it"],
  [/CERT_NOT_YET_VALID/, "the client's certificate is not valid yet: check the clocks of both hosts"],
  [
    /SELF_SIGNED_CERT|UNABLE_TO_|CERT_SIGNATURE_FAILURE|INVALID_CA/,
    "the client's certificate is not signed by a CA in the trusted CA file",
  ],
  [
    /INVALID_PURPOSE/,
    "the client's certificate is not for clients: its extendedKeyUsage must include clientAuth",
  ],
  [
    /PEER_DID_NOT_RETURN_A_CERTIFICATE/,
    'the client sent no certificate, but client certificates are required',
  ],
  [/HTTP_REQUEST|WRONG_VERSION_NUMBER/, 'the client does not use TLS: does it connect to an http:// URL?'],
  [
    /alert[ _](unknown[ _]ca|bad[ _]certificate|certificate[ _](unknown|expired))/i,
    "the client does not trust this server's certificate",
  ],
  [
    /UNSUPPORTED_PROTOCOL|NO_SHARED_CIPHER/,
    'the client offers no TLS version or cipher suite that is accepted here: see --tls-min-version and --cipher-suites',
  ],
  [/ERR_TLS_HANDSHAKE_TIMEOUT/, 'the handshake took too long'],
  [
    /ECONNRESET/,
    "the client aborted the handshake: it may not trust this server's certificate, or reject its names or dates",
  ],
];
