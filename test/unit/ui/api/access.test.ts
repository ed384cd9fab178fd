import { expect, test } from 'vitest';
import { ALL_KEYS } from '../../../../src/lib/bytes.ts';
import { withoutReserved } from '../../../../src/lib/keyspace.ts';
import { accessFromPermissions } from '../../../../src/ui/api/access.ts';

const permission = (key: string, end: string, modes = 'read write') => ({
  key,
  end,
  read: modes.includes('read'),
  write: modes.includes('write'),
});

test('access is allowed if any permission covers the key', () => {
  const access = accessFromPermissions([
    permission('/a/', '/a0', 'read'),
    permission('/a/b', ''),
    permission('/c', '\0', 'write'),
  ]);
  expect([access.allows('read', '/a/x'), access.allows('write', '/a/x')]).toEqual([true, false]);
  expect([access.allows('write', '/a/b'), access.allows('write', '/a/bc')]).toEqual([true, false]);
  expect([access.allows('write', '/zzz'), access.allows('read', '/zzz')]).toEqual([true, false]);
  expect(access.allows('read', '/a0')).toBe(false);
});

test('a readable range that another one contains is omitted', () => {
  const readable = (...list: ReturnType<typeof permission>[]) =>
    accessFromPermissions(list).readable.map(({ key }) => key);
  expect(readable(permission('/a/', '/a0'), permission('/a/b', ''), permission('/a/', '/a0'))).toEqual([
    '/a/',
  ]);
  expect(readable(permission('/a', ''), permission('\0', '\0'), permission('/b', '\0', 'write'))).toEqual([
    '\0',
  ]);
});

test("readable ranges don't overlap, so that no key or change is listed twice", () => {
  const { readable } = accessFromPermissions([
    permission('a', 'd'),
    permission('c', '\0'),
    permission('b', 'e'),
  ]);
  expect(readable).toEqual([
    { key: 'a', end: 'd' },
    { key: 'e', end: '\0' },
    { key: 'd', end: 'e' },
  ]);
});

test("confetd's own keys are left out of every range", () => {
  expect(withoutReserved(ALL_KEYS)).toEqual([
    { key: '\0', end: '/_confetd.' },
    { key: '/_confetd0', end: '\0' },
  ]);
  expect(withoutReserved({ key: '/_confetd/a', end: '/b' })).toEqual([{ key: '/_confetd0', end: '/b' }]);
  expect(withoutReserved({ key: '/_confetd/a', end: '' })).toEqual([]);
  const apart = [
    { key: '/a', end: '' },
    { key: '/a/', end: '/a0' },
  ];
  expect(apart.flatMap(withoutReserved)).toEqual(apart);
});
