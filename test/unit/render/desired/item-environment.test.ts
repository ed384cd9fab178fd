import { expect, test, vi } from 'vitest';
import { environmentOf } from '../../../../src/render/desired/index.ts';

const item = { key: '/sites/a', name: 'a' } as Parameters<typeof environmentOf>[0]['item'];

test("a file of a for_each sees its item among the host's variables", () => {
  const env = environmentOf({ item }, Object.freeze({ REGION: 'eu', CONFETD_NAME: 'host' }));
  expect({ ...env }).toEqual({ REGION: 'eu', CONFETD_ITEM: '/sites/a', CONFETD_NAME: 'a' });
  expect(['REGION', 'OTHER'].map((name) => Object.hasOwn(env, name))).toEqual([true, false]);
});

test("the variables that its template doesn't read aren't copied", () => {
  const unrelated = vi.fn(() => 'x');
  const host = Object.defineProperty({ REGION: 'eu' }, 'OTHER', { get: unrelated, enumerable: true });
  expect(environmentOf({ item }, host).REGION).toBe('eu');
  expect(unrelated).not.toHaveBeenCalled();
});
