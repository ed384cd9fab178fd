import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { etcdWithV2 } from '../../test/support/peers.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import { programVersion, Server } from '../servers.ts';

const VALUE = Buffer.alloc(256, 'v');
const CLIENTS = 100;
const KEYS = 1_000;
const FORM = `value=${VALUE.toString()}`;

const REQUESTS = {
  puts: (sequence: number) =>
    request('PUT', sequence, [
      'Content-Type: application/x-www-form-urlencoded',
      `Content-Length: ${FORM.length}`,
      '',
      FORM,
    ]),
  gets: (sequence: number) => request('GET', sequence, ['', '']),
} as const;

function request(method: string, sequence: number, rest: readonly string[]): Buffer {
  const path = `/v2/keys/bench/${String(sequence % KEYS).padStart(8, '0')}`;
  return Buffer.from([`${method} ${path} HTTP/1.1`, 'Host: bench', ...rest].join('\r\n'));
}

/** Creates the keys, and then alternates between puts and gets. */
function warmingUp(): () => Buffer {
  let sent = 0;
  return () => REQUESTS[sent > 2 * KEYS && sent % 2 === 0 ? 'gets' : 'puts'](sent++);
}

/** Puts and gets through etcd's v2 API, compared with the last etcd that has it. */
export async function v2(bench: Bench): Promise<void> {
  const etcd = bench.kinds.includes('etcd') ? etcdWithV2() : undefined;
  const measurements = (['puts', 'gets'] as const).map((what) => {
    const name = `v2 ${what}, ${CLIENTS} clients`;
    const figure: Figure = { name, unit: '1/s', better: 'higher', isMain: true };
    const run = async ({ endpoint }: Server, kind: string): Promise<void> => {
      const client = await HttpClients.connect(endpoint, CLIENTS);
      const load = {
        client,
        clients: CLIENTS,
        path: '',
        message: REQUESTS[what],
        responseBytes: VALUE.length,
      };
      await bench.rate(figure, kind, load);
    };
    return { figure, run };
  });
  const kinds = ['confetd', ...(etcd === undefined ? [] : [`etcd ${programVersion(etcd)}`])];
  const start = async (kind: string): Promise<Server> => {
    const server = await (kind === 'confetd' || etcd === undefined
      ? Server.start('confetd')
      : Server.start('etcd', ['--enable-v2'], [etcd]));
    const client = await HttpClients.connect(server.endpoint, CLIENTS);
    await bench.warmUp({ client, clients: CLIENTS, path: '', message: warmingUp() });
    return server;
  };
  await bench.paired(kinds, start, measurements);
}

/** Clients with a connection each, which has one request at a time. */
class HttpClients {
  readonly #sockets: readonly Socket[];
  readonly #idle: Socket[];

  private constructor(sockets: readonly Socket[]) {
    this.#sockets = sockets;
    this.#idle = [...sockets];
  }

  static async connect(endpoint: string, count: number): Promise<HttpClients> {
    const [host, port] = endpoint.split(':');
    const sockets = Array.from({ length: count }, () => connect({ host, port: Number(port), noDelay: true }));
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    // A request whose connection breaks gets no response, which the load reports.
    for (const socket of sockets) socket.on('error', () => {});
    return new HttpClients(sockets);
  }

  /** `message` is the whole request. */
  start(_: string, message: Uint8Array, done: (error: Error | undefined, bytes: number) => void): void {
    const socket = this.#idle.pop();
    if (socket === undefined) throw new Error('no connection is idle');
    let response = '';
    const read = (chunk: Buffer): void => {
      response += chunk.toString('latin1');
      // The body is a line with a JSON object.
      if (!response.endsWith('}\n')) return;
      socket.off('data', read);
      this.#idle.push(socket);
      const isOk = response.startsWith('HTTP/1.1 20');
      done(isOk ? undefined : new Error(response.slice(0, 500)), response.length);
    };
    socket.on('data', read).write(message);
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
