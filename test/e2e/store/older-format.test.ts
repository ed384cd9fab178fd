import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { Daemon, runConfetctl, scratch } from '../../support/daemon.js';

/** The size and the time of the last change of everything in a directory. */
async function describeTree(directory: string): Promise<string[]> {
  const names = (await readdir(directory, { recursive: true })).sort();
  return await Promise.all(
    names.map(async (name) => {
      const { size, ctimeMs } = await stat(join(directory, name));
      return `${name} ${size} ${ctimeMs}`;
    }),
  );
}

/** Unpacks the directories that the last confetd with LMDB left. `data/member/snap/db` contains `data.mdb`. */
function olderHost(): { cwd: string; dataDir: string; member: string } {
  const cwd = scratch();
  const input = brotliDecompressSync(readFileSync('test/support/fixtures/format-3.tar.br'));
  execFileSync('tar', ['-x'], { cwd, input });
  return { cwd, dataDir: join(cwd, 'data'), member: join(cwd, 'data/member') };
}

async function expectRefusal({ cwd, member }: ReturnType<typeof olderHost>, args: string[]): Promise<void> {
  const before = await describeTree(member);
  const { process: child } = await Daemon.spawn({ cwd, args: ['--no-render', ...args] });
  expect(await child.exited, child.output).toMatchObject({ code: 78 });
  expect(child.stderr).toMatch(/older confetd.*snapshot save.*snapshot restore/);
  expect(await describeTree(member)).toEqual(before);
}

test.each([
  ['a member', []],
  ['a member that founds a new cluster', ['--force-new-cluster']],
  ['a proxy', ['--proxy', 'on', '--initial-cluster', 'other=http://127.0.0.1:1']],
])('%s refuses a data directory of LMDB, and leaves it unchanged', (_name, args) =>
  expectRefusal(olderHost(), args),
);

test('a data directory from before the file FORMAT is refused too', async () => {
  const host = olderHost();
  await rm(join(host.member, 'snap/FORMAT'));
  await expectRefusal(host, []);
});

test('a host with another backend leaves a data directory of LMDB unchanged', async () => {
  const { cwd, member } = olderHost();
  const before = await describeTree(member);
  const daemon = await Daemon.spawn({ cwd, args: ['--backend', 'env', '--confdir', scratch()] });
  await daemon.process.printed('holds a member with data');
  await daemon.stop();
  expect(await describeTree(member)).toEqual(before);
});

test('a restore does not replace a data directory of LMDB', async () => {
  const { cwd, dataDir, member } = olderHost();
  const before = await describeTree(member);
  const snapshot = join(cwd, 'snapshot.db');
  const daemon = await Daemon.start({ args: ['--no-render'] });
  await daemon.confetctl('snapshot', 'save', snapshot);
  await daemon.stop();
  const { stderr } = await runConfetctl(['snapshot', 'restore', snapshot, '--data-dir', dataDir]);
  expect(stderr).toContain('member exists: move it away');
  expect(await describeTree(member)).toEqual(before);
});
