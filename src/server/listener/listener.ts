import http, { type IncomingMessage, type RequestListener } from 'node:http';
import https from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { ConfetdError, codeOf, messageOf, systemCode } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';
import { inTurn, lingerIfIncomplete } from './http1.js';
import {
  hostPort,
  isLocalhostUrl,
  type ListenAddress,
  parseListenUrl,
  unavailableAddressReason,
} from './listen-url.js';
import { sniff } from './sniff.js';
import type { ListenerTls } from './tls-files.js';
import { HandshakeErrorLog, manageCertificates, tlsServerOptions } from './tls-server.js';

/** Limits on time and data for clients. Times in milliseconds. */
export interface ListenerLimits {
  /** Time until a connection's first bytes reveal its protocol. */
  readonly firstBytesMs: number;
  /** Time for the headers of an HTTP/1 request, and for the complete request. */
  readonly headersMs: number;
  readonly requestMs: number;
  /** How long an HTTP/1 connection stays open after a response. */
  readonly idleMs: number;
  readonly maxHeaderBytes: number;
  /** Maximum number of connections per address; further ones are closed. */
  readonly maxConnections: number;
  /** How long {@link Listener.close} waits for active calls. */
  readonly graceMs: number;
}

const DEFAULT_LISTENER_LIMITS: ListenerLimits = {
  firstBytesMs: 10_000,
  headersMs: 10_000,
  requestMs: 60_000,
  // Node's default of 5 s would often close a connection just when a client that refreshes its TTL sends a request.
  idleMs: 10 * 60_000,
  maxHeaderBytes: 16 * 1024,
  maxConnections: 16_384,
  graceMs: 5_000,
};

/** How long a connection is idle before TCP checks whether the other side still exists. */
const KEEP_ALIVE_MS = 30_000;

/** Serves the HTTP/2 connections, from their first byte on. */
export interface Http2Service {
  take(socket: Duplex): void;
  /** Ends streams, and resolves when active calls have finished and their connections are closed. */
  drain(): Promise<void>;
}

/** Takes over a connection after a request to upgrade it to another protocol. Returns false if it declines. */
export type Upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;

export interface ListenerPorts {
  readonly grpc: Http2Service;
  readonly http: RequestListener;
  /** Without it, requests to upgrade a connection are served like others. */
  readonly upgrade?: Upgrade;
  /** Nothing of a new connection is served until this resolves; with false, it is closed. Must not reject. */
  readonly admit?: ((socket: Socket) => Promise<boolean>) | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly limits?: Partial<ListenerLimits>;
  /** For https:// URLs. */
  readonly tls?: (() => Promise<ListenerTls>) | undefined;
}

/**
 * Serves gRPC and HTTP/1.1 on the same address, with or without TLS. A connection's first bytes show which protocol it
 * uses.
 */
export class Listener {
  readonly #ports: ListenerPorts;
  readonly #limits: ListenerLimits;
  readonly #http: RequestListener;
  readonly #refusals: HandshakeErrorLog;
  /** What was exchanged over HTTP/2, which is gRPC. */
  readonly grpcBytes = new SocketBytes();
  readonly #servers: (http.Server | https.Server)[] = [];
  readonly #addresses: ListenAddress[] = [];
  readonly #sockets = new Set<Socket>();
  /** Connections that haven't sent enough to tell their protocol. */
  readonly #undecided = new Set<Socket>();
  #closing: Promise<void> | undefined;

  constructor(ports: ListenerPorts) {
    this.#ports = ports;
    this.#limits = { ...DEFAULT_LISTENER_LIMITS, ...ports.limits };
    this.#http = inTurn(ports.http, () => this.#closing !== undefined);
    this.#refusals = new HandshakeErrorLog(ports.clock, ports.log);
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#sockets.size;
  }

  /**
   * Listens on one URL and returns the bound address; port 0 selects a free one. Fails with `usage` for a bad URL, with
   * `unavailable` if this host lacks the address, or with `port_in_use`, whose message names host and port and ends
   * with `instead`, the command line to try.
   *
   * `localhost` stands for ::1 too, if the host has it. Many clients try that first, and any account could listen there.
   */
  async listen(url: string, instead: string): Promise<{ host: string; port: number }> {
    const address = parseListenUrl(url);
    if (address.tls && this.#ports.tls === undefined) {
      throw new ConfetdError(
        'usage',
        `${url}: TLS needs a certificate and its key: --cert-file and --key-file, for peer URLs --peer-cert-file and --peer-key-file`,
      );
    }
    const bound = await this.#listen(address, instead);
    if (isLocalhostUrl(url)) {
      await this.#listen({ ...address, host: '::1', port: bound.port }, instead).catch((error: unknown) => {
        if (codeOf(error) === 'port_in_use') throw error;
      });
    }
    return bound;
  }

  async #listen(address: ListenAddress, instead: string): Promise<{ host: string; port: number }> {
    const { host, port } = address;
    // The URLs may name both localhost and ::1.
    if (host === '::1' && this.#addresses.some((one) => isDeepStrictEqual(one, address)))
      return { host, port };
    const { tls } = this.#ports;
    const server = address.tls && tls !== undefined ? await this.#createTlsServer(tls) : this.#createServer();
    await bind(server, address, instead);
    this.#servers.push(server);
    const bound = server.address() as AddressInfo;
    this.#addresses.push({ ...address, port: bound.port });
    return { host: bound.address, port: bound.port };
  }

  /**
   * Stops accepting connections, gives active calls the grace time to finish, then closes the remaining connections.
   * Resolves when all are closed.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { clock, log } = this.#ports;
    const closed = this.#servers.map(
      (server) => new Promise<void>((resolve) => server.close(() => resolve())),
    );
    // Clients open connections in reserve; no call is active on them.
    for (const socket of this.#undecided) socket.destroy();
    const timer = clock.schedule(this.#limits.graceMs, () => {
      log.warn({ connections: this.#sockets.size }, 'closing connections that did not end in time');
      for (const socket of this.#sockets) socket.destroy();
    });
    await Promise.all([...closed, this.#ports.grpc.drain()]);
    timer.cancel();
    // Connections whose protocol is still unknown, and idle ones that neither server tracks.
    for (const socket of this.#sockets) socket.destroy();
  }

  /**
   * An HTTP/1 server owns the port, so that Node's limits on slow and large requests apply; its own connection handler
   * runs only after the first bytes have been checked.
   */
  #createServer(): http.Server {
    const server = http.createServer(this.#httpOptions(), this.#http);
    this.#own(server, 'connection');
    server.on('connection', (socket: Socket) => this.#count(socket));
    return server;
  }

  async #createTlsServer(latest: () => Promise<ListenerTls>): Promise<https.Server> {
    const tls = await latest();
    const options = { ...this.#httpOptions(), ...tlsServerOptions(tls, this.#limits.firstBytesMs) };
    const server = https.createServer(options, this.#http);
    this.#own(server, 'secureConnection');
    manageCertificates(server, tls, latest, this.#refusals);
    server.prependListener('connection', (socket: Socket) => this.#count(socket));
    return server;
  }

  #httpOptions(): http.ServerOptions {
    const { headersMs, requestMs, idleMs, maxHeaderBytes } = this.#limits;
    return {
      headersTimeout: headersMs,
      requestTimeout: requestMs,
      keepAliveTimeout: idleMs,
      maxHeaderSize: maxHeaderBytes,
      connectionsCheckingInterval: Math.min(5_000, Math.ceil(headersMs / 2)),
      noDelay: true,
      // Finds out that a client has vanished while it waits for a response, possibly for days.
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    };
  }

  /** Replaces the server's handler for `event`, so that it receives only HTTP/1 connections. */
  #own(server: http.Server | https.Server, event: 'connection' | 'secureConnection'): void {
    server.maxConnections = this.#limits.maxConnections;
    // Node would silently drop the headers after the thousandth, such as those that a proxy appends. Their size is limited.
    server.maxHeadersCount = 0;
    server.on('request', (request, response) => {
      lingerIfIncomplete(request, response, this.#ports.clock);
      // During a shutdown, a connection must not stay open for its keep-alive time after its last response.
      response.on('close', () => {
        if (this.#closing !== undefined) setImmediate(() => server.closeIdleConnections());
      });
    });
    const { upgrade, admit } = this.#ports;
    if (upgrade !== undefined) {
      server.on('upgrade', (request, socket: Socket, head) => {
        if (!upgrade(request, socket, head)) serveAsItIs(server, request, socket);
      });
    }
    const takeHttp1 = server.listeners(event) as ((socket: Socket) => void)[];
    server.removeAllListeners(event);
    const serve = (socket: Socket) =>
      sniff(socket, this.#ports.clock, this.#limits.firstBytesMs, (protocol) => {
        this.#undecided.delete(socket);
        if (this.#closing !== undefined) {
          socket.destroy();
        } else if (protocol === 'http2') {
          this.grpcBytes.add(socket);
          this.#ports.grpc.take(socket);
        } else {
          for (const take of takeHttp1) take.call(server, socket);
        }
      });
    server.on(event, (socket: Socket) => {
      // A connection reset by the peer must never be an uncaught error, whoever owns the socket at that time.
      socket.on('error', (error) => {
        this.#ports.log.debug({ err: error, peer: socket.remoteAddress }, 'a client connection failed');
      });
      this.#undecided.add(socket);
      socket.on('close', () => this.#undecided.delete(socket));
      if (admit === undefined) serve(socket);
      else
        void admit(socket).then((isAdmitted) =>
          isAdmitted && !socket.destroyed ? serve(socket) : socket.destroy(),
        );
    });
  }

  #count(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
  }
}

/**
 * Responds to a request whose upgrade was declined. Java's client, for example, offers HTTP/2 in its first request. Node has
 * stopped reading from the connection, so it is closed after the response.
 */
function serveAsItIs(server: http.Server, request: IncomingMessage, socket: Socket): void {
  const response = new http.ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  response.on('finish', () => socket.destroySoon());
  server.emit('request', request, response);
}

async function bind(server: http.Server, address: ListenAddress, instead: string): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const failed = (error: Error) => reject(explain(error, address, instead));
    server.once('error', failed);
    server.listen(address.port, address.host, () => {
      server.off('error', failed);
      resolve();
    });
  });
  // Accepting may fail later, for example when no file descriptors are left; the server keeps listening.
  server.on('error', () => {});
}

function explain(error: Error, address: ListenAddress, instead: string): ConfetdError {
  const at = hostPort(address);
  const cause = { cause: error };
  const code = systemCode(error);
  if (code === 'EADDRINUSE') {
    const sentence = `${at} is in use by another process: stop that process, or use another port: ${instead}`;
    return new ConfetdError('port_in_use', sentence, cause);
  }
  if (code === 'EACCES') {
    return new ConfetdError('usage', `no permission to listen on ${at}: use a port above 1023`, cause);
  }
  const missing = unavailableAddressReason(code);
  if (missing !== undefined)
    return new ConfetdError('unavailable', `can't listen on ${at}: ${missing}`, cause);
  return new ConfetdError('internal', `can't listen on ${at}: ${messageOf(error)}`, cause);
}

/** The bytes that passed through any number of sockets, of which some may be open. */
export class SocketBytes {
  readonly #open = new Set<Socket>();
  #received = 0;
  #sent = 0;

  add(socket: Socket): void {
    this.#open.add(socket);
    socket.on('close', () => {
      this.#open.delete(socket);
      this.#received += socket.bytesRead;
      this.#sent += socket.bytesWritten;
    });
  }

  get received(): number {
    return [...this.#open].reduce((sum, { bytesRead }) => sum + bytesRead, this.#received);
  }

  get sent(): number {
    return [...this.#open].reduce((sum, { bytesWritten }) => sum + bytesWritten, this.#sent);
  }
}
