import { expect, test } from 'vitest';
import { currentPair } from '../../../support/current-pair.ts';
import { put as putKey, remove, show } from '../mvcc/harness.ts';
import { V2Store } from './harness.ts';

function showKey({ store }: V2Store, key: string): string {
  const kv = currentPair(store, key);
  return kv === undefined ? 'none' : show(kv);
}

test('a file is created, replaced and deleted', async () => {
  const v2 = new V2Store();
  expect(await v2.put('/message', { value: 'Hello world' })).toBe('set /message=Hello world 2/2 @2');
  expect(await v2.put('/message', { value: 'Hello etcd' })).toBe(
    'set /message=Hello etcd 3/3 was /message=Hello world 2/2 @3',
  );
  expect(await v2.delete('/message')).toBe('delete /message 3/4 was /message=Hello etcd 3/3 @4');
  expect(await v2.delete('/message')).toBe('100 /message @4');
});

test('a replaced file is one PUT of a new key to v3, an updated file keeps its create revision', async () => {
  const v2 = new V2Store();
  await v2.put('/a', { value: '1' });
  await v2.put('/a', { value: '2' });
  expect(showKey(v2, '/a')).toBe('/a=2 3/3/1');
  expect(await v2.put('/a', { value: '3', prevExist: true })).toBe('update /a=3 3/4 was /a=2 3/3 @4');
  expect(await v2.put('/a', { value: '4', prevIndex: 4 })).toBe('compareAndSwap /a=4 3/5 was /a=3 3/4 @5');
  expect(showKey(v2, '/a')).toBe('/a=4 3/5/3');
});

test('a failed condition reports the actual value or index', async () => {
  const v2 = new V2Store();
  await v2.put('/foo', { value: 'one' });
  expect(await v2.put('/foo', { value: 'x', prevExist: false })).toBe('105 /foo @2');
  expect(await v2.put('/foo', { value: 'x', prevValue: 'zz' })).toBe('101 [zz != one] @2');
  expect(await v2.put('/foo', { value: 'x', prevIndex: 1 })).toBe('101 [1 != 2] @2');
  expect(await v2.put('/foo', { value: 'x', prevValue: 'zz', prevIndex: 1 })).toBe(
    '101 [zz != one] [1 != 2] @2',
  );
  expect(await v2.put('/none', { value: 'x', prevExist: true })).toBe('100 /none @2');
  expect(await v2.put('/none', { value: 'x', prevValue: 'y' })).toBe('100 /none @2');
  expect(await v2.delete('/foo', { prevValue: 'two' })).toBe('101 [two != one] @2');
  expect(await v2.delete('/foo', { prevValue: 'one' })).toBe('compareAndDelete /foo 2/3 was /foo=one 2/2 @3');
  expect(v2.store.revision).toBe(3);
});

test('in-order keys are named after their revision', async () => {
  const v2 = new V2Store();
  expect(await v2.post('/queue', { value: 'a' })).toBe('create /queue/00000000000000000002=a 2/2 @2');
  expect(await v2.post('/queue', { value: 'b' })).toBe('create /queue/00000000000000000003=b 3/3 @3');
  expect(await v2.post('/', { value: 'c' })).toBe('create /00000000000000000004=c 4/4 @4');
  await v2.put('/plain');
  expect(await v2.post('/plain', { value: 'x' })).toBe('104 /plain @5');
});

test('directories are nodes of their own', async () => {
  const v2 = new V2Store();
  expect(await v2.put('/dir', { dir: true })).toBe('set /dir/ 2/2 @2');
  expect(await v2.put('/dir', { dir: true })).toBe('102 /dir @2');
  expect(await v2.put('/dir', { dir: true, prevExist: true })).toBe('update /dir/ 2/3 was /dir/ 2/2 @3');
  expect(await v2.get('/dir')).toBe('get /dir/ 2/2 [] @3');
  await v2.put('/dir/a/b', { value: '1' });
  expect(await v2.put('/dir/a', { value: 'x' })).toBe('102 /dir/a @4');
  expect(await v2.put('/dir/a/b/c', { value: 'x' })).toBe('104 /dir/a/b @4');
  expect(await v2.delete('/dir/a')).toBe('102 /dir/a @4');
  expect(await v2.delete('/dir/a', { dir: true })).toBe('108 /dir/a @4');
  await v2.delete('/dir/a/b');
  expect(await v2.delete('/dir/a', { dir: true })).toBe('delete /dir/a/ 4/6 was /dir/a/ 4/4 @6');
  expect(await v2.delete('/dir/a', { recursive: true })).toBe('100 /dir/a @6');
});

test('a file becomes a directory', async () => {
  const v2 = new V2Store();
  await v2.put('/f', { value: '1' });
  expect(await v2.put('/f', { dir: true })).toBe('set /f/ 3/3 was /f=1 2/2 @3');
  expect(currentPair(v2.store, '/f')).toBeUndefined();
});

test('the root is read only', async () => {
  const v2 = new V2Store();
  const root = '107 / @1';
  expect(await v2.put('/', { value: 'x' })).toBe(root);
  expect(await v2.put('/', { dir: true })).toBe(root);
  expect(await v2.put('/', { prevExist: true })).toBe(root);
  expect(await v2.put('/', { prevIndex: 1 })).toBe(root);
  expect(await v2.put('/', { prevExist: false })).toBe(root);
  expect(await v2.delete('/', { recursive: true })).toBe(root);
});

test('what v3 writes below a path makes it a directory', async () => {
  const v2 = new V2Store();
  putKey(v2.store, '/app', 'file');
  expect(await v2.get('/app')).toBe('get /app=file 2/2 @2');
  putKey(v2.store, '/app/db/host', 'h');
  expect(await v2.get('/app')).toBe('get /app/ 3/3 [/app/db/ 3/3] @3');
  expect(await v2.put('/app/db/port', { value: '1' })).toBe('set /app/db/port=1 4/4 @4');
  remove(v2.store, '/app/db/', '/app/db0');
  expect(await v2.get('/app/db')).toBe('get /app/db/ 3/3 [] @5');
  expect(await v2.delete('/app', { recursive: true })).toBe('delete /app/ 3/6 was /app/ 3/3 @6');
  expect(currentPair(v2.store, '/app')).toBeUndefined();
});

test("removing an empty directory leaves keys that the v2 API can't show", async () => {
  const v2 = new V2Store();
  await v2.put('/d', { dir: true });
  putKey(v2.store, '/d//x');
  expect(await v2.delete('/d', { dir: true })).toBe('delete /d/ 2/4 was /d/ 2/2 @4');
  expect(currentPair(v2.store, '/d//x')).toBeDefined();
});

test('a rejected change creates neither a revision nor parents', async () => {
  const v2 = new V2Store();
  const path = `/new/${'x'.repeat(1_900)}`;
  await expect(v2.put(path, { value: '1' })).rejects.toThrow('key is too long');
  await v2.put('/a', { value: '1' });
  expect(await v2.put('/a/b/c', { value: '1' })).toBe('104 /a @2');
  expect(await v2.get('/', true)).toBe('get / [/a=1 2/2] @2');
});

test('refresh keeps the value and creates a revision', async () => {
  const v2 = new V2Store();
  await v2.put('/a', { value: '1', ttl: 100 });
  expect(await v2.put('/a', { ttl: 200, refresh: true, prevExist: true })).toBe(
    'update /a=1 2/3 +200s was /a=1 2/2 +100s @3',
  );
  expect(await v2.put('/a', { ttl: 50, refresh: true })).toBe('set /a=1 4/4 +50s was /a=1 2/3 +200s @4');
  expect(await v2.put('/b', { ttl: 50, refresh: true })).toBe('100 /b @4');
});

test('a recursive delete in slices is one atomic revision', async () => {
  const v2 = new V2Store({ sliceRows: 3 });
  for (let at = 0; at < 20; at++) await v2.put(`/d/${at}/x`, { value: '1', ttl: 9 });
  const deleted = v2.delete('/d', { recursive: true });
  expect(await v2.get('/d/0/x')).toBe('get /d/0/x=1 2/2 +9s @21');
  expect(await deleted).toBe('delete /d/ 2/22 was /d/ 2/2 @22');
  expect(await v2.get('/', true)).toBe('get / [] @22');
  expect(v2.store.table('leases').range({ start: '', end: undefined, limit: 9 })).toEqual([]);
  expect(v2.store.table('directories').range({ start: '', end: undefined, limit: 9 })).toEqual([]);
});
