import { once } from 'node:events';
import { createServer, request, type Server } from 'node:http';
import { text } from 'node:stream/consumers';

const APPLICATIONS = {
  '127.0.1.1': 'web',
  '127.0.1.2': 'web',
  '127.0.1.3': 'web',
  '127.0.2.1': 'api',
  '127.0.2.2': 'api',
};
const SLOW_MS = 200;
/** Enough to reach each server of a list twice. */
const REPETITIONS = 6;
const REQUEST_TIMEOUT_MS = 10_000;

/** A request of a client, and what a correct setup answers. */
export interface Expectation {
  readonly host?: string;
  readonly path: string;
  readonly from?: string;
  readonly uploadBytes?: number;
  /** The body, such as the name of an application, or a status other than 200. */
  readonly answer: string | number;
  /** What any other answer means. */
  readonly harm: string;
}

/** The servers behind the load balancer, which answer with their application's name. All have the same port. */
export class Applications {
  readonly port: number;
  readonly #running = new Map<string, { readonly name: string; readonly server: Server }>();

  private constructor(port: number) {
    this.port = port;
  }

  static async start(port: number): Promise<Applications> {
    const applications = new Applications(port);
    for (const [address, name] of Object.entries(APPLICATIONS)) await applications.#start(address, name);
    return applications;
  }

  /**
   * Starts each server at a new address, and stops the old ones after `announce`. That gets a function which replaces
   * the old addresses in a text.
   */
  async move(announce: (readdress: (text: string) => string) => Promise<void>): Promise<void> {
    const old = new Map(this.#running);
    const moved = (address: string): string => address.replace('127.0.', '127.1.');
    for (const [address, { name }] of old) await this.#start(moved(address), name);
    await announce((text) =>
      text.replace(/([\d.]+):(\d+)/g, (found, address: string, port: string) =>
        old.has(address) && Number(port) === this.port ? moved(found) : found,
      ),
    );
    for (const address of old.keys()) this.stop(address);
  }

  stop(address: string): void {
    this.#running.get(address)?.server.close().closeAllConnections();
    this.#running.delete(address);
  }

  stopAll(): void {
    for (const address of this.#running.keys()) this.stop(address);
  }

  async #start(address: string, name: string): Promise<void> {
    const server = createServer((incoming, response) => {
      const delayMs = incoming.url === '/slow' ? SLOW_MS : 0;
      incoming.resume().on('end', () => setTimeout(() => response.end(name), delayMs));
    });
    await once(server.listen(this.port, address), 'listening');
    this.#running.set(address, { name, server });
  }
}

/** Whether the expectation is met each time. */
export async function isMet(port: number, expectation: Expectation): Promise<boolean> {
  const answers = await Promise.all(Array.from({ length: REPETITIONS }, () => send(port, expectation)));
  return answers.every((answer) => answer === expectation.answer);
}

/** The body of a successful response, the status of another one, or undefined if there is no response. */
function send(
  port: number,
  { host = 'shop.example.com', path, from, uploadBytes = 0 }: Expectation,
): Promise<string | number | undefined> {
  return new Promise<string | number | undefined>((resolve, reject) => {
    request(`http://127.0.0.1:${port}${path}`, {
      method: uploadBytes > 0 ? 'POST' : 'GET',
      headers: { host },
      localAddress: from,
      agent: false,
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    })
      .on('response', (response) =>
        resolve(response.statusCode === 200 ? text(response) : response.resume().statusCode),
      )
      .on('error', reject)
      .end(Buffer.alloc(uploadBytes));
  }).catch(() => undefined);
}
