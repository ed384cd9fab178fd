import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { type PreviewCalls, Previews } from '../../../../src/main/preview/previews.js';
import type { CallMessage, Thread } from '../../../../src/main/rendering/calls.js';
import type { WorkerSettings } from '../../../../src/main/rendering/messages.js';
import { ManualClock } from '../../render/engine/rig.js';

/** A thread that answers each preview, unless its key is `/slow`. */
class FakeThread extends EventEmitter implements Thread {
  terminated = false;

  postMessage(message: CallMessage): void {
    if (message.type !== 'call') return;
    const [keys] = message.arguments as Parameters<PreviewCalls['propose']>;
    if (keys[0]?.key === '/slow') return;
    const answer: CallMessage = {
      type: 'answer',
      id: message.id,
      answer: { revision: keys.length, files: [], more: 0, errors: [] },
    };
    queueMicrotask(() => this.emit('message', answer));
  }

  async terminate(): Promise<void> {
    this.terminated = true;
    this.emit('exit');
  }
}

function previews() {
  const clock = new ManualClock();
  const threads: FakeThread[] = [];
  const start = () => {
    const thread = new FakeThread();
    threads.push(thread);
    return thread;
  };
  // The fake thread doesn't read them.
  const settings = () => ({}) as WorkerSettings;
  return { clock, threads, made: new Previews({ clock, feed: undefined, settings, thread: start }) };
}

const FAST = [{ key: '/fast', value: '1' }];
const SLOW = [{ key: '/slow', value: '1' }];
const turn = () => new Promise((resolve) => setImmediate(resolve));

test('a thread that takes too long is ended, and the next preview gets a new one', async () => {
  const { clock, threads, made } = previews();
  const slow = made.propose(SLOW);
  const next = made.propose(FAST);
  await turn();
  clock.advance(30_000);
  await expect(slow).rejects.toMatchObject({ code: 'deadline_exceeded' });
  expect(await next).toMatchObject({ revision: 1 });
  expect(threads.map(({ terminated }) => terminated)).toEqual([true, false]);
  clock.advance(60_000);
  expect(threads.map(({ terminated }) => terminated)).toEqual([true, true]);
});

test('a thread that dies, for example for lack of memory, fails its preview only', async () => {
  const { threads, made } = previews();
  const slow = made.propose(SLOW);
  await turn();
  threads[0]?.emit('error', new Error('out of memory'));
  threads[0]?.emit('exit');
  await expect(slow).rejects.toThrow('the preview has failed: out of memory');
  expect(await made.propose(FAST)).toMatchObject({ revision: 1 });
});

test('few previews wait for others, and none after the end', async () => {
  const { made } = previews();
  const waiting = Array.from({ length: 8 }, () => made.propose(SLOW));
  const outcomes = Promise.allSettled(waiting);
  await expect(made.propose(FAST)).rejects.toMatchObject({ code: 'resource_exhausted' });
  await turn();
  await made.close();
  expect((await outcomes).map(({ status }) => status)).toEqual(Array(8).fill('rejected'));
});
