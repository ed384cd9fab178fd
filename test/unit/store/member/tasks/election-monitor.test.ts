import { expect, test } from 'vitest';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import {
  ElectionMonitor,
  type ElectionMonitorDeps,
} from '../../../../../src/store/member/tasks/election-monitor.ts';
import { VirtualClock } from '../../../../sim/clock.ts';

test("logs the loss and the recovery of the quorum once each, with the members' names", () => {
  const clock = new VirtualClock();
  const lines: unknown[] = [];
  const status = { leader: 2n, term: 5 };
  const monitor = new ElectionMonitor({
    self: 1n,
    options: { electionMs: 1_000 },
    clock,
    log: {
      ...silentLog,
      info: (fields: object, message: string) => lines.push(['info', fields, message]),
      error: (fields: object, message: string) => lines.push(['error', fields, message]),
    },
    raft: { status },
    loop: { withRaft: () => {} },
    cluster: {
      nameOf: (id: bigint) => ['', 'a', 'b', 'c'][Number(id)] ?? '',
      members: () => [{ id: 1n }, { id: 2n }, { id: 3n }, { id: 4n }],
    },
    transport: { activeSince: (id: bigint) => (id === 4n ? 0 : undefined) },
  } as unknown as ElectionMonitorDeps);
  const setLeader = (leader: bigint) => {
    status.leader = leader;
    monitor.onEvent({ type: 'leader', state: { leader, role: 'follower' } });
  };
  setLeader(2n);
  expect(lines.splice(0)).toEqual([['info', { leader: 'b', term: 5 }, 'a leader was elected']]);
  setLeader(0n);
  for (const nowMs of [1_000, 2_999, 3_000, 4_000]) monitor.onEvent({ type: 'tick', nowMs });
  expect(lines.splice(0)).toEqual([
    ['error', { unreachable: ['b', 'c'] }, expect.stringMatching(/^no quorum, no leader: writes fail until/)],
  ]);
  setLeader(3n);
  for (const nowMs of [5_000, 6_000]) monitor.onEvent({ type: 'tick', nowMs });
  expect(lines).toEqual([
    ['info', { leader: 'c', term: 5 }, 'a leader was elected'],
    ['info', { leader: 'c' }, expect.stringMatching(/^quorum reached/)],
  ]);
});
