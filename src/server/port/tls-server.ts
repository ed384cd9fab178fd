import type https from 'node:https';
import type { Socket } from 'node:net';
import type { DetailedPeerCertificate, PeerCertificate, SecureContextOptions, TLSSocket } from 'node:tls';
import { certificateRefusal } from './certificate-refusal.js';
import type { ListenerTls } from './tls.js';
import type { TlsRefusals } from './tls-refusals.js';

type Listener = (socket: Socket) => void;

/** Options for an HTTPS server whose certificates {@link guard} keeps up to date. */
export function tlsServerOptions(tls: ListenerTls, handshakeMs: number): https.ServerOptions {
  return {
    ...contextOf(tls),
    // gRPC clients offer only h2. Clients that offer both, such as curl, expect the HTTP API, which is HTTP/1.1.
    ALPNProtocols: ['http/1.1', 'h2'],
    handshakeTimeout: handshakeMs,
    requestCert: tls.clientCertAuth,
    rejectUnauthorized: tls.clientCertAuth,
  };
}

/**
 * Makes a server use the latest certificates in each handshake, and serve only clients whose certificates are accepted.
 * `tls` is what the server was created with.
 */
export function guard(
  server: https.Server,
  tls: ListenerTls,
  latest: () => Promise<ListenerTls>,
  refusals: TlsRefusals,
): void {
  let current = tls;
  const shakeHands = server.listeners('connection') as Listener[];
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    // Reading it once keeps it for the log after the socket is closed.
    void socket.remoteAddress;
    // An error may occur before a server has taken over the socket.
    socket.on('error', () => {});
    void latest().then((renewed) => {
      if (renewed !== current) server.setSecureContext(contextOf(renewed));
      current = renewed;
      if (!socket.destroyed) for (const shake of shakeHands) shake.call(server, socket);
    });
  });
  const serve = server.listeners('secureConnection') as Listener[];
  server.removeAllListeners('secureConnection');
  server.on('secureConnection', (socket: TLSSocket) => {
    const refusal = certificateRefusal(socket.getPeerX509Certificate(), current, "the client's");
    if (refusal === undefined) {
      parseOnce(socket);
      for (const each of serve) each.call(server, socket);
      return;
    }
    socket.on('error', () => {});
    refusals.tell(new Error(refusal), socket);
    socket.destroy();
  });
  server.on('tlsClientError', (error: Error, socket: TLSSocket) => {
    refusals.tell(error, socket);
    socket.destroy();
  });
}

/** Each call asks the socket for the client's certificate, and parsing it takes 0.1 ms. */
function parseOnce(socket: TLSSocket): void {
  const certificate = socket.getPeerCertificate();
  socket.getPeerCertificate = () => certificate as PeerCertificate & DetailedPeerCertificate;
}

/** The settings that a renewal replaces. */
function contextOf({ cert, key, ca, protocol }: ListenerTls): SecureContextOptions {
  return { cert, key, minVersion: 'TLSv1.2', ...protocol, ...(ca === undefined ? {} : { ca }) };
}
