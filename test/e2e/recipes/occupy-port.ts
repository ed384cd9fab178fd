import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { onTestFinished } from 'vitest';
import { claimPort } from '../../support/daemon.js';

/** A port on loopback on which this process listens until the end of the test, for TCP and UDP. */
export async function takenPort(): Promise<number> {
  const port = await claimPort();
  const server = createServer((socket) => socket.destroy());
  server.listen(port, '127.0.0.1');
  await once(server, 'listening');
  const socket = createSocket('udp4');
  socket.bind(port, '127.0.0.1');
  await once(socket, 'listening');
  onTestFinished(() => {
    server.close();
    socket.close();
  });
  return port;
}
