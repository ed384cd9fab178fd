import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNodes } from '../../../src/backends/http-nodes.ts';
import { withDeadline } from '../../../src/lib/io/clock.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { replayServer } from './replay-server.ts';

/** Nodes with one idle connection, and the server's end of it. */
async function idle(
  keepIdleConnections: boolean,
): Promise<{ readonly nodes: HttpNodes; readonly socket: Socket }> {
  const server = createServer({ keepAliveTimeout: 0 }, (_request, response) => response.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const node = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = {
    scheme: 'http',
    clock: new NodeClock(),
    tls: undefined,
    dialTimeoutMs: 1_000,
    keepIdleConnections,
  };
  const nodes = new HttpNodes([node], options);
  onTestFinished(() => {
    nodes.close();
    server.close();
  });
  const [[socket]] = await Promise.all([
    once(server, 'connection'),
    nodes.send({ path: '/' }, new AbortController().signal),
  ]);
  return { nodes, socket };
}

test('an idle connection that the server closes is a disconnect', async () => {
  const { nodes, socket } = await idle(true);
  socket.destroy();
  await expect.poll(() => nodes.disconnects).toBeGreaterThan(0);
});

test('an idle connection that times out is not a disconnect', async () => {
  const { nodes, socket } = await idle(false);
  await once(socket, 'close');
  expect(nodes.disconnects).toBe(0);
});

test('after a node has used up the time of a request, the next request goes to another', async () => {
  const hanging = await replayServer([{ request: 'GET /', after: new Promise(() => undefined) }]);
  const server = await replayServer([{ request: 'GET /' }]);
  const clock = new NodeClock();
  const nodes = new HttpNodes([hanging.node, server.node], { scheme: 'http', clock, tls: undefined });
  onTestFinished(() => nodes.close());
  const send = (ms: number, isLongPoll = false) =>
    withDeadline(clock, ms, undefined, (signal) => nodes.send({ path: '/', isLongPoll }, signal));
  await expect(send(20, true)).rejects.toThrow('no response');
  expect(nodes.disconnects).toBe(0);
  await expect(send(20)).rejects.toThrow('no response');
  expect(await send(4_000)).toMatchObject({ node: server.node });
});
