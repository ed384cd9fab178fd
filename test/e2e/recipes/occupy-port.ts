import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { onTestFinished } from 'vitest';
import { claimPort } from '../../support/daemon.ts';

/** Occupies a loopback port for TCP and UDP until the end of the test, and returns it. */
export async function occupyPort(): Promise<number> {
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
