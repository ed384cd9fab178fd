import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Permission, Permission_Type } from '../../../../src/proto/generated/etcd_auth.ts';
import { KeyPermissions } from '../../../../src/store/auth/permissions.ts';

const { Read, Write, Readwrite } = Permission_Type;

function permission(permType: Permission_Type, key: string, rangeEnd = ''): Permission {
  return { permType, key: Buffer.from(key, 'latin1'), rangeEnd: Buffer.from(rangeEnd, 'latin1') };
}

/** Few characters and short keys, so that ranges often touch and overlap. */
const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\xff'), minLength: 1, maxLength: 3 });
const end = fc.oneof(fc.constant(''), fc.constant('\0'), key);
const permissions = fc.array(
  fc
    .record({ permType: fc.constantFrom(Read, Write, Readwrite), key, end })
    .map(({ permType, key, end }) => permission(permType, key, end)),
  { maxLength: 6 },
);

/** Every key of up to four of the characters, the longest being between any two bounds. */
const KEYS = ((): string[] => {
  const keys: string[] = [];
  for (let shorter = ['']; (shorter[0]?.length ?? 0) < 4;) {
    shorter = shorter.flatMap((prefix) => ['\0', 'a', 'b', '\xff'].map((char) => prefix + char));
    keys.push(...shorter);
  }
  return keys;
})();

function isIn(tested: string, start: string, end: string): boolean {
  if (end === '') return tested === start;
  return tested >= start && (end === '\0' || tested < end);
}

test('a range is permitted if every key in it is', async () => {
  await fc.assert(
    fc.property(permissions, key, end, fc.constantFrom('read', 'write'), (granted, key, end, access) => {
      const types: readonly Permission_Type[] = access === 'read' ? [Read, Readwrite] : [Write, Readwrite];
      const grantsKey = (tested: string) =>
        granted.some(
          ({ permType, key, rangeEnd }) =>
            types.includes(permType) && isIn(tested, key.toString('latin1'), rangeEnd.toString('latin1')),
        );
      const selected = KEYS.filter((tested) => isIn(tested, key, end));
      fc.pre(selected.length > 0);
      expect(new KeyPermissions(granted).allows({ key, end, access })).toBe(selected.every(grantsKey));
    }),
    { numRuns: 2_000 },
  );
});

test('the keys of a lease are permitted if each of them is', async () => {
  const keys = fc.uniqueArray(key, { maxLength: 5 }).map((unsorted) => unsorted.sort());
  await fc.assert(
    fc.property(permissions, keys, fc.constantFrom('read', 'write'), (granted, keys, access) => {
      const keyPermissions = new KeyPermissions(granted);
      const next = (from: string) => keys.find((key) => key >= from);
      const allAllowed = keys.every((key) => keyPermissions.allows({ key, end: '', access }));
      expect(keyPermissions.allows({ next, access })).toBe(allAllowed);
    }),
    { numRuns: 2_000 },
  );
});

test('ranges that touch permit a range across both', () => {
  const both = new KeyPermissions([permission(Read, 'b', 'c'), permission(Read, 'a', 'b')]);
  expect(both.allows({ key: 'a', end: 'c', access: 'read' })).toBe(true);
  expect(both.allows({ key: 'a', end: 'd', access: 'read' })).toBe(false);
  expect(both.allows({ key: 'a', end: 'c', access: 'write' })).toBe(false);
});

test('a range to the end of all keys needs a permission to the end', () => {
  const some = new KeyPermissions([permission(Readwrite, 'a', '\xff\xff')]);
  expect(some.allows({ key: 'a', end: '\0', access: 'read' })).toBe(false);
  const open = new KeyPermissions([permission(Readwrite, 'a', '\0')]);
  expect(open.allows({ key: 'b', end: '\0', access: 'write' })).toBe(true);
  expect(open.allows({ key: 'A', end: '\0', access: 'write' })).toBe(false);
});
