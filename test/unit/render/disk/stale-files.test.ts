import { expect, test, vi } from 'vitest';
import { StaleFiles } from '../../../../src/render/disk/stale-files.ts';
import { MemoryFiles } from '../scenarios/support/memory-files.ts';
import { Rig, resource } from '../scenarios/support/rig.ts';

const A = { directory: '/out', beginning: '.a.' };

test('removes only the staged files of the destination whose process has ended, or had this ID', async () => {
  const files = new MemoryFiles(['/out']);
  files.running.add(1).add(3);
  const stale = ['/out/.a.00000001cafe0000', '/out/.a.00000002cafe0000'];
  const others = ['/out/.a.00000003cafe0000', '/out/.a.b.00000002cafe0000', '/out/.a.swp', '/out/a'];
  const copies = ['/out/.a.00000002cafe000~'];
  for (const path of [...stale, ...copies, ...others]) files.put(path, '');
  const found = new StaleFiles(files);
  expect(await found.remove(A)).toEqual(stale);
  const take = vi.fn(async (_path: string) => {});
  await found.takeCopies(A, take);
  await found.takeCopies(A, take);
  expect(take.mock.calls).toEqual([copies]);
  expect(files.paths('/out')).toEqual([...copies, ...others]);
});

test('lists a directory again after that has failed', async () => {
  const files = new MemoryFiles(['/out']);
  files.put('/out/.a.00000002cafe0000', '');
  vi.spyOn(files, 'list').mockRejectedValueOnce(new Error('EIO'));
  const stale = new StaleFiles(files);
  await expect(stale.remove(A)).rejects.toThrow('EIO');
  expect(await stale.remove(A)).toHaveLength(1);
});

test('a start lists a directory once for all of its files', async () => {
  const rig = new Rig().template('t', 'text');
  const names = Array.from({ length: 40 }, (_, at) => `f${at}`);
  for (const name of names) rig.files.put(`/out/.${name}.00000002cafe0000`, '');
  const list = vi.spyOn(rig.files, 'list');
  await rig.start(...names.map((name) => resource(name, { srcPath: '/c/templates/t.hbs' })));
  expect(list.mock.calls.filter(([directory]) => directory === '/out')).toHaveLength(1);
  expect(rig.files.paths('/out')).toHaveLength(names.length);
});
