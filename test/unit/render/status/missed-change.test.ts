import { expect, test } from 'vitest';
import { Mirror } from '../../../../src/backends/mirror.ts';
import { parseRecord } from '../../../../src/render/disk/record.ts';
import { missedChange } from '../../../../src/render/status/missed-change.ts';
import { resource } from '../scenarios/support/rig.ts';

test('blames no key if there are too many to look at, also with several subtrees', () => {
  const record = parseRecord({ applied: { revision: 1 } });
  const blamedAmong = (length: number) => {
    const pairs = Array.from({ length }, (_, at) => ({ key: `/a/${at}`, value: '', modRevision: 1 }));
    pairs.push({ key: '/a/z', value: '', modRevision: 2 }, { key: '/b/a', value: '', modRevision: 3 });
    return missedChange(
      resource('x', { subtrees: ['/a', '/b'] }),
      record,
      undefined,
      new Mirror({ origin: 'c1', revision: 3, pairs }),
    )?.cause.keys[0]?.key;
  };
  expect(blamedAmong(10)).toBe('/a/z');
  expect(blamedAmong(10_000)).toBeUndefined();
});

test('finds all keys of the first missed revision, and the way back to the applied one', () => {
  const pairs = [2, 7, 7, 9].map((modRevision, at) => ({ key: `/a/${at}`, value: '', modRevision }));
  expect(
    missedChange(
      resource('x', { subtrees: ['/a'] }),
      parseRecord({ applied: { revision: 3 } }),
      undefined,
      new Mirror({ origin: 'c1', revision: 9, pairs }),
    ),
  ).toMatchObject({
    extent: { keys: ['/a/1', '/a/2'], revision: 6 },
    all: { keys: ['/a/1', '/a/2', '/a/3'], revision: 3 },
  });
});
