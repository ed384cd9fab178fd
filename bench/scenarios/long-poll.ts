import { connect, type Socket } from 'node:net';
import { closedLoop } from '../closed-loop.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, put } from '../messages.ts';
import type { Bench } from '../runner.ts';
import { Server } from '../servers.ts';
import { sleep, withTimeout } from '../timeout.ts';

/** Connections that are opened at the same time. */
const CONNECT_BATCH = 100;
const TIMEOUT_MS = 60_000;

/**
 * Clients that wait for a change through etcd's v2 API: what each of them costs, and what they cost a put that concerns
 * none of them. etcd 3.6 doesn't have this API, so there is nothing to compare with.
 */
export async function longPoll(bench: Bench): Promise<void> {
  if (!bench.kinds.includes('confetd')) return;
  const clients = bench.quick ? 1_000 : 10_000;
  for (let round = 1; round <= bench.longRounds; round++) {
    bench.report.round = round;
    await bench.attempt('long-poll', 'confetd', () => run(bench, clients));
  }
}

async function run({ report, quick }: Bench, clients: number): Promise<void> {
  const server = await Server.start('confetd');
  const writer = await LoadClient.connect(server.endpoint);
  const sockets: Socket[] = [];
  /** Processor time of the server for one put, which depends less than the latency on what else the machine does. */
  const measure = async () => {
    const beganMs = server.cpuMs();
    const { calls } = await closedLoop({
      client: writer,
      clients: 10,
      path: PATHS.put,
      message: (sequence) => put('/written', String(sequence)),
      warmUpMs: 0,
      measureMs: quick ? 500 : 4_000,
    });
    return (server.cpuMs() - beganMs) / calls;
  };
  try {
    // Warms up the server: its heap grows, and its code is compiled.
    await measure();
    await measure();
    const alone = await measure();
    const before = server.anonymousBytes();
    await withTimeout(TIMEOUT_MS, `${clients} waiting clients`, waitAll(server.endpoint, clients, sockets));
    const together = await measure();
    await sleep(1_000);
    const name = (what: string) => `${clients.toLocaleString('en')} waiting v2 clients: ${what}`;
    report.add(
      { name: name('memory of each'), unit: 'KB', better: 'lower' },
      'confetd',
      (server.anonymousBytes() - before) / clients / 1_000,
    );
    report.add(
      { name: name('processor time of a put'), unit: '×', better: 'lower' },
      'confetd',
      together / alone,
    );
  } finally {
    for (const socket of sockets) socket.destroy();
    writer.close();
    await server.remove();
  }
}

/** Resolves when all clients have received the headers of their response. */
async function waitAll(endpoint: string, clients: number, sockets: Socket[]): Promise<void> {
  const [host = '', port = ''] = endpoint.split(':');
  const open = (index: number) =>
    new Promise<void>((resolve, reject) => {
      const socket = connect(Number(port), host);
      sockets.push(socket);
      socket.on('error', reject);
      socket.once('data', (head: Buffer) => {
        if (head.toString('latin1', 0, 12) === 'HTTP/1.1 200') resolve();
        else reject(new Error(head.toString('latin1', 0, 200)));
      });
      socket.write(
        `GET /v2/keys/waited/${index}?wait=true HTTP/1.1\r\nHost: ${endpoint}\r\nAccept: */*\r\n\r\n`,
      );
    });
  for (let next = 0; next < clients; next += CONNECT_BATCH) {
    const batch = Array.from({ length: Math.min(CONNECT_BATCH, clients - next) }, (_, index) =>
      open(next + index),
    );
    await Promise.all(batch);
  }
}
