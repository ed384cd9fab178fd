import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import type { IncomingRequest, OutgoingResponse } from '../../../../src/server/http/messages.ts';
import {
  MAX_ACCEPT_ITERATIONS,
  MAX_BATCH,
  queueHttp,
  RequestQueue,
} from '../../../../src/server/listener/request-queue.ts';
import { Harness } from '../harness.ts';

const clock = new NodeClock();

describe('the request queue', () => {
  test('starts the request of a single client at once, each time', async () => {
    const queue = new RequestQueue(clock);
    const start = vi.fn();
    for (let count = 1; count <= 3; count++) {
      queue.add(start);
      expect(start).toHaveBeenCalledTimes(count);
      await clock.yield();
    }
  });

  test('starts further requests in their order, one batch in each iteration', async () => {
    const queue = new RequestQueue(clock);
    const all = Array.from({ length: MAX_BATCH + 10 }, (_, index) => index);
    const started: number[] = [];
    for (const index of all) queue.add(() => started.push(index));
    expect(started).toEqual([0]);
    await clock.yield();
    expect(started).toHaveLength(1 + MAX_BATCH);
    await clock.yield();
    expect(started).toEqual(all);
  });

  test.each([
    { connections: 5, delay: 5 },
    { connections: 1_000, delay: MAX_ACCEPT_ITERATIONS },
  ])(
    'delays a request by $delay iterations while $connections connections arrive',
    async ({ connections, delay }) => {
      const queue = new RequestQueue(clock);
      let iteration = 0;
      let startedIn: number | undefined;
      for (; iteration <= connections; iteration++) {
        if (iteration < connections) queue.onAccepted();
        if (iteration === 0) queue.add(() => (startedIn = iteration));
        await clock.yield();
      }
      expect(startedIn).toBe(delay);
    },
  );

  test.each(['socket', 'response'] as const)(
    'drops a waiting HTTP request whose %s is destroyed',
    async (part) => {
      const queue = new RequestQueue(clock);
      const serve = vi.fn();
      const parts = { socket: { bytesWritten: 1, destroyed: false }, response: { destroyed: false } };
      queue.add(() => {});
      queueHttp(queue, serve)(
        { socket: parts.socket } as IncomingRequest,
        parts.response as OutgoingResponse,
      );
      parts[part].destroyed = true;
      await clock.yield();
      expect(serve).not.toHaveBeenCalled();
    },
  );
});

describe('a client port at which many connections arrive', () => {
  const REQUEST = 'GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n';

  async function start() {
    const harness = await Harness.start();
    onTestFinished(() => harness.stop());
    const open = () => {
      const socket = connect(harness.port, '127.0.0.1');
      onTestFinished(() => void socket.destroy());
      return socket;
    };
    return { harness, open };
  }

  test('accepts them before it serves a client that is already connected', async () => {
    const { harness, open } = await start();
    const busy = open();
    const ask = () => {
      busy.write(REQUEST);
      return once(busy, 'data');
    };
    await ask();
    await Promise.all(Array.from({ length: 40 }, () => once(open(), 'connect')));
    await ask();
    expect(harness.api.connections).toBeGreaterThan(40);
  });

  test('answers those that close their side after one request', async () => {
    const { open } = await start();
    const responses = await Promise.all(Array.from({ length: 40 }, () => text(open().end(REQUEST))));
    for (const response of responses) expect(response).toMatch(/^HTTP\/1\.1 200 /);
  });
});
