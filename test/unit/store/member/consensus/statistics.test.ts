import { expect, test } from 'vitest';
import { Message, MessageType } from '../../../../../src/proto/generated/raft.ts';
import { Statistics } from '../../../../../src/store/member/consensus/statistics.ts';
import { VirtualClock } from '../../../../sim/clock.ts';

const identity = { memberId: 1n, clusterId: 9n, directoryId: 5n, name: 'one' };
const entry = { data: Buffer.alloc(100) };

test('measures the latency of followers and the rate of appends', async () => {
  const clock = new VirtualClock();
  const statistics = new Statistics(identity, clock, 100);
  const append = (to: bigint, index: number, count: number) =>
    Message.fromPartial({ type: MessageType.APP, to, index, entries: Array(count).fill(entry) });
  const acknowledgement = (from: bigint, index: number, reject = false) =>
    Message.fromPartial({ type: MessageType.APP_RESP, from, index, reject });

  // Latency is not measured on a follower.
  statistics.sent([append(2n, 1, 1)]);
  expect(statistics.read(new Set([1n, 2n, 3n])).followers).toEqual(new Map());

  statistics.onEvent({ type: 'leader', state: { leader: 1n, role: 'leader' } });
  await clock.advance(1_000);
  statistics.sent([
    append(2n, 10, 2),
    append(3n, 10, 2),
    Message.fromPartial({ type: MessageType.HEARTBEAT }),
  ]);
  await clock.advance(10);
  statistics.received([acknowledgement(2n, 11), acknowledgement(2n, 12, true), acknowledgement(3n, 12)]);
  await clock.advance(20);
  statistics.received([acknowledgement(2n, 12)]);
  statistics.sent([append(2n, 12, 0)]);
  await clock.advance(10);
  statistics.received([acknowledgement(2n, 12)]);
  const { followers } = statistics.read(new Set([1n, 2n]));
  expect([...followers.keys()]).toEqual([2n]);
  expect(followers.get(2n)).toEqual({
    latencyMs: { current: 10, average: 20, standardDeviation: 10, minimum: 10, maximum: 30 },
    failures: 0,
    successes: 2,
  });

  statistics.sent([append(2n, 12, 1)]);
  await clock.advance(6_000);
  statistics.sent([append(2n, 12, 1)]);
  expect(statistics.read(new Set([1n, 2n])).followers.get(2n)?.failures).toBe(1);
  await clock.advance(1_000);
  expect(statistics.read(new Set([1n, 2n]))).toMatchObject({
    ...identity,
    role: 'leader',
    leader: 1n,
    sent: { count: 6, perSecond: 1, bytesPerSecond: 100 },
    received: { count: 0, perSecond: 0, bytesPerSecond: 0 },
  });
});

test('a heartbeat is late after two intervals, but not after a time as follower', async () => {
  const clock = new VirtualClock();
  const statistics = new Statistics(identity, clock, 100);
  const sendAfter = async (ms: number) => {
    await clock.advance(ms);
    statistics.sent([2n, 3n].map((to) => Message.fromPartial({ type: MessageType.HEARTBEAT, to })));
    return statistics.lateHeartbeats;
  };
  expect([await sendAfter(1_000), await sendAfter(200), await sendAfter(201)]).toEqual([0, 0, 2]);
  statistics.onEvent({ type: 'leader', state: { leader: 2n, role: 'follower' } });
  statistics.onEvent({ type: 'leader', state: { leader: 1n, role: 'leader' } });
  expect(await sendAfter(1_000)).toBe(2);
});
