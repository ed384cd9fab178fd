import { once } from 'node:events';
import { getEnvironmentData, Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { withChildStartLock } from '../../../../src/lib/linux/child-start.js';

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

const lock = getEnvironmentData('confetd-child-start') as Int32Array;

/** Makes each wait time out at once, after `meanwhile` has done what other threads do during that time. */
function timeOutWaits(meanwhile = () => {}) {
  const wait = vi.spyOn(Atomics, 'wait').mockImplementation(() => {
    meanwhile();
    return 'timed-out';
  });
  onTestFinished(() => {
    wait.mockRestore();
    Atomics.store(lock, 0, 0);
  });
  return wait;
}

test('the lock of a terminated thread delays only one start', () => {
  const wait = timeOutWaits();
  Atomics.store(lock, 0, -1);
  withChildStartLock(() => {});
  withChildStartLock(() => {});
  expect(wait).toHaveBeenCalledTimes(1);
});

test('a waiter that times out waits again if another one has taken the lock over', () => {
  const wait = timeOutWaits(() => Atomics.compareExchange(lock, 0, -1, -3));
  Atomics.store(lock, 0, -1);
  expect(withChildStartLock(() => wait.mock.calls.length)).toBe(2);
});

test('a slow thread does not release the lock that a waiter has taken over', () => {
  timeOutWaits();
  withChildStartLock(() => Atomics.store(lock, 0, -1));
  expect(Atomics.load(lock, 0)).toBe(-1);
});
