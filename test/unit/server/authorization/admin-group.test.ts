import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { AdminGroup, type AdminGroupDeps } from '../../../../src/server/authorization/admin-group.ts';
import { ManualClock } from '../../../support/clocks.ts';

function setUp(deps: Partial<AdminGroupDeps>) {
  const clock = new ManualClock();
  let uid = 0;
  const group = new AdminGroup('admins', {
    clock,
    ownUid: 100,
    namesTcpOwners: () => true,
    socketOwner: () => ({ kind: 'local', uid }),
    findAccount: async () => ({ name: 'ann', gid: 0, home: '/', groups: [7] }),
    findGroup: async () => 7,
    ...deps,
  });
  const denial = (accountUid: number) => {
    uid = accountUid;
    return group.denial(new Socket());
  };
  return { clock, denial };
}

test("if the name service fails or lacks the group, only root and the daemon's account are served", async () => {
  const failing = setUp({ findAccount: () => Promise.reject(new Error('LDAP is down')) });
  expect(await failing.denial(1_000)).toContain('LDAP is down');
  expect([await failing.denial(0), await failing.denial(100)]).toEqual([undefined, undefined]);
  expect(await setUp({ findGroup: async () => undefined }).denial(1_000)).toContain("doesn't exist");
  expect(await setUp({}).denial(1_000)).toBeUndefined();
});

test('a name service that hangs is queried once, and the waiting clients are denied', async () => {
  const findAccount = vi.fn(() => new Promise<undefined>(() => {}));
  const { clock, denial } = setUp({ findAccount });
  const denials = [1_000, 1_000, 1_001].map(denial);
  await setImmediate();
  clock.advance(3_000);
  for (const pending of denials) expect(await pending).toContain('did not respond');
  expect(findAccount).toHaveBeenCalledTimes(1);
});

test('the denial warns against adding the account, which may be that of a reverse proxy', async () => {
  const message = await setUp({ findGroup: async () => 8 }).denial(1_000);
  expect(message).toContain('never the account of a web server or a proxy');
  expect(message).not.toContain('adduser');
});
