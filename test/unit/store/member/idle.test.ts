import { expect, test } from 'vitest';
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  MemberAddRequest,
} from '../../../../src/proto/generated/etcd_rpc.ts';
import type { VirtualClock } from '../../../sim/clock.ts';
import { get, put, started, textAt } from './single-member.ts';

const NEVER = Number.POSITIVE_INFINITY;
const MINUTE_MS = 60_000;
/** Time in which a member finishes what follows a write: writing the state, and measuring it. */
const AFTERMATH_MS = 3_000;
const ADD = MemberAddRequest.fromPartial({ peerURLs: ['http://other:2380'] });

/** Advances the time, and counts the timers that fire. Those of the disk, which follow within 50 ms, don't count. */
async function countWakeUps(clock: VirtualClock, ms: number): Promise<number> {
  const endMs = clock.monotonicMs() + ms;
  let count = 0;
  for (; clock.monotonicMs() + clock.idleMs <= endMs; count++) await clock.advance(clock.idleMs + 50);
  await clock.advance(Math.max(0, endMs - clock.monotonicMs()));
  return count;
}

test('a lone member has no timer: after its start, a write, a read and a restart', async () => {
  const { clock, host, member } = await started();
  await clock.advance(AFTERMATH_MS);
  expect(clock.idleMs).toBe(NEVER);
  await clock.until(member.put(put('/a', '1')));
  await clock.advance(AFTERMATH_MS);
  expect(clock.idleMs).toBe(NEVER);
  await clock.until(member.range(get('/a')));
  expect(clock.idleMs).toBe(NEVER);
  host.crashProcess();
  const again = await clock.until(host.start());
  await clock.advance(AFTERMATH_MS);
  expect(clock.idleMs).toBe(NEVER);
  expect(await textAt(clock, again, '/a')).toBe('1');
});

test.each([
  { mode: 'periodic', retentionMs: 50 * MINUTE_MS },
  { mode: 'revision', revisions: 1 },
] as const)('it wakes up for a compaction in $mode mode, and for nothing else', async (autoCompaction) => {
  const { clock, member } = await started(1, { autoCompaction });
  for (const value of ['1', '2', '3']) await clock.until(member.put(put('/a', value)));
  await clock.advance(AFTERMATH_MS);
  expect(await countWakeUps(clock, 4 * MINUTE_MS)).toBe(0);
  await clock.advance(52 * MINUTE_MS);
  expect(member.compactRevision).toBeGreaterThanOrEqual(member.revision - 1);
  expect(await countWakeUps(clock, 60 * MINUTE_MS)).toBeLessThanOrEqual(24);
});

test('it wakes up rarely for a lease that is renewed, expires it on time, and then has no timer', async () => {
  const { clock, member } = await started();
  await clock.advance(MINUTE_MS);
  const { ID } = await clock.until(member.leases.grant({ ID: 0n, TTL: 60 }));
  await clock.until(member.put(put('/a', '1', ID)));
  await clock.advance(AFTERMATH_MS);
  for (let renewals = 0; renewals < 10; renewals++) {
    expect(await countWakeUps(clock, 20_000)).toBeLessThanOrEqual(5);
    expect(await clock.until(member.leases.keepAlive(ID))).toBe(60);
  }
  await clock.advance(59_900);
  expect(await textAt(clock, member, '/a')).toBe('1');
  await clock.advance(800);
  expect(await textAt(clock, member, '/a')).toBeUndefined();
  await clock.advance(AFTERMATH_MS);
  expect(clock.idleMs).toBe(NEVER);
});

test('a suspension right after the first grant of an idle member does not count against the lease', async () => {
  const { clock, host, member } = await started();
  await clock.advance(MINUTE_MS);
  const { ID } = await clock.until(member.leases.grant({ ID: 0n, TTL: 5 }));
  host.process.pause();
  await clock.advance(MINUTE_MS);
  host.process.resume();
  expect(await clock.until(member.leases.keepAlive(ID))).toBe(5);
});

test('a write to an idle member fails if the disk is full', async () => {
  const { clock, host, member } = await started();
  await clock.advance(MINUTE_MS);
  host.disk.setCapacity(host.disk.used);
  const large = member.put(put('/large', 'x'.repeat(100_000)));
  await expect(clock.until(large, 8_000)).rejects.toThrow('is full');
});

test('it ticks while it has a learner, also after a restart, and stops when that is removed', async () => {
  const { clock, host, member } = await started();
  await clock.advance(MINUTE_MS);
  const added = await clock.until(member.membership.add({ ...ADD, isLearner: true }));
  expect(await countWakeUps(clock, 10_000)).toBeGreaterThanOrEqual(90);
  host.crashProcess();
  const again = await clock.until(host.start());
  expect(await countWakeUps(clock, 10_000)).toBeGreaterThanOrEqual(90);
  await clock.until(again.membership.remove({ ID: added.member?.ID ?? 0n }));
  await clock.advance(10_000);
  expect(clock.idleMs).toBe(NEVER);
});

test('with a second voter that never responds, it steps down and reports that', async () => {
  const { clock, member } = await started(1, { strictReconfigCheck: false });
  await clock.advance(MINUTE_MS);
  const leaders: bigint[] = [];
  member.onHealthChange(() => leaders.push(member.leader));
  await clock.until(member.membership.add(ADD));
  await clock.advance(2_100);
  // The first call is for the new member.
  expect(leaders.slice(0, 2)).toEqual([member.identity.memberId, 0n]);
});

test('an idle member reports that the CORRUPT alarm is raised and disarmed', async () => {
  const { clock, member } = await started();
  const reported: boolean[] = [];
  member.onHealthChange(() => reported.push(member.isCorrupt));
  for (const action of [AlarmRequest_AlarmAction.Activate, AlarmRequest_AlarmAction.Deactivate]) {
    await clock.advance(MINUTE_MS);
    await clock.until(member.alarm({ action, alarm: AlarmType.Corrupt, memberID: 1n }));
    await clock.advance(100);
  }
  expect(reported).toEqual([true, false]);
});
