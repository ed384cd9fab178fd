import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PeerNetwork } from '../../support/peer-network.ts';

/** This process dials as member `a`. Member `b` echoes each byte, incremented by one. */
describe.skipIf(process.platform !== 'linux')('PeerNetwork', () => {
  let network: PeerNetwork;
  let server: Server;
  let port: number;
  const sockets: Socket[] = [];

  beforeEach(async () => {
    server = createServer((socket) => {
      socket.on('error', () => {});
      socket.on('data', (bytes: Buffer) => socket.write(Buffer.from(bytes.map((byte) => byte + 1))));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    network = new PeerNetwork(() => new Map([[process.pid, 'a']]));
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('no port');
    port = await network.listen({ name: 'b', port: address.port });
  });
  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    await network.close();
    await new Promise((ended) => server.close(ended));
  });

  async function dial(): Promise<Socket> {
    const socket = connect(port, '127.0.0.1');
    sockets.push(socket);
    socket.on('error', () => {});
    await once(socket, 'connect');
    return socket;
  }

  async function receive(socket: Socket): Promise<string> {
    const [bytes] = await once(socket, 'data');
    return String(bytes);
  }

  /** Resolves when the socket closes. Unlike `once`, it doesn't reject on an error. */
  function closed(socket: Socket): Promise<unknown> {
    return new Promise((done) => socket.once('close', done));
  }

  /** Returns whether no data arrives within 100 ms. */
  async function isSilent(socket: Socket): Promise<boolean> {
    return Promise.race([
      once(socket, 'data').then(() => false),
      new Promise<boolean>((resolve) => setTimeout(() => resolve(true), 100)),
    ]);
  }

  test('an open link forwards data in both directions', async () => {
    const socket = await dial();
    socket.write('a');
    expect(await receive(socket)).toBe('b');
    socket.write('c');
    expect(await receive(socket)).toBe('d');
    const accepted = new Promise<number>((count) => server.getConnections((_, number) => count(number)));
    expect(await accepted).toBe(1);
  });

  test.each([
    ['a', 'b'],
    ['b', 'a'],
  ] as const)('a link stalled from %s to %s silently delays data until it is healed', async (from, to) => {
    const socket = await dial();
    socket.write('a');
    await receive(socket);
    network.set(from, to, 'stalled');
    socket.write('x');
    expect(await isSilent(socket)).toBe(true);
    expect(socket.destroyed).toBe(false);
    const late = receive(socket);
    network.healAll();
    expect(await late).toBe('y');
  });

  test('a stalled link delays new connections too', async () => {
    network.set('b', 'a', 'stalled');
    const socket = await dial();
    socket.write('a');
    expect(await isSilent(socket)).toBe(true);
    const late = receive(socket);
    network.healAll();
    expect(await late).toBe('b');
  });

  test('a reset link breaks existing and new connections until it is healed', async () => {
    const socket = await dial();
    socket.write('a');
    await receive(socket);
    const broken = closed(socket);
    network.cut('a', 'b', 'reset');
    await broken;
    const second = await dial().catch(() => undefined);
    if (second !== undefined && !second.destroyed) await closed(second);
    network.healAll();
    const third = await dial();
    third.write('e');
    expect(await receive(third)).toBe('f');
  });

  test("closes connections from processes that aren't members", async () => {
    const otherNetwork = new PeerNetwork(() => new Map([[1, 'a']]));
    const otherPort = await otherNetwork.listen({ name: 'b', port });
    const socket = connect(otherPort, '127.0.0.1');
    sockets.push(socket);
    await closed(socket);
    await otherNetwork.close();
  });
});
