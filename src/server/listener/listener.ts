import { once } from 'node:events';
import http, { type IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket, type Server as TlsServer } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { assert, ConfetdError, codeOf, formatServerAddress, messageOf, systemCode } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { markAsUnix, prepareSocketFile } from '../connection/unix-socket.ts';
import type { HttpHandler } from '../http/messages.ts';
import type { InterceptStream } from '../http2/server.ts';
import { httpOverHttp2 } from './http-over-http2.ts';
import { lingerIfIncomplete, serializePipelined } from './http1.ts';
import {
  type BoundAddress,
  isLocalhostUrl,
  type ListenAddress,
  parseListenUrl,
  unavailableAddressReason,
} from './listen-url.ts';
import { queueHttp, type RequestQueue } from './request-queue.ts';
import { sniff, sniffTls } from './sniff.ts';
import type { ListenerTls } from './tls-files.ts';
import { createHandshaker, HandshakeErrorLog } from './tls-server.ts';

/** Timeouts and size limits for clients. */
export interface ListenerLimits {
  /** Time until a connection's first bytes reveal its protocol. */
  readonly firstBytesMs: number;
  /** Time for the headers of an HTTP/1 request, and for any complete request that isn't gRPC. */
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
  accept(socket: Duplex, intercept?: InterceptStream): void;
  /** Ends streams, and resolves when active calls have finished and their connections are closed. */
  drain(): Promise<void>;
}

/** Takes over a connection whose request has an Upgrade header. Returns false if it declines. */
export type Upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;

export interface ListenerDeps {
  /** Without it, only HTTP/1 is spoken, and no input reaches the parser of HTTP/2. */
  readonly grpc?: Http2Service;
  readonly http: HttpHandler;
  /** Without it, requests to upgrade a connection are served like others. */
  readonly upgrade?: Upgrade;
  /** Is told of each new connection, and decides when HTTP/1 requests start. Without it, they start at once. */
  readonly queue?: RequestQueue;
  /** A new connection isn't served until this resolves, and is closed if the result is false. Must not reject. */
  readonly admit?: ((socket: Socket) => Promise<boolean>) | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly limits?: Partial<ListenerLimits>;
  /** For https:// and unixs:// URLs. */
  readonly tls?: (() => Promise<ListenerTls>) | undefined;
  /** Whether to warn about clients that leave during the TLS handshake; see {@link HandshakeErrorLog}. */
  readonly warnsOfAborts?: boolean;
}

/** A TCP port or a Unix socket. If it has URLs with and without TLS, it accepts both kinds of connections. */
interface Port {
  readonly server: http.Server;
  /** The address as its URL names it, and as the system does. */
  readonly requested: BoundAddress;
  readonly bound: BoundAddress;
  readonly serveHttp1: (socket: Socket) => void;
  allowsPlaintext: boolean;
  handshaker: TlsServer | undefined;
}

/**
 * Serves gRPC and the HTTP API on the same address, with or without TLS. A connection's first bytes show which protocol
 * it uses. As in etcd, HTTP/2 carries both with TLS, and only gRPC without.
 */
export class Listener {
  readonly #deps: ListenerDeps;
  readonly #limits: ListenerLimits;
  readonly #http: RequestListener;
  readonly #httpOverHttp2: InterceptStream;
  readonly #handshakeErrors: HandshakeErrorLog;
  /** The traffic over HTTP/2: gRPC, and with TLS also the HTTP API. */
  readonly grpcBytes = new SocketByteCounter();
  readonly #ports: Port[] = [];
  readonly #sockets = new Set<Socket>();
  /** Connections whose protocol hasn't been detected yet. */
  readonly #sniffing = new Set<Socket>();
  #closing: Promise<void> | undefined;

  constructor(deps: ListenerDeps) {
    this.#deps = deps;
    this.#limits = { ...DEFAULT_LISTENER_LIMITS, ...deps.limits };
    const http1 = deps.queue === undefined ? deps.http : queueHttp(deps.queue, deps.http);
    this.#http = serializePipelined(http1, () => this.#closing !== undefined);
    this.#httpOverHttp2 = httpOverHttp2(deps.http, this.#limits, deps.clock);
    this.#handshakeErrors = new HandshakeErrorLog(deps.clock, deps.log, deps.warnsOfAborts);
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#sockets.size;
  }

  /**
   * Listens on one URL and returns the bound address; port 0 selects a free one. `localhost` also binds ::1 if the host
   * has it, because many clients try that first, and any account could listen there.
   *
   * @throws `usage` for a bad URL, `unavailable` if this host lacks the address, or `port_in_use`, whose message ends
   * with `suggestion`, a command line to try.
   */
  async listen(url: string, suggestion: string): Promise<BoundAddress> {
    const address = parseListenUrl(url);
    if (address.tls && this.#deps.tls === undefined) {
      throw new ConfetdError(
        'usage',
        `${url}: TLS needs a certificate and its key: --cert-file and --key-file, for peer URLs --peer-cert-file and --peer-key-file`,
      );
    }
    const bound = await this.listenOn(address, suggestion);
    if (isLocalhostUrl(url)) {
      await this.listenOn({ ...address, host: '::1', port: bound.port }, suggestion).catch(
        (error: unknown) => {
          if (codeOf(error) === 'port_in_use') throw error;
        },
      );
    }
    return bound;
  }

  /** Like {@link listen}, for exactly one address. An empty host stands for all interfaces. */
  async listenOn(address: ListenAddress, suggestion: string): Promise<BoundAddress> {
    const { tls, ...wanted } = address;
    const latest = tls ? this.#deps.tls : undefined;
    assert(latest !== undefined || !tls, 'an address with TLS has certificates');
    const serve = (socket: Socket): void => this.#serve(socket, port);
    const handshake = { timeoutMs: this.#limits.firstBytesMs, offersHttp2: this.#deps.grpc !== undefined };
    // Before the port is opened, so that it never accepts a connection that it can't serve.
    const handshaker = latest && (await createHandshaker(latest, handshake, this.#handshakeErrors, serve));
    // URLs may share an address: http:// and https://, or localhost and ::1.
    const port =
      this.#ports.find(({ requested }) => isDeepStrictEqual(requested, wanted)) ??
      (await this.#openPort(wanted, suggestion));
    if (handshaker === undefined) port.allowsPlaintext = true;
    else port.handshaker = handshaker;
    return port.bound;
  }

  /**
   * An HTTP/1 server owns the port, so that Node's limits on slow and large requests apply; its own connection handler
   * runs only after the first bytes have been checked.
   */
  async #openPort(address: BoundAddress, suggestion: string): Promise<Port> {
    const server = this.#createServer();
    const http1Listeners = server.listeners('connection') as ((socket: Socket) => void)[];
    server.removeAllListeners('connection');
    await bind(server, address, suggestion);
    const info = server.address() as AddressInfo | string;
    const bound = typeof info === 'string' ? address : { host: info.address, port: info.port };
    const port: Port = {
      server,
      requested: { ...address, port: bound.port },
      bound,
      serveHttp1: (socket) => {
        for (const listener of http1Listeners) listener.call(server, socket);
      },
      allowsPlaintext: false,
      handshaker: undefined,
    };
    server.on('connection', (socket: Socket) => this.#accept(socket, port));
    this.#ports.push(port);
    return port;
  }

  /**
   * Stops accepting connections, gives active calls the grace time to finish, then closes the remaining connections.
   * Resolves when all are closed.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Like {@link close}, but doesn't wait for active calls. */
  destroy(): Promise<void> {
    const closed = this.close();
    for (const socket of this.#sockets) socket.destroy();
    return closed;
  }

  async #close(): Promise<void> {
    const { clock, log } = this.#deps;
    const closed = this.#ports.map(
      ({ server }) => new Promise<void>((resolve) => server.close(() => resolve())),
    );
    // Clients may open connections before they need them; no call is active on those.
    for (const socket of this.#sniffing) socket.destroy();
    const timer = clock.schedule(this.#limits.graceMs, () => {
      log.warn({ connections: this.#sockets.size }, 'closing connections that did not end in time');
      for (const socket of this.#sockets) socket.destroy();
    });
    await Promise.all([...closed, this.#deps.grpc?.drain()]);
    timer.cancel();
    // Connections whose protocol is still unknown, and idle ones that neither server tracks.
    for (const socket of this.#sockets) socket.destroy();
  }

  #createServer(): http.Server {
    const server = http.createServer(this.#httpOptions(), this.#http);
    server.maxConnections = this.#limits.maxConnections;
    // Node would silently drop the headers after the thousandth, such as those that a proxy appends. Their size is limited.
    server.maxHeadersCount = 0;
    server.on('request', (request, response) => {
      lingerIfIncomplete(request, response, this.#deps.clock);
      // During a shutdown, a connection must not stay open for its keep-alive time after its last response.
      response.on('close', () => {
        if (this.#closing !== undefined) setImmediate(() => server.closeIdleConnections());
      });
    });
    const { upgrade } = this.#deps;
    if (upgrade !== undefined) {
      server.on('upgrade', (request, socket: Socket, head) => {
        if (!upgrade(request, socket, head)) serveWithoutUpgrade(server, request, socket);
      });
    }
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
      // Detects a client that has vanished while it waits for a response, possibly for days.
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    };
  }

  /** Takes a new connection through its TLS handshake, if it has one. */
  #accept(socket: Socket, port: Port): void {
    this.#deps.queue?.onAccepted();
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    const { handshaker, allowsPlaintext } = port;
    const proceed = (isTls: boolean): void => {
      this.#sniffing.delete(socket);
      // With TLS, a client that leaves during the handshake must not keep its connection.
      socket.allowHalfOpen = !isTls;
      if (isTls) handshaker?.emit('connection', socket);
      else this.#serve(socket, port);
    };
    if (handshaker === undefined || !allowsPlaintext) proceed(!allowsPlaintext);
    else {
      this.#awaitFirstBytes(socket);
      sniffTls(socket, this.#deps.clock, this.#limits.firstBytesMs, proceed);
    }
  }

  /** Admits a connection, and passes it to the server for its protocol. */
  #serve(socket: Socket, port: Port): void {
    const { admit, clock, grpc } = this.#deps;
    if (port.bound.path !== undefined) markAsUnix(socket);
    this.#awaitFirstBytes(socket);
    const serve = () =>
      sniff(socket, clock, this.#limits.firstBytesMs, (protocol) => {
        this.#sniffing.delete(socket);
        if (this.#closing !== undefined) {
          socket.destroy();
        } else if (protocol === 'http2' && grpc !== undefined) {
          this.grpcBytes.add(socket);
          grpc.accept(socket, socket instanceof TLSSocket ? this.#httpOverHttp2 : undefined);
        } else {
          port.serveHttp1(socket);
        }
      });
    if (admit === undefined) serve();
    else
      void admit(socket).then((isAdmitted) => (isAdmitted && !socket.destroyed ? serve() : socket.destroy()));
  }

  #awaitFirstBytes(socket: Socket): void {
    // A connection reset by the peer must never be an uncaught error, whoever owns the socket at that time.
    socket.on('error', (error) => {
      this.#deps.log.debug({ err: error, peer: socket.remoteAddress }, 'a client connection failed');
    });
    this.#sniffing.add(socket);
    socket.on('close', () => this.#sniffing.delete(socket));
  }
}

/**
 * Responds to a request whose upgrade was declined. Java's client, for example, offers HTTP/2 in its first request. Node has
 * stopped reading from the connection, so it is closed after the response.
 */
function serveWithoutUpgrade(server: http.Server, request: IncomingMessage, socket: Socket): void {
  const response = new http.ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  response.on('finish', () => socket.destroySoon());
  server.emit('request', request, response);
}

async function bind(server: http.Server, address: BoundAddress, suggestion: string): Promise<void> {
  const { host, port, path } = address;
  if (path !== undefined) await prepareSocketFile(path);
  server.listen(path === undefined ? { host, port } : { path });
  await once(server, 'listening').catch((error: Error) => {
    throw listenError(error, address, suggestion);
  });
  // Accepting may fail later, for example when no file descriptors are left; the server keeps listening.
  server.on('error', () => {});
}

function listenError(error: Error, address: BoundAddress, suggestion: string): ConfetdError {
  const at = formatServerAddress(address);
  const cause = { cause: error };
  const code = systemCode(error);
  if (address.path !== undefined) {
    // Node.js reports a missing directory as EACCES.
    const reason = code === 'EACCES' ? 'its directory must exist and be writable' : messageOf(error);
    return new ConfetdError('usage', `can't listen on ${address.path}: ${reason}`, cause);
  }
  if (code === 'EADDRINUSE') {
    const message = `${at} is in use by another process: stop that process, or use another port: ${suggestion}`;
    return new ConfetdError('port_in_use', message, cause);
  }
  if (code === 'EACCES') {
    return new ConfetdError('usage', `no permission to listen on ${at}: use a port above 1023`, cause);
  }
  const missing = unavailableAddressReason(code);
  if (missing !== undefined)
    return new ConfetdError('unavailable', `can't listen on ${at}: ${missing}`, cause);
  return new ConfetdError('internal', `can't listen on ${at}: ${messageOf(error)}`, cause);
}

/** Sums the traffic of any number of sockets, open or closed. */
class SocketByteCounter {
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
