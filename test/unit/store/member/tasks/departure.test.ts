import { expect, test, vi } from 'vitest';
import { silentLog, sleep } from '../../../../../src/lib/io/index.ts';
import { Departure } from '../../../../../src/store/member/tasks/departure.ts';
import type { RaftStatus } from '../../../../../src/store/raft/rawnode.ts';
import { VirtualClock } from '../../../../sim/clock.ts';

function removedMember(leader: bigint, drainMs: number) {
  const clock = new VirtualClock();
  const drainClients = vi.fn(() => sleep(clock, drainMs));
  const onFatalError = vi.fn();
  const departure = new Departure({
    self: 1n,
    options: { electionMs: 1_000 },
    requestTimeoutMs: 7_000,
    clock,
    log: silentLog,
    cluster: { isRemoved: () => true },
    raft: { status: { leader } as RaftStatus },
    loop: { isStopped: false },
    drainClients,
    onFatalError,
  });
  return { clock, departure, drainClients, onFatalError };
}

test.each([
  { drainMs: 10, haltsAfterMs: 1_000 },
  { drainMs: 3_000, haltsAfterMs: 3_000 },
  { drainMs: 60_000, haltsAfterMs: 7_000 },
])('if its clients take $drainMs ms, it halts after $haltsAfterMs ms', async ({ drainMs, haltsAfterMs }) => {
  const { clock, departure, drainClients, onFatalError } = removedMember(2n, drainMs);
  departure.onEvent({ type: 'members' });
  departure.onRejected();
  await clock.advance(haltsAfterMs - 1);
  expect(onFatalError).not.toHaveBeenCalled();
  await clock.advance(2);
  expect(onFatalError).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: 'data_dir' }));
  expect(drainClients).toHaveBeenCalledOnce();
});

test('without a leader, a member that is rejected as removed halts at once', () => {
  const { departure, onFatalError } = removedMember(0n, 3_000);
  departure.onRejected();
  expect(onFatalError).toHaveBeenCalledOnce();
});
