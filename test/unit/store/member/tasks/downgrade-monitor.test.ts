import { expect, onTestFinished, test, vi } from 'vitest';
import { DowngradeRequest_DowngradeAction as Action } from '../../../../../src/proto/generated/etcd_rpc.js';
import type { Member } from '../../../../../src/store/member/member.js';
import { limitLogMemory } from '../../../../sim/log-memory.js';
import type { Machine } from '../../../../sim/machine.js';
import { World } from '../../../../sim/world.js';
import { put, started } from '../single-member.js';

const ENABLE = { action: Action.Enable, version: '3.5.0' };
const SETTLE_MS = 10_000;

test('of two downgrades that are enabled concurrently, the second is rejected', async () => {
  const { clock, member } = await started();
  const both = [member.downgrade(ENABLE), member.downgrade({ ...ENABLE, version: '3.4.0' })];
  expect(await clock.until(Promise.allSettled(both))).toMatchObject([
    { status: 'fulfilled' },
    { reason: { message: 'etcdserver: cluster has a downgrade job in progress' } },
  ]);
  expect(member.downgradeTarget).toBe('3.5.0');
});

test('a downgrade survives snapshots and crashes, and ends only when all members report its version', async () => {
  const trace: string[] = [];
  const world = new World(1, { profile: 'snapshots', print: (line) => trace.push(line) });
  world.faulty = false;
  limitLogMemory(world.tuning.logMemoryBytes);
  onTestFinished(() => limitLogMemory(Number.POSITIVE_INFINITY));
  const { clock, machines } = world;
  const [a, b, c] = machines as [Machine, Machine, Machine];
  const targets = () => machines.map(({ member }) => member?.downgradeTarget);
  const keepDown = async (machine: Machine) => {
    // The simulator would start it again.
    vi.spyOn(machine, 'start').mockImplementationOnce(() => {});
    machine.crash('process');
    await clock.advance(SETTLE_MS);
  };
  const restart = async (machine: Machine, version: string) => {
    machine.crash('power');
    machine.reportedVersion = version;
    machine.start();
    await clock.advance(SETTLE_MS);
  };
  for (const machine of machines) machine.start();
  await clock.advance(SETTLE_MS);
  await keepDown(c);
  const member = a.member as Member;
  await clock.until(member.downgrade(ENABLE));
  // More than the log keeps for a member that lags.
  for (let count = 0; count < 50; count++) {
    await clock.until(Promise.resolve(member.put(put('key', 'x'.repeat(100)))));
    await clock.advance(100);
  }
  await restart(c, '3.6.17');
  expect(trace.some((line) => line.includes('receiving the state'))).toBe(true);
  await restart(a, '3.5.0');
  await restart(b, '3.5.21');
  expect(targets()).toEqual(['3.5.0', '3.5.0', '3.5.0']);
  await keepDown(c);
  expect(targets()).toEqual(['3.5.0', '3.5.0', undefined]);
  await restart(c, '3.5.0');
  expect(targets()).toEqual(['', '', '']);
});
