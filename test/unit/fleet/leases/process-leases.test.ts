import { expect, test } from 'vitest';
import { currentProcess, ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';

const MAX_INT64 = 2n ** 63n - 1n;

test('generates distinct positive lease IDs that identify their holder', () => {
  const running = new Set([4_194_303, 12]);
  const isRunning = (pid: number): boolean => running.has(pid);
  const own = new ProcessLeases({ pid: 4_194_303, host: 0xffffff, isRunning }, new Prng(1));
  const ids = Array.from({ length: 1_000 }, () => own.next());
  expect(new Set(ids).size).toBe(1_000);
  expect(ids.every((id) => id > 0n && id <= MAX_INT64)).toBe(true);
  const neighbour = new ProcessLeases({ pid: 12, host: 0xffffff, isRunning }, new Prng(1));
  expect(neighbour.holder(ids[0] as bigint)).toBe('process 4194303 on this host');
  expect(own.holder(ids[0] as bigint)).toBeUndefined();
  running.clear();
  expect(neighbour.holder(ids[0] as bigint)).toBeUndefined();
  const elsewhere = new ProcessLeases({ pid: 12, host: 1, isRunning }, new Prng(1));
  expect(elsewhere.holder(ids[0] as bigint)).toBe('another host or program');
});

test('detects which processes of this host are running', () => {
  const { pid, host, isRunning } = currentProcess();
  expect([pid, isRunning(pid), isRunning(4_194_304)]).toEqual([process.pid, true, false]);
  expect(host).toBe(currentProcess().host);
});
