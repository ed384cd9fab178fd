import { once } from 'node:events';
import { createServer, request, type Server } from 'node:http';

/** The header in which each site, frontend and backend says what it is configured with. */
export const SAYS = 'x-says';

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

/** Servers in the test's process, each of which says its own address. */
export class Servers {
  readonly #byPort = new Map<number, Server>();

  has(port: number): boolean {
    return this.#byPort.has(port);
  }

  async open(port: number): Promise<void> {
    const server = createServer((_, response) => response.setHeader(SAYS, `127.0.0.1:${port}`).end());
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
