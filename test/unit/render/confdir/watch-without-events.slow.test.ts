import { linkSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { PathVersions } from '../../../../src/lib/fs/index.ts';
import { watchPaths } from '../../../../src/render/confdir/watch.ts';
import { QuickClock } from '../../../support/clocks.ts';
import { directoryWith, removeScratch } from '../../../support/daemon.ts';
import { failWatches } from '../../../support/failing-watches.ts';

afterEach(removeScratch);

const WAIT = { timeout: 10_000, interval: 5 };

/** `tree` has a file with a second name, and links to a file and a directory of the current release. */
async function watching(path = 'tree') {
  const root = directoryWith({ 'tree/deep/a': '1', 'r1/b': '1', 'r1/d/c': '1', 'r2/b': '2', 'r2/d/c': '2' });
  const at = (name: string): string => join(root, name);
  mkdirSync(at('tree/empty'));
  linkSync(at('tree/deep/a'), at('other-name'));
  symlinkSync('r1', at('current'));
  symlinkSync('../current/b', at('tree/b'));
  symlinkSync('../current/d', at('tree/d'));
  symlinkSync('..', at('tree/deep/cycle'));
  const onChange = vi.fn<() => void>();
  const watcher = await watchPaths([at(path)], { clock: new QuickClock(20), onChange });
  onTestFinished(() => watcher.close());
  return {
    at,
    onChange,
    expectReported: async (change: () => void): Promise<void> => {
      onChange.mockClear();
      change();
      await vi.waitFor(() => expect(onChange).toHaveBeenCalled(), WAIT);
    },
  };
}

test.each(['tree', 'tree/deep/a'])('a write through a hard link is reported for %s', async (path) => {
  const { at, expectReported } = await watching(path);
  for (const text of ['2', '3']) await expectReported(() => writeFileSync(at('other-name'), text));
});

test.each(['tree', 'tree/b', 'tree/d'])('a switched link on the way is reported for %s', async (path) => {
  const { at, expectReported } = await watching(path);
  symlinkSync('r2', at('next'));
  await expectReported(() => renameSync(at('next'), at('current')));
  await expectReported(() => writeFileSync(at(path === 'tree/b' ? 'r2/b' : 'r2/d/c'), '3'));
});

test('without a free watch, each kind of change is reported, and watching is tried again', async () => {
  const watch = failWatches();
  const { at, expectReported } = await watching();
  await expectReported(() => writeFileSync(at('tree/deep/a'), '2'));
  await expectReported(() => writeFileSync(at('tree/empty/new'), '1'));
  await expectReported(() => writeFileSync(at('tree/empty/new'), '2'));
  await expectReported(() => rmSync(at('tree'), { recursive: true }));
  await expectReported(() => mkdirSync(at('tree')));
  watch.mockReset();
  await expectReported(() => writeFileSync(at('tree/a'), '1'));
  expect(watch).toHaveReturned();
});

test('a change is reported once, and nothing while nothing changes', async () => {
  const { at, onChange, expectReported } = await watching();
  await expectReported(() => writeFileSync(at('other-name'), '2'));
  const compare = vi.spyOn(PathVersions.prototype, 'hasChanged');
  onTestFinished(() => compare.mockRestore());
  await vi.waitFor(() => expect(compare.mock.calls.length).toBeGreaterThan(3), WAIT);
  expect(onChange).toHaveBeenCalledOnce();
});

test('many files are compared less often, and a few at a time', async () => {
  const clock = { yield: vi.fn(() => Promise.resolve()) };
  const versions = new PathVersions(clock);
  const root = directoryWith({});
  for (let index = 0; index < 2_000; index++) await versions.add(join(root, `${index}`));
  const whileAdding = clock.yield.mock.calls.length;
  expect([await versions.hasChanged(), versions.intervalMs]).toEqual([false, 4_000]);
  expect(Math.min(whileAdding, clock.yield.mock.calls.length - whileAdding)).toBeGreaterThan(20);
});
