import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { withChildStartLock } from '../../../src/io/node/child-start.js';

/** Holds the lock as another thread does that opens a file, and says in `order[0]` when it is done. */
const HOLDER = `
const { getEnvironmentData, parentPort, workerData: order } = require('node:worker_threads');
const lock = getEnvironmentData('confetd-child-start');
Atomics.store(lock, 0, 1);
parentPort.postMessage('held');
Atomics.wait(order, 1, 0, 100);
Atomics.store(order, 0, 1);
Atomics.store(lock, 0, 0);
Atomics.notify(lock, 0, 1);
`;

test('no child starts while another thread opens a file', async () => {
  const order = new Int32Array(new SharedArrayBuffer(8));
  const holder = new Worker(HOLDER, { eval: true, workerData: order });
  await once(holder, 'message');
  expect(withChildStartLock(() => Atomics.load(order, 0))).toBe(1);
  await once(holder, 'exit');
});

test('a start that fails releases the lock', () => {
  const fail = () =>
    withChildStartLock(() => {
      throw new Error('no such program');
    });
  expect(fail).toThrow('no such program');
  const wait = vi.spyOn(Atomics, 'wait');
  onTestFinished(() => wait.mockRestore());
  expect(withChildStartLock(() => 'started')).toBe('started');
  expect(wait).not.toHaveBeenCalled();
});
