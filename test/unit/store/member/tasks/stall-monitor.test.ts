import { expect, test } from 'vitest';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import type { DiskWait } from '../../../../../src/store/member/consensus/raft-loop.ts';
import { DiskMonitor } from '../../../../../src/store/member/directory/disk-monitor.ts';
import { StallMonitor } from '../../../../../src/store/member/tasks/stall-monitor.ts';

function setUp() {
  const loop = { appliedIndex: 0, diskWait: undefined as DiskWait | undefined, failReads() {} };
  const diskMonitor = new DiskMonitor('/data', silentLog, '/wal');
  const monitor = new StallMonitor({
    options: { heartbeatMs: 100 },
    loop,
    diskMonitor,
    proposals: { failAll() {} },
  });
  let nowMs = 0;
  /** Lets time pass in ticks, and returns the cause. */
  const pass = (durationMs: number, tickMs = 100): string | undefined => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += tickMs) {
      nowMs += tickMs;
      monitor.onEvent({ type: 'tick', nowMs });
    }
    return monitor.cause;
  };
  return { loop, diskMonitor, pass };
}

test.each([
  ['wal', '/wal'],
  ['state', '/data'],
] as const)('slow writes of the %s are no stall, but one that hangs is', (part, directory) => {
  const { loop, pass } = setUp();
  for (let write = 0; write < 10; write++) {
    loop.diskWait = { part };
    expect(pass(9_000)).toBeUndefined();
  }
  expect(pass(2_000)).toContain(`the disk of ${directory} has hung`);
  loop.diskWait = undefined;
  expect(pass(100)).toBeUndefined();
});

test('a process that was suspended during a write is not stalled', () => {
  const { loop, pass } = setUp();
  loop.diskWait = { part: 'wal' };
  pass(100);
  expect(pass(60_000, 60_000)).toBeUndefined();
});

test('a full disk is a stall only once entries wait for it', () => {
  const { loop, diskMonitor, pass } = setUp();
  diskMonitor.setFull('state', true);
  expect(pass(60_000)).toBeUndefined();
  loop.diskWait = { part: 'state' };
  expect(pass(1_200)).toContain('the disk of /data is full');
});

test('a snapshot that does not fit is a stall until the member advances', () => {
  const { loop, diskMonitor, pass } = setUp();
  diskMonitor.setFull('snapshot', true);
  expect(pass(100)).toContain('the disk of /data is full');
  loop.appliedIndex++;
  expect(pass(100)).toBeUndefined();
});
