import { expect, onTestFinished, test } from 'vitest';
import { ALIVE_PREFIX, HOSTS_PREFIX } from '../../../../src/fleet/keys.ts';
import { RolloutHalts } from '../../../../src/fleet/rollout/halts.ts';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import type { Reason } from '../../../../src/proto/generated/render.ts';
import { put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';
import { REPORT, REQUEST } from './slot-request.ts';
import { control, coordinator, decided } from './support.ts';

/** The rollout `web` has halted at the host `a`, and `a` and `b` watch it. */
async function halted({ reports }: { readonly reports: boolean }) {
  const { clock, member, api, random } = await fleetStore();
  const settle = () => clock.until(sleep(clock, 100));
  const start = (name: string, host: number) => {
    const { slots, leases, session } = coordinator(api, clock, { name, host });
    const halts = new RolloutHalts({
      store: { open: async () => ({ api, clock, random, leases, session }) },
      clock,
      log: silentLog,
      name: () => name,
      storeFlags: [],
      flush: () => slots.flush(),
      onChange: () => {},
    });
    onTestFinished(() => halts.close());
    halts.declare(['web']);
    return { slots, halts, leases };
  };
  const [a, b] = [start('a', 1), start('b', 2)];
  const ID = a.leases.next();
  await clock.until(api.leaseGrant({ ID, TTL: 3_600 }));
  for (const prefix of reports ? [ALIVE_PREFIX, HOSTS_PREFIX] : [])
    await clock.until(member.put(put(`${prefix}a`, '{}', ID)));
  await clock.until(decided(a.slots, clock, { ...REQUEST, keyCount: 0 }));
  const outcome = { type: 'failed', reason: 'rejected', dests: ['/x'], isInPlace: false } as const;
  await clock.until(a.slots.report({ ...REPORT, outcome, behind: ['/x'] }));
  await settle();
  const leave = () => clock.until(api.leaseRevoke({ ID })).then(settle);
  return { clock, api, a, b, settle, leave };
}

const firstSteps = (halts: readonly Reason[]) => halts.map(({ steps }) => steps[0]?.command);

test('lists a halt until it ends, and advises to resume once the failed host is gone', async () => {
  const { clock, api, b, settle, leave } = await halted({ reports: true });
  expect(b.halts.list()).toMatchObject([{ code: 'RolloutHalted', rollout: 'web', host: 'a', isError: true }]);
  expect(firstSteps(b.halts.list())).toEqual(['']);
  await leave();
  expect(firstSteps(b.halts.list())).toEqual(['rollout resume']);
  await clock.until(control(api, 'resume'));
  await settle();
  expect(b.halts.list()).toEqual([]);
});

test("a host that has never reported isn't taken for gone", async () => {
  const { clock, b } = await halted({ reports: false });
  expect(firstSteps([...b.halts.list(), ...(await clock.until(b.halts.confirmed()))])).toEqual(['', '']);
});

test('in a wait, only the failed host reports the halt while it runs', async () => {
  const { clock, a, b, leave } = await halted({ reports: true });
  expect(await clock.until(a.halts.forWait())).toHaveLength(1);
  expect(await clock.until(b.halts.forWait())).toEqual([]);
  await leave();
  expect(await clock.until(b.halts.forWait())).toHaveLength(1);
});

test('a wait finds no halt that this host is about to end', async () => {
  const { clock, a } = await halted({ reports: true });
  void a.slots.report(REPORT);
  expect(await clock.until(a.halts.forWait())).toEqual([]);
});

test('forgets a rollout that conf.d no longer declares', async () => {
  const { b } = await halted({ reports: true });
  b.halts.declare([]);
  expect(b.halts.list()).toEqual([]);
});
