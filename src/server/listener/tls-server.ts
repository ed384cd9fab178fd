import type { Socket } from 'node:net';
import {
  createServer,
  type DetailedPeerCertificate,
  type PeerCertificate,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
  type TlsOptions,
} from 'node:tls';
import { messageOf, systemCode } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { certificateRejection } from './certificate-policy.ts';
import type { ListenerTls } from './tls-files.ts';

type SocketListener = (socket: Socket) => void;

interface HandshakeOptions {
  readonly timeoutMs: number;
  readonly offersHttp2: boolean;
}

/**
 * Returns a server that doesn't listen: it takes connections by the event `connection`, and passes those
 * whose handshake and certificate are accepted to `onAccepted`.
 */
export async function createHandshaker(
  latest: () => Promise<ListenerTls>,
  options: HandshakeOptions,
  handshakeErrors: HandshakeErrorLog,
  onAccepted: SocketListener,
): Promise<Server> {
  const tls = await latest();
  const server = createServer(tlsServerOptions(tls, options), onAccepted);
  manageCertificates(server, tls, latest, handshakeErrors);
  return server;
}

/** Options for a TLS server whose certificates {@link manageCertificates} keeps up to date. */
function tlsServerOptions(tls: ListenerTls, { timeoutMs, offersHttp2 }: HandshakeOptions): TlsOptions {
  return {
    ...secureContextOptions(tls),
    // Reverse proxies offer both, and can forward gRPC only if h2 is chosen.
    ALPNProtocols: offersHttp2 ? ['h2', 'http/1.1'] : ['http/1.1'],
    handshakeTimeout: timeoutMs,
    requestCert: tls.clientCertAuth,
    rejectUnauthorized: tls.clientCertAuth,
  };
}

/**
 * Makes a server use the latest certificates in each handshake, and serve only clients whose certificates are accepted.
 * `tls` is what the server was created with.
 */
function manageCertificates(
  server: Server,
  tls: ListenerTls,
  latest: () => Promise<ListenerTls>,
  handshakeErrors: HandshakeErrorLog,
): void {
  let current = tls;
  const handshakeListeners = server.listeners('connection') as SocketListener[];
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    // Node.js caches the address when it is first read, which keeps it available for the log after the socket is
    // closed.
    // oxlint-disable-next-line no-meaningless-void-operator -- The getter has that effect.
    void socket.remoteAddress;
    // An error may occur before a server has taken over the socket.
    socket.on('error', () => {});
    void latest().then((renewed) => {
      if (renewed !== current) server.setSecureContext(secureContextOptions(renewed));
      current = renewed;
      if (!socket.destroyed) for (const listener of handshakeListeners) listener.call(server, socket);
    });
  });
  const serve = server.listeners('secureConnection') as SocketListener[];
  server.removeAllListeners('secureConnection');
  server.on('secureConnection', (socket: TLSSocket) => {
    const rejection = certificateRejection(socket.getPeerX509Certificate(), current, "the client's");
    if (rejection === undefined) {
      cachePeerCertificate(socket);
      for (const listener of serve) listener.call(server, socket);
      return;
    }
    socket.on('error', () => {});
    handshakeErrors.report(new Error(rejection), socket);
    socket.destroy();
  });
  server.on('tlsClientError', (error: Error, socket: TLSSocket) => {
    handshakeErrors.report(error, socket);
    socket.destroy();
  });
}

/** Every request reads the client's certificate from the socket, and parsing it takes 0.1 ms. */
function cachePeerCertificate(socket: TLSSocket): void {
  const certificate = socket.getPeerCertificate();
  socket.getPeerCertificate = () => certificate as PeerCertificate & DetailedPeerCertificate;
}

/** The settings that a renewal replaces. */
function secureContextOptions({ cert, key, ca, protocol }: ListenerTls): SecureContextOptions {
  return { cert, key, minVersion: 'TLSv1.2', ...protocol, ...(ca === undefined ? {} : { ca }) };
}

/** Minimum interval between log lines about failed handshakes, so that clients can't fill the log. */
const LOG_INTERVAL_MS = 1_000;

/**
 * Logs why TLS handshakes fail, at most once a second. A client that just leaves is a warning only with `warnsOfAborts`:
 * gRPC clients cancel connection attempts all the time, and so do checks of whether a port is open.
 */
export class HandshakeErrorLog {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #warnsOfAborts: boolean;
  #lastLoggedMs = Number.NEGATIVE_INFINITY;
  #suppressed = 0;

  constructor(clock: Clock, log: Log, warnsOfAborts = false) {
    this.#warnsOfAborts = warnsOfAborts;
    this.#clock = clock;
    this.#log = log;
  }

  report(error: Error, socket: TLSSocket): void {
    // Node.js also reports ECONNRESET after it has rejected the client's certificate itself.
    if (!this.#warnsOfAborts && systemCode(error) === 'ECONNRESET' && !socket.authorizationError) {
      this.#log.debug({ address: remoteAddress(socket) }, 'a client has left during the TLS handshake');
      return;
    }
    const now = this.#clock.monotonicMs();
    if (now - this.#lastLoggedMs < LOG_INTERVAL_MS) {
      this.#suppressed++;
      return;
    }
    this.#lastLoggedMs = now;
    const more = this.#suppressed === 0 ? {} : { suppressed: this.#suppressed };
    this.#suppressed = 0;
    this.#log.warn(
      { address: remoteAddress(socket), ...more },
      `rejected a TLS connection: ${explainHandshakeError(error, socket)}`,
    );
  }
}

/** A TLS socket forgets its address when it is closed; the socket below it, which isn't in the documented API, does not. */
function remoteAddress(socket: TLSSocket): string | undefined {
  return socket.remoteAddress ?? (socket as { readonly _parent?: Socket })._parent?.remoteAddress;
}

/** Explains why a handshake failed, from the server's point of view. */
function explainHandshakeError(
  error: Error,
  { authorizationError }: Pick<TLSSocket, 'authorizationError'>,
): string {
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
