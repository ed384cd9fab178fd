import { once } from 'node:events';
import { createServer, type RequestListener, request, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:tls';
import type { Issued } from '../../support/certificates.ts';

/** The header in which each site, frontend and backend says what it is configured with. */
export const SAYS = 'x-says';

/** The only path that passes a health check. */
export const HEALTH_PATH = '/health';

/** A reload can close a connection that it has just accepted. */
const MAX_ATTEMPTS = 5;

export interface Response {
  readonly status: number;
  readonly says: string | undefined;
}

/** Sends a request on a new connection. Undefined if nothing answers on the port. */
export async function get(port: number, path: string): Promise<Response | undefined> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    try {
      const [response] = await once(
        request({ host: '127.0.0.1', port, path, agent: false }).end(),
        'response',
      );
      response.on('error', () => {}).resume();
      return { status: response.statusCode, says: response.headers[SAYS] };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ECONNREFUSED') break;
    }
  }
  return undefined;
}

/** The subject of the certificate that is presented on a port. Undefined if nothing answers. */
export async function subjectAt(port: number): Promise<string | undefined> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
    try {
      await once(socket, 'secureConnect');
      return String(socket.getPeerCertificate().subject.CN);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ECONNREFUSED') break;
    } finally {
      socket.destroy();
    }
  }
  return undefined;
}

/** Servers in the test's process, each of which says its own address. */
export class Servers {
  readonly #byPort = new Map<number, Server>();

  has(port: number): boolean {
    return this.#byPort.has(port);
  }

  /** With a certificate, the server speaks TLS, and has only {@link HEALTH_PATH}. */
  async open(port: number, certificate?: Issued): Promise<void> {
    const respond: RequestListener = ({ url }, response) => {
      const status = certificate === undefined || url === HEALTH_PATH ? 200 : 404;
      response.writeHead(status, { [SAYS]: `127.0.0.1:${port}` }).end();
    };
    const server = certificate
      ? createTlsServer({ cert: certificate.crt, key: certificate.key }, respond)
      : createServer(respond);
    await once(server.listen(port, '127.0.0.1'), 'listening');
    this.#byPort.set(port, server);
  }

  async close(port: number): Promise<void> {
    const server = this.#byPort.get(port);
    if (server === undefined) return;
    this.#byPort.delete(port);
    const closed = once(server.close(), 'close');
    server.closeAllConnections();
    await closed;
  }

  async closeAll(): Promise<void> {
    for (const port of [...this.#byPort.keys()]) await this.close(port);
  }
}
