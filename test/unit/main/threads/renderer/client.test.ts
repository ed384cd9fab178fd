import { EventEmitter } from 'node:events';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { readConfig } from '../../../../../src/config/config.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { RendererClient } from '../../../../../src/main/threads/renderer/client.ts';
import type { RpcMessage, WorkerHandle } from '../../../../../src/main/threads/rpc.ts';
import { RenderStatusResponse } from '../../../../../src/proto/generated/render.ts';
import { ManualClock } from '../../../../support/clocks.ts';
import { RENDERER_DOWN } from '../../../../support/messages.ts';
import { FeedStore } from '../../../backends/embedded/feed-store.ts';

/** A worker thread that starts, unless `startError` says why it can't. */
class FakeThread extends EventEmitter implements WorkerHandle {
  readonly #startError: string;
  terminated = false;

  constructor(startError: string) {
    super();
    this.#startError = startError;
  }

  postMessage(message: RpcMessage): void {
    if (message.type !== 'request') return;
    const { id, method } = message;
    if (method === 'start' && this.#startError !== '') {
      this.#send({ type: 'error', id, code: 'internal', message: this.#startError });
      return;
    }
    const results: Readonly<Record<string, unknown>> = {
      start: [],
      status: RenderStatusResponse.fromPartial({}),
    };
    this.#send({ type: 'response', id, result: results[method] });
  }

  terminate(): Promise<void> {
    if (!this.terminated) this.emit('exit');
    this.terminated = true;
    return Promise.resolve();
  }

  #send(message: RpcMessage): void {
    queueMicrotask(() => this.emit('message', message));
  }
}

class Threads {
  readonly clock = new ManualClock();
  readonly started: FakeThread[] = [];
  startError = '';

  renderer(feed: FeedStore | undefined, servesClients = feed !== undefined): RendererClient {
    const config = readConfig([], {});
    if (config === undefined) throw new Error('no configuration');
    return new RendererClient({
      flags: config.flags,
      dataDirectory: undefined,
      state: { kind: 'none', path: undefined },
      feed,
      servesClients,
      clock: this.clock,
      log: silentLog,
      logLevel: 'silent',
      diffs: false,
      warnings: () => ['an open port'],
      host: () => Promise.reject(new Error('not used')),
      onEvent: () => undefined,
      startThread: () => {
        const thread = new FakeThread(this.startError);
        this.started.push(thread);
        return thread;
      },
    });
  }

  async advance(ms: number): Promise<void> {
    this.clock.advance(ms);
    await this.clock.yield();
  }
}

test('a renderer that fails to restart is retried with exponential backoff until it runs', async () => {
  const threads = new Threads();
  const renderer = threads.renderer(new FeedStore());
  expect(await renderer.start()).toBeUndefined();
  expect((await renderer.status()).warnings).toEqual(['an open port']);

  threads.startError = 'EACCES: the state directory';
  await threads.started[0]?.terminate();
  await expect(renderer.status()).rejects.toThrow(`${RENDERER_DOWN}: its thread exited`);
  const attemptsAfter: number[] = [];
  for (const ms of [1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000]) {
    await threads.advance(ms - 1);
    const before = threads.started.length;
    await threads.advance(1);
    attemptsAfter.push(threads.started.length - before);
  }
  expect(attemptsAfter).toEqual([1, 1, 1, 1, 1, 1, 1, 1]);
  // A thread whose renderer failed to start is terminated.
  expect(threads.started.every(({ terminated }) => terminated)).toBe(true);
  await expect(renderer.status()).rejects.toMatchObject({
    code: 'unavailable',
    message: `confetd: ${RENDERER_DOWN}: EACCES: the state directory`,
  });

  threads.startError = '';
  await threads.advance(60_000);
  await renderer.status();
  await renderer.close();
});

test('an exception of a helper that has returned is reported by its line, since its message may be secret', async () => {
  const threads = new Threads();
  const renderer = threads.renderer(new FeedStore());
  await renderer.start();
  const place = `${resolve(readConfig([], {})?.flags.confdir ?? '', 'helpers/h.js')}:2`;
  const stack = `Error: secret\n    at later (${place}:9)`;
  threads.started[0]?.emit('error', Object.assign(new Error('secret'), { stack }));
  await threads.started[0]?.terminate();
  await expect(renderer.status()).rejects.toMatchObject({
    message: `confetd: ${RENDERER_DOWN}: ${place}: a helper has thrown an exception in a callback or a promise, but must be synchronous`,
  });
  await renderer.close();
});

test('a first start that fails is retried if a member serves keys', async () => {
  const threads = new Threads();
  threads.startError = 'ENOSPC';
  const renderer = threads.renderer(new FeedStore());
  expect(await renderer.start()).toBe('ENOSPC');
  threads.startError = '';
  await threads.advance(1_000);
  await renderer.status();
  await renderer.close();
});

test('a first start that fails is retried if a proxy serves clients', async () => {
  const threads = new Threads();
  threads.startError = 'ENOSPC';
  const renderer = threads.renderer(undefined, true);
  expect(await renderer.start()).toBe('ENOSPC');
  await renderer.close();
});

test('a first start that fails without a member stops the daemon', async () => {
  const threads = new Threads();
  threads.startError = 'ENOSPC';
  const renderer = threads.renderer(undefined);
  await expect(renderer.start()).rejects.toThrow('ENOSPC');
  await threads.advance(120_000);
  expect(threads.started.length).toBe(1);
  await renderer.close();
});

test('closing cancels the next attempt', async () => {
  const threads = new Threads();
  threads.startError = 'ENOSPC';
  const renderer = threads.renderer(new FeedStore());
  await renderer.start();
  await renderer.close();
  expect(threads.clock.timers).toBe(0);
});
