import { expect, test } from 'vitest';
import { silentLog } from '../../../../../src/lib/io/log.js';
import type { Serving } from '../../../../../src/store/member/serving.js';
import { Elections } from '../../../../../src/store/member/tasks/election-monitor.js';
import { VirtualClock } from '../../../../sim/clock.js';

test('a lost and a regained quorum have one line each, with the members by name', () => {
  const clock = new VirtualClock();
  const lines: unknown[] = [];
  const status = { leader: 2n, term: 5 };
  const elections = new Elections({
    self: 1n,
    options: { electionMs: 1_000 },
    clock,
    log: {
      ...silentLog,
      info: (fields: object, message: string) => lines.push(['info', fields, message]),
      error: (fields: object, message: string) => lines.push(['error', fields, message]),
    },
    raft: { status },
    loop: { tell: () => {} },
    nameOf: (id: bigint) => ['', 'a', 'b', 'c'][Number(id)] ?? '',
    members: () => [{ id: 1n }, { id: 2n }, { id: 3n }, { id: 4n }],
    transport: { activeSince: (id: bigint) => (id === 4n ? 0 : undefined) },
  } as unknown as Serving);
  const leads = (leader: bigint) => {
    status.leader = leader;
    elections.hear({ is: 'leader', state: { leader, role: 'follower' } });
  };
  leads(2n);
  expect(lines.splice(0)).toEqual([['info', { leader: 'b', term: 5 }, 'a leader was elected']]);
  leads(0n);
  for (const nowMs of [1_000, 2_999, 3_000, 4_000]) elections.hear({ is: 'tick', nowMs });
  expect(lines.splice(0)).toEqual([
    ['error', { unreachable: ['b', 'c'] }, expect.stringMatching(/^no quorum, no leader: writes fail until/)],
  ]);
  leads(3n);
  for (const nowMs of [5_000, 6_000]) elections.hear({ is: 'tick', nowMs });
  expect(lines).toEqual([
    ['info', { leader: 'c', term: 5 }, 'a leader was elected'],
    ['info', { leader: 'c' }, expect.stringMatching(/^quorum reached/)],
  ]);
});
