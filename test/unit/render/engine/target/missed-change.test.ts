import { expect, it } from 'vitest';
import { Mirror } from '../../../../../src/render/backends/mirror.js';
import { missedChange } from '../../../../../src/render/engine/target/missed-change.js';
import { newState } from '../../../../../src/render/engine/target/record.js';
import { Target } from '../../../../../src/render/engine/target/target.js';
import { resource } from '../rig.js';

it('blames no key if there are too many to look at, also with several subtrees', () => {
  const state = { ...newState('/out/x'), applied: { revision: 1, nowMs: 0, sha256: '' } };
  const target = new Target(resource('x', { subtrees: ['/a', '/b'] }), state);
  const blamedAmong = (length: number) => {
    const pairs = Array.from({ length }, (_, at) => ({ key: `/a/${at}`, value: '', modRevision: 1 }));
    pairs.push({ key: '/a/z', value: '', modRevision: 2 }, { key: '/b/a', value: '', modRevision: 3 });
    return missedChange(target, new Mirror({ origin: 'c1', revision: 3, pairs }))?.keys[0]?.key;
  };
  expect(blamedAmong(10)).toBe('/a/z');
  expect(blamedAmong(10_000)).toBeUndefined();
});
