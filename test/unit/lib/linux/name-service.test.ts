import { expect, test } from 'vitest';
import {
  findAccount,
  findGroup,
  findUser,
  groupName,
  userName,
} from '../../../../src/lib/linux/name-service.ts';

const UNUSED_ID = 2_000_000_123;

test('names and IDs are resolved in both directions', async () => {
  expect(await findUser('root')).toBe(0);
  expect(userName(0)).toBe('root');
  expect(await findGroup(groupName(0) ?? '')).toBe(0);
  expect(await findAccount(0)).toEqual({
    name: 'root',
    gid: 0,
    home: '/root',
    groups: expect.arrayContaining([0]),
  });
});

test('unknown names and IDs are undefined', async () => {
  expect(await findUser('no-such-user')).toBeUndefined();
  expect(await findGroup('no-such-group')).toBeUndefined();
  expect([userName(UNUSED_ID), groupName(UNUSED_ID)]).toEqual([undefined, undefined]);
});

test('a name with a NUL is not cut short', async () => {
  expect(await findUser('root\0x')).toBeUndefined();
});
