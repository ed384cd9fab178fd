import { expect, test, vi } from 'vitest';
import { readNode } from '../../../../src/store/v2/list.ts';
import { entry, put as putKey } from '../mvcc/harness.ts';
import { V2Store } from './harness.ts';

test('a directory lists its children, or everything below it', async () => {
  const v2 = new V2Store();
  for (const key of ['/d/c', '/d/a', '/d/b/z', '/d/b/y', '/e']) await v2.put(key, { value: '1' });
  expect(await v2.get('/d')).toBe('get /d/ 2/2 [/d/a=1 3/3, /d/b/ 4/4, /d/c=1 2/2] @6');
  expect(await v2.get('/d', true)).toBe(
    'get /d/ 2/2 [/d/a=1 3/3, /d/b/ 4/4 [/d/b/y=1 5/5, /d/b/z=1 4/4], /d/c=1 2/2] @6',
  );
  expect(await v2.get('/')).toBe('get / [/d/ 2/2, /e=1 6/6] @6');
});

test("the work of a listing doesn't grow with the square of the depth", async () => {
  const v2 = new V2Store();
  await v2.put('/a'.repeat(400), { value: '1' });
  const lookups = vi.spyOn(Map.prototype, 'get');
  const listed = await v2.get('/', true);
  const count = lookups.mock.calls.length;
  lookups.mockRestore();
  expect(listed.split('/a').length).toBeGreaterThan(400);
  expect(count).toBeLessThan(400 * 20);
});

test('a missing path names the first part that is missing', async () => {
  const v2 = new V2Store();
  await v2.put('/a/f', { value: '1' });
  expect(await v2.get('/nope/x/y')).toBe('100 /nope @2');
  expect(await v2.get('/a/x')).toBe('100 /a/x @2');
  expect(await v2.get('/a/f/x')).toBe('104 /a/f @2');
});

test('hidden nodes are read directly, but not listed', async () => {
  const v2 = new V2Store();
  await v2.put('/_h', { value: '1' });
  await v2.put('/a/_b/c', { value: '2' });
  expect(await v2.get('/')).toBe('get / [/a/ 3/3] @3');
  expect(await v2.get('/a', true)).toBe('get /a/ 3/3 [] @3');
  expect(await v2.get('/a/_b', true)).toBe('get /a/_b/ 3/3 [/a/_b/c=2 3/3] @3');
});

test("keys that aren't clean paths don't exist", async () => {
  const v2 = new V2Store();
  for (const key of ['x', '//r', '/a/', '/a//b', '/a/./b', '/a/..', '/c/d//e', '/t/\xff', '/t/ok/\xff/x']) {
    putKey(v2.store, key, '1');
  }
  putKey(v2.store, '/a/.b/c', '1');
  expect(await v2.get('/', true)).toBe(
    'get / [/a/ 11/11 [/a/.b/ 11/11 [/a/.b/c=1 11/11]], /t/ 10/10 [/t/ok/ 10/10 []]] @11',
  );
  expect(await v2.get('/c')).toBe('100 /c @11');
  expect(await v2.get('/a//b')).toBe('100 /a//b @11');
});

test('names that begin with another name are sorted after it', async () => {
  const v2 = new V2Store();
  for (const key of ['/a/x', '/a-b', '/a.c/y', '/a!']) putKey(v2.store, key, '1');
  expect(await v2.get('/')).toBe('get / [/a/ 2/2, /a!=1 5/5, /a-b=1 3/3, /a.c/ 4/4] @5');
});

test('listing a directory skips what is below its children', async () => {
  const v2 = new V2Store({ sliceRows: 100 });
  entry(v2.store, (txn) => {
    for (const directory of ['a', 'b', 'c']) {
      for (let at = 0; at < 10_000; at++) txn.put(`/d/${directory}/${at}`, Buffer.from('1'), 0n);
    }
  });
  expect(await v2.get('/d')).toBe('get /d/ 2/2 [/d/a/ 2/2, /d/b/ 2/2, /d/c/ 2/2] @2');
  let slices = 0;
  await v2.store.withReadView(function* (view) {
    for (const _ of readNode(view, '/d', false)) {
      slices++;
      yield;
    }
  });
  expect(slices).toBeLessThan(3);
});

test('a long listing shows one revision', async () => {
  const v2 = new V2Store({ sliceRows: 2 });
  for (let at = 10; at < 40; at++) await v2.put(`/d/${at}`, { value: '1' });
  const before = await v2.get('/d');
  const listed = v2.get('/d');
  await v2.delete('/d/35');
  await v2.put('/d/41', { value: '1' });
  await v2.put('/d/new/x', { value: '1' });
  expect(await listed).toBe(before);
});
