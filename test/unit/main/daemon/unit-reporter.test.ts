import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { UnitReporter, type UnitState } from '../../../../src/main/daemon/unit-reporter.ts';
import { ManualClock } from '../../../support/clocks.ts';

function follow(state: UnitState) {
  const clock = new ManualClock();
  const sent: string[] = [];
  const notify = {
    enabled: true,
    status: async (status: string) => void sent.push(status),
    ready: async (status: string) => void sent.push(`ready: ${status}`),
  };
  const unit = new UnitReporter({ notify, clock, log: silentLog });
  const daemon = { state, reads: 0 };
  unit.follow(() => {
    daemon.reads++;
    return daemon.state;
  });
  const pass = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1_000);
      await setImmediate();
    }
  };
  return { unit, daemon, sent, pass };
}

test('the start waits 10 s for what is unreachable', async () => {
  const { sent, pass } = follow({ status: 'no source', awaits: 'unreachable' });
  await pass(9);
  expect(sent).toEqual(['no source']);
  await pass(1);
  expect(sent).toEqual(['no source', 'ready: no source']);
});

test("the start waits for the daemon's own work, but not for a reload", async () => {
  const { daemon, sent, pass } = follow({ status: 'checking', awaits: 'work' });
  await pass(60);
  daemon.state = { status: 'reloading', awaits: 'reload' };
  await pass(1);
  expect(sent).toEqual(['checking', 'ready: reloading']);
});

test('once the unit is ready, the state is read once for a burst of changes, and not otherwise', async () => {
  const { unit, daemon, sent, pass } = follow({ status: 'a', awaits: 'work' });
  unit.ready('a');
  await pass(60);
  daemon.state = { status: 'b', awaits: 'work' };
  unit.setConflicts(() => ['conflict']);
  for (let change = 0; change < 100; change++) unit.changed();
  await pass(60);
  expect([sent, daemon.reads]).toEqual([['ready: a', 'conflict; b'], 2]);
});

test('a step before the server holds up the start for 10 s at most', async () => {
  const { unit, sent, pass } = follow({ status: '', awaits: 'work' });
  unit.follow(undefined);
  await unit.waitFor('quick', Promise.resolve());
  void unit.waitFor('no address', new Promise(() => {}));
  await pass(9);
  expect(sent).toEqual([]);
  await pass(1);
  expect(sent).toEqual(['ready: no address']);
});
