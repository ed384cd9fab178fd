import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { listTcpSockets } from '../../../../../src/lib/linux/tcp-sockets.js';
import {
  readConnections,
  readHeldSockets,
  readTables,
} from '../../../../../src/render/service/linux/connections.js';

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
    await expect.poll(inodesOf(() => listTcpSockets(ports))).toBe(total);
    await expect.poll(inodesOf(() => readTables(process.pid, ports))).toBe(total);
    const [first] = peers;
    const found = await readConnections([process.pid], peers.slice(0, 1));
    expect(new Set(found.map(({ peer, uid }) => `${peer} ${uid}`))).toEqual(
      new Set([`127.0.0.1:${first?.port} ${process.getuid?.()}`]),
    );
  },
);
