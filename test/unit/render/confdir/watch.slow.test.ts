import { mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { QUIET_PERIOD_MS } from '../../../../src/lib/fs/debouncer.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { type PathWatcher, watchConfdir } from '../../../../src/render/confdir/watch.ts';
import { QuickClock } from '../../../support/clocks.ts';

let root: string;
let watching: PathWatcher | undefined;
let calls: number;
let wake: () => void;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'watch-'));
  await mkdir(join(root, 'conf.d/deep'), { recursive: true });
  await mkdir(join(root, 'templates'));
  await writeFile(join(root, 'conf.d/a.toml'), '1');
  calls = 0;
  wake = () => {};
});
afterEach(async () => {
  await watching?.close();
  await rm(root, { recursive: true });
});

/**
 * Runs the debounce twice as fast, and never a periodic comparison, so that only events are reported. A quicker debounce would
 * end within the 50 ms in which chokidar drops further changes of a file.
 */
const quickClock = new QuickClock(2, QUIET_PERIOD_MS);

async function start(clock: NodeClock = new NodeClock(), confdir = root): Promise<void> {
  watching = await watchConfdir(confdir, {
    clock,
    onChange: () => {
      calls++;
      wake();
    },
  });
}

/** Resolves when the callback has been called after `change`. */
async function expectReported(change: () => Promise<unknown>): Promise<void> {
  const before = calls;
  await change();
  while (calls === before) {
    await new Promise<void>((resolve) => {
      wake = resolve;
    });
  }
}

/** Replacing a directory causes at most three callbacks: for the old watch's event, and before and after the new watch. */
const LATE_CALLBACKS = 3;

/** Resolves if writes to `path` are reported more often than the late callbacks of an earlier change could explain. */
async function expectWatched(path: string): Promise<void> {
  for (let write = 0; write <= LATE_CALLBACKS; write++)
    await expectReported(() => writeFile(path, `${write}`));
}

const at = (path: string) => join(root, path);

describe('watching conf.d and templates', () => {
  test('reports changed, new and removed files at any depth, once for each burst', async () => {
    await start();
    await expectReported(() => writeFile(at('conf.d/a.toml'), '2'));
    expect(calls).toBe(1);
    await expectReported(() => writeFile(at('conf.d/deep/b.toml'), '1'));
    await expectReported(() => rm(at('conf.d/a.toml')));
    await expectReported(() => writeFile(at('templates/t.hbs'), '1'));
    const before = calls;
    await expectReported(async () => {
      for (let write = 0; write < 20; write++) await writeFile(at('templates/t.hbs'), `${write}`);
      for (let write = 0; write < 20; write++) await writeFile(at(`conf.d/n${write}.toml`), 'x');
    });
    expect(calls).toBe(before + 1);
  });

  test("reports an editor's save: a new file renamed over the old one", async () => {
    await start();
    for (let save = 0; save < 3; save++) {
      await expectReported(async () => {
        await writeFile(at('conf.d/.a.toml.swp'), `${save}`);
        await rename(at('conf.d/.a.toml.swp'), at('conf.d/a.toml'));
      });
    }
  });

  test('continues after a directory is removed and recreated', async () => {
    await start(quickClock);
    await expectReported(() => rm(at('conf.d'), { recursive: true }));
    await expectReported(async () => {
      await mkdir(at('conf.d'));
      await writeFile(at('conf.d/a.toml'), '3');
    });
    await expectWatched(at('conf.d/a.toml'));
  });

  test('waits for a directory that is not there yet', async () => {
    await rm(at('templates'), { recursive: true });
    await rm(at('conf.d'), { recursive: true });
    await start(quickClock);
    await expectReported(() => mkdir(at('templates')));
    await expectWatched(at('templates/t.hbs'));
  });

  test('sees a directory swapped for another one', async () => {
    await start(quickClock);
    await mkdir(at('next'));
    await writeFile(at('next/a.toml'), 'next');
    await expectReported(async () => {
      await rename(at('conf.d'), at('old'));
      await rename(at('next'), at('conf.d'));
    });
    await expectWatched(at('conf.d/a.toml'));
  });

  test('sees a link further up switched to another release, and parents that are created later', async () => {
    await symlink('releases/1', at('current'));
    await start(quickClock, at('current/confd'));
    await expectReported(() => mkdir(at('releases/1/confd/conf.d'), { recursive: true }));
    await mkdir(at('releases/2/confd/conf.d'), { recursive: true });
    await symlink(at('releases/2'), at('next'));
    await expectReported(() => rename(at('next'), at('current')));
    await expectWatched(at('releases/2/confd/conf.d/a.toml'));
  });

  test('follows links: to a file, and through a directory that is switched over, as Kubernetes does', async () => {
    await mkdir(at('elsewhere'));
    await writeFile(at('elsewhere/x.toml'), '1');
    await symlink(at('elsewhere/x.toml'), at('conf.d/x.toml'));
    await mkdir(at('conf.d/..1'));
    await writeFile(at('conf.d/..1/y.toml'), '1');
    await symlink('..1', at('conf.d/..data'));
    await symlink('..data/y.toml', at('conf.d/y.toml'));
    await start();
    await expectReported(() => writeFile(at('elsewhere/x.toml'), '2'));
    await expectReported(async () => {
      await mkdir(at('conf.d/..2'));
      await writeFile(at('conf.d/..2/y.toml'), '2');
      await symlink('..2', at('conf.d/..data_tmp'));
      await rename(at('conf.d/..data_tmp'), at('conf.d/..data'));
      await rm(at('conf.d/..1'), { recursive: true });
    });
  });

  test('reports nothing once closed', async () => {
    await start();
    await writeFile(at('conf.d/a.toml'), '2');
    await watching?.close();
    const before = calls;
    await new Promise((resolve) => setTimeout(resolve, 400));
    expect(calls).toBe(before);
  });
});
