import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { readConfig } from '../../../../src/main/flags/config.js';
import type { CallMessage, Thread } from '../../../../src/main/rendering/calls.js';
import { Rendering } from '../../../../src/main/rendering/rendering.js';
import { RenderStatusResponse } from '../../../../src/proto/generated/render.js';
import { FeedStore } from '../../render/backends/embedded/feed-store.js';
import { ManualClock } from '../../render/engine/rig.js';

/** A worker thread that starts, unless `refusal` says why it can't. */
class FakeThread extends EventEmitter implements Thread {
  readonly #refusal: string;
  terminated = false;

  constructor(refusal: string) {
    super();
    this.#refusal = refusal;
  }

  postMessage(message: CallMessage): void {
    if (message.type !== 'call') return;
    const { id, name } = message;
    if (name === 'start' && this.#refusal !== '') {
      this.#tell({ type: 'failure', id, code: 'internal', message: this.#refusal });
      return;
    }
    const answers: Readonly<Record<string, unknown>> = {
      start: [],
      status: RenderStatusResponse.fromPartial({}),
    };
    this.#tell({ type: 'answer', id, answer: answers[name] });
  }

  terminate(): Promise<void> {
    if (!this.terminated) this.emit('exit');
    this.terminated = true;
    return Promise.resolve();
  }

  #tell(message: CallMessage): void {
    queueMicrotask(() => this.emit('message', message));
  }
}

class Threads {
  readonly clock = new ManualClock();
  readonly started: FakeThread[] = [];
  refusal = '';

  rendering(feed: FeedStore | undefined, servesClients = false): Rendering {
    const config = readConfig([], {});
    if (config === undefined) throw new Error('no configuration');
    return new Rendering({
      flags: config.flags,
      dataDirectory: undefined,
      feed,
      servesClients,
      clock: this.clock,
      log: silentLog,
      logLevel: 'silent',
      diffs: false,
      warnings: () => ['an open port'],
      onEvent: () => undefined,
      thread: () => {
        const thread = new FakeThread(this.refusal);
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

test('a renderer that fails to restart is started again, with growing delays, until it runs', async () => {
  const threads = new Threads();
  const rendering = threads.rendering(new FeedStore());
  expect(await rendering.start()).toBeUndefined();
  expect((await rendering.status()).warnings).toEqual(['an open port']);

  threads.refusal = 'EACCES: the state directory';
  await threads.started[0]?.terminate();
  await expect(rendering.status()).rejects.toThrow('the renderer is not running: its thread exited');
  const attemptsAfter: number[] = [];
  for (const ms of [1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000]) {
    await threads.advance(ms - 1);
    const before = threads.started.length;
    await threads.advance(1);
    attemptsAfter.push(threads.started.length - before);
  }
  expect(attemptsAfter).toEqual([1, 1, 1, 1, 1, 1, 1, 1]);
  // A thread whose renderer refused to start is of no more use.
  expect(threads.started.every(({ terminated }) => terminated)).toBe(true);
  await expect(rendering.status()).rejects.toMatchObject({
    code: 'unavailable',
    message: 'confetd: the renderer is not running: EACCES: the state directory',
  });

  threads.refusal = '';
  await threads.advance(60_000);
  await rendering.status();
  await rendering.close();
});

test('a first start that fails is repeated where a member serves keys', async () => {
  const threads = new Threads();
  threads.refusal = 'ENOSPC';
  const rendering = threads.rendering(new FeedStore());
  expect(await rendering.start()).toBe('ENOSPC');
  threads.refusal = '';
  await threads.advance(1_000);
  await rendering.status();
  await rendering.close();
});

test('a first start that fails is repeated where a proxy serves clients', async () => {
  const threads = new Threads();
  threads.refusal = 'ENOSPC';
  const rendering = threads.rendering(undefined, true);
  expect(await rendering.start()).toBe('ENOSPC');
  await rendering.close();
});

test('a first start that fails without a member ends the daemon', async () => {
  const threads = new Threads();
  threads.refusal = 'ENOSPC';
  const rendering = threads.rendering(undefined);
  await expect(rendering.start()).rejects.toThrow('ENOSPC');
  await threads.advance(120_000);
  expect(threads.started.length).toBe(1);
  await rendering.close();
});

test('closing cancels the next attempt', async () => {
  const threads = new Threads();
  threads.refusal = 'ENOSPC';
  const rendering = threads.rendering(new FeedStore());
  await rendering.start();
  await rendering.close();
  expect(threads.clock.timers).toBe(0);
});
