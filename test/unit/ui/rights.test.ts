import { expect, test } from 'vitest';
import { ALL_KEYS } from '../../../src/lib/bytes.js';
import { withoutReserved } from '../../../src/lib/keyspace.js';
import { rightsFrom } from '../../../src/ui/model/rights.js';

const permission = (key: string, end: string, access = 'read write') => ({
  key,
  end,
  read: access.includes('read'),
  write: access.includes('write'),
});

test('a user may do what one of his permissions covers', () => {
  const rights = rightsFrom([
    permission('/a/', '/a0', 'read'),
    permission('/a/b', ''),
    permission('/c', '\0', 'write'),
  ]);
  expect([rights.allows('read', '/a/x'), rights.allows('write', '/a/x')]).toEqual([true, false]);
  expect([rights.allows('write', '/a/b'), rights.allows('write', '/a/bc')]).toEqual([true, false]);
  expect([rights.allows('write', '/zzz'), rights.allows('read', '/zzz')]).toEqual([true, false]);
  expect(rights.allows('read', '/a0')).toBe(false);
});

test('ranges that may be read twice are listed once', () => {
  const readable = (...list: ReturnType<typeof permission>[]) =>
    rightsFrom(list).readable.map(({ key }) => key);
  expect(readable(permission('/a/', '/a0'), permission('/a/b', ''), permission('/a/', '/a0'))).toEqual([
    '/a/',
  ]);
  expect(readable(permission('/a', ''), permission('\0', '\0'), permission('/b', '\0', 'write'))).toEqual([
    '\0',
  ]);
});

test('confetd’s own keys are left out of every range', () => {
  expect(withoutReserved(ALL_KEYS)).toEqual([
    { key: '\0', end: '/_confetd/' },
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
