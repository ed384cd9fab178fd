import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { PreviewClient, type PreviewMethods } from '../../../../../src/main/threads/preview/client.ts';
import type { RendererSettings } from '../../../../../src/main/threads/renderer-protocol.ts';
import type { RpcMessage, WorkerHandle } from '../../../../../src/main/threads/rpc.ts';
import { ManualClock } from '../../../../support/clocks.ts';

/** A thread that responds to each preview, unless its key is `/slow`. */
class FakeThread extends EventEmitter implements WorkerHandle {
  terminated = false;

  postMessage(message: RpcMessage): void {
    if (message.type !== 'request') return;
    const [keys] = message.args as Parameters<PreviewMethods['preview']>;
    if (keys[0]?.key === '/slow') return;
    const response: RpcMessage = {
      type: 'response',
      id: message.id,
      result: { revision: keys.length, files: [], more: 0, errors: [] },
    };
    queueMicrotask(() => this.emit('message', response));
  }

  async terminate(): Promise<void> {
    this.terminated = true;
    this.emit('exit');
  }
}

function setup() {
  const clock = new ManualClock();
  const threads: FakeThread[] = [];
  const start = () => {
    const thread = new FakeThread();
    threads.push(thread);
    return thread;
  };
  // The fake thread doesn't read the settings.
  const settings = () => ({}) as RendererSettings;
  return {
    clock,
    threads,
    client: new PreviewClient({
      clock,
      feed: undefined,
      settings,
      provenance: async () => new Map(),
      startThread: start,
    }),
  };
}

const FAST = [{ key: '/fast', value: '1' }];
const SLOW = [{ key: '/slow', value: '1' }];
const nextIteration = () => new Promise((resolve) => setImmediate(resolve));

test('a thread that takes too long is terminated, and the next preview gets a new one', async () => {
  const { clock, threads, client } = setup();
  const slow = client.preview(SLOW);
  const next = client.preview(FAST);
  await nextIteration();
  clock.advance(30_000);
  await expect(slow).rejects.toMatchObject({ code: 'deadline_exceeded' });
  expect(await next).toMatchObject({ revision: 1 });
  expect(threads.map(({ terminated }) => terminated)).toEqual([true, false]);
  clock.advance(60_000);
  expect(threads.map(({ terminated }) => terminated)).toEqual([true, true]);
});

test('a thread that dies, for example for lack of memory, fails its preview only', async () => {
  const { threads, client } = setup();
  const slow = client.preview(SLOW);
  await nextIteration();
  threads[0]?.emit('error', new Error('out of memory'));
  threads[0]?.emit('exit');
  await expect(slow).rejects.toThrow('the preview has failed: out of memory');
  expect(await client.preview(FAST)).toMatchObject({ revision: 1 });
});

test('the queue of previews is bounded, and closing rejects those in it', async () => {
  const { client } = setup();
  const waiting = Array.from({ length: 8 }, () => client.preview(SLOW));
  const results = Promise.allSettled(waiting);
  await expect(client.preview(FAST)).rejects.toMatchObject({ code: 'resource_exhausted' });
  await nextIteration();
  await client.close();
  expect((await results).map(({ status }) => status)).toEqual(Array(8).fill('rejected'));
});
