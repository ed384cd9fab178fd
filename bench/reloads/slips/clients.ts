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
  readonly path: string;
  readonly from?: string;
  readonly uploadBytes?: number;
  /** The name of an application, or a status other than 200. */
  readonly answer: string | number;
  /** What any other answer means. */
  readonly harm: string;
}

/** Starts the servers behind the load balancer, which answer with their application's name. Returns them by address. */
export async function startApplications(port: number): Promise<ReadonlyMap<string, Server>> {
  const servers = new Map<string, Server>();
  for (const [address, name] of Object.entries(APPLICATIONS)) {
    const server = createServer((incoming, response) => {
      const delayMs = incoming.url === '/slow' ? SLOW_MS : 0;
      incoming.resume().on('end', () => setTimeout(() => response.end(name), delayMs));
    });
    await once(server.listen(port, address), 'listening');
    servers.set(address, server);
  }
  return servers;
}

/** The harm of the first expectation that isn't met each time. */
export async function findHarm(
  port: number,
  expectations: readonly Expectation[],
): Promise<string | undefined> {
  for (const expectation of expectations) {
    const answers = await Promise.all(Array.from({ length: REPETITIONS }, () => send(port, expectation)));
    if (answers.some((answer) => answer !== expectation.answer)) return expectation.harm;
  }
  return undefined;
}

/** The body of a successful response, the status of another one, or undefined if there is no response. */
export function send(
  port: number,
  { path, from, uploadBytes = 0 }: Omit<Expectation, 'answer' | 'harm'>,
): Promise<string | number | undefined> {
  return new Promise<string | number | undefined>((resolve, reject) => {
    request(`http://127.0.0.1:${port}${path}`, {
      method: uploadBytes > 0 ? 'POST' : 'GET',
      headers: { host: 'shop.example.com' },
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
