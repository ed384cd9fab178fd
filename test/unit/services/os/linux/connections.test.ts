import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { listTcpSockets } from '../../../../../src/lib/linux/tcp-sockets.ts';
import {
  readConnections,
  readHeldSockets,
  readTables,
  readTraffic,
} from '../../../../../src/services/os/linux/connections.ts';
import { linuxSockets } from '../../../../../src/services/os/linux/sockets.ts';

/** A server with so many clients in this process. */
async function serverWith(clients: number) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  for (let count = 0; count < clients; count++) {
    const client = connect(port, '127.0.0.1');
    onTestFinished(() => void client.destroy());
    await once(client, 'connect');
  }
  return { host: '127.0.0.1', port };
}

// 300 sockets need more than one datagram of the kernel.
test.runIf(process.platform === 'linux').each([[[300]], [[2, 3]]])(
  'the kernel and its tables name the same connections: %j',
  async (counts) => {
    const peers = await Promise.all(counts.map(serverWith));
    await serverWith(1);
    const ports = new Set(peers.map(({ port }) => port));
    const own = await readHeldSockets(process.pid);
    // Other programs open sockets meanwhile, so that one listing may repeat or skip a line.
    const inodesOf = (list: () => Promise<readonly { readonly inode: number }[]>) => async () =>
      new Set((await list()).map(({ inode }) => inode).filter((inode) => own.has(inode))).size;
    const total = counts.reduce((sum, count) => sum + count);
    await expect.poll(inodesOf(() => listTcpSockets({ ports }))).toBe(total);
    await expect.poll(inodesOf(() => readTables(process.pid, ports))).toBe(total);
    const [first] = peers;
    const found = await readConnections([process.pid], peers.slice(0, 1));
    expect(new Set(found.map(({ peer, uid }) => `${peer} ${uid}`))).toEqual(
      new Set([`127.0.0.1:${first?.port} ${process.getuid?.()}`]),
    );
  },
);

test.runIf(process.platform === 'linux')(
  'the traffic of a connection has its direction, its queue and its times',
  async () => {
    const before = await readHeldSockets(process.pid);
    const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    const [accepted] = await once(server, 'connection');
    onTestFinished(() => {
      for (const socket of [client, accepted]) socket.destroy();
      server.close();
    });
    await setTimeout(100);
    await new Promise((resolve) => client.write('hello', resolve));

    const own = [...(await readHeldSockets(process.pid))].filter((inode) => !before.has(inode));
    const clock = { monotonicMs: () => performance.now(), yield: () => setImmediate() };
    const read = async () => {
      const all = await readTraffic([process.pid], new Set(own), (pid) => linuxSockets.listeners(pid), clock);
      return [...all.values()]
        .map(({ isInbound, unreadBytes, last }) => ({
          isInbound,
          unreadBytes,
          spokeLast: last && last.sentMs > last.receivedMs + 50,
          listenedLast: last && last.receivedMs > last.sentMs + 50,
        }))
        .sort((a, b) => a.unreadBytes - b.unreadBytes);
    };
    await expect.poll(read).toEqual([
      { isInbound: false, unreadBytes: 0, spokeLast: true, listenedLast: false },
      { isInbound: true, unreadBytes: 5, spokeLast: false, listenedLast: true },
    ]);
    const table = await readTables(process.pid, undefined);
    expect(table).toContainEqual(
      expect.objectContaining({ localPort: accepted.localPort, state: 1, unreadBytes: 5 }),
    );
  },
);
