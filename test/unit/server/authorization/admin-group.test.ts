import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { AdminGroup, type AdminGroupPorts } from '../../../../src/server/authorization/admin-group.js';
import { ManualClock } from '../../render/engine/rig.js';

function setUp(ports: Partial<AdminGroupPorts>) {
  const clock = new ManualClock();
  let uid = 0;
  const group = new AdminGroup('admins', {
    clock,
    ownUid: 100,
    socketOwner: () => ({ kind: 'local', uid }),
    findAccount: async () => ({ name: 'ann', groups: [7] }),
    findGroup: async () => 7,
    ...ports,
  });
  const refusal = (of: number) => {
    uid = of;
    return group.refusal(new Socket());
  };
  return { clock, refusal };
}

test('if the name service fails or lacks the group, only root and the own account are served', async () => {
  const failing = setUp({ findAccount: () => Promise.reject(new Error('LDAP is down')) });
  expect(await failing.refusal(1_000)).toContain('LDAP is down');
  expect([await failing.refusal(0), await failing.refusal(100)]).toEqual([undefined, undefined]);
  expect(await setUp({ findGroup: async () => undefined }).refusal(1_000)).toContain("doesn't exist");
  expect(await setUp({}).refusal(1_000)).toBeUndefined();
});

test('a name service that hangs is asked once, and its clients are refused', async () => {
  const findAccount = vi.fn(() => new Promise<undefined>(() => {}));
  const { clock, refusal } = setUp({ findAccount });
  const refusals = [1_000, 1_000, 1_001].map(refusal);
  await setImmediate();
  clock.advance(3_000);
  for (const each of refusals) expect(await each).toContain('did not respond');
  expect(findAccount).toHaveBeenCalledTimes(1);
});
