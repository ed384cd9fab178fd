import { expect, test } from 'vitest';
import { etcdError } from '../../../../src/lib/etcd-errors.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { ANONYMOUS, type Authenticator } from '../../../../src/store/auth/types.ts';
import { setRootPassword } from '../../../../src/store/member/root-password.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { FakeMember } from '../../server/fake-member.ts';

/** Returns how often the password is set if a login with it behaves like `identify`. */
async function timesSet(identify: Authenticator['identify']): Promise<number> {
  const member = new FakeMember();
  // Its leader is elected later.
  member.failures.set('linearizable', etcdError('noLeader'));
  const clock = new VirtualClock();
  let times = 0;
  member.users.change = async (change) => {
    expect(change).toEqual({ $case: 'rootPassword', value: 'new' });
    times++;
    return { header: undefined };
  };
  const { users } = member;
  const ports = { users, authenticator: { identify }, linearizable: () => member.linearizable() };
  await clock.until(setRootPassword(ports, 'new', { clock, log: silentLog }));
  return times;
}

test('the password of root is set only if it differs from the current one', async () => {
  expect(await timesSet(() => Promise.reject(etcdError('authFailed')))).toBe(1);
  expect(await timesSet(() => ANONYMOUS)).toBe(1);
  expect(await timesSet(({ login }) => ({ ...ANONYMOUS, user: login?.user ?? '' }))).toBe(0);
});
