import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import {
  accountNameOf,
  ConnectionAccounts,
} from '../../../../src/server/authorization/connection-accounts.ts';
import { ManualClock } from '../../../support/clocks.ts';

function setUp(accountName: () => Promise<string>) {
  const clock = new ManualClock();
  const accounts = new ConnectionAccounts({
    clock,
    accountName,
    socketOwner: async () => ({ kind: 'local', uid: 7 }),
  });
  const connect = async () => {
    const socket = new Socket();
    await accounts.identify(socket);
    return accountNameOf(socket);
  };
  return { clock, connect };
}

test('a name is cached for a while', async () => {
  const names = ['bob', 'ann'];
  const { clock, connect } = setUp(async () => names.pop() ?? '');
  expect([await connect(), await connect()]).toEqual(['ann', 'ann']);
  clock.advance(60_000);
  expect(await connect()).toBe('bob');
});

test('a name service that hangs is queried once, and the user ID stands for the name', async () => {
  const accountName = vi.fn(() => new Promise<string>(() => {}));
  const { clock, connect } = setUp(accountName);
  const first = connect();
  await setImmediate();
  clock.advance(60_000);
  expect([await first, await connect()]).toEqual(['7', '7']);
  expect(accountName).toHaveBeenCalledTimes(1);
});
