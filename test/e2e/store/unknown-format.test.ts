import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, directoryWith, runConfetctl, scratch } from '../../support/daemon.ts';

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

/** A data directory whose format this version doesn't know. */
function unknownHost(): { cwd: string; dataDir: string; member: string } {
  const cwd = directoryWith({
    'data/member/snap/FORMAT': '1\n',
    'data/member/snap/db/other.db': 'keys',
    'data/member/wal/other.log': 'entries',
  });
  return { cwd, dataDir: join(cwd, 'data'), member: join(cwd, 'data/member') };
}

async function expectRefusal({ cwd, member }: ReturnType<typeof unknownHost>, args: string[]): Promise<void> {
  const before = await describeTree(member);
  const { process: child } = await Daemon.spawn({ cwd, args: ['--no-render', ...args] });
  expect(await child.exited, child.output).toMatchObject({ code: 78 });
  expect(child.stderr).toMatch(/older confetd|FORMAT is damaged or missing/);
  expect(await describeTree(member)).toEqual(before);
}

test.each([
  ['a member', []],
  ['a member that founds a new cluster', ['--force-new-cluster']],
  ['a proxy', ['--proxy', 'on', '--initial-cluster', 'other=http://127.0.0.1:1']],
])('%s refuses a data directory of an unknown format, and leaves it unchanged', (_name, args) =>
  expectRefusal(unknownHost(), args),
);

test('a data directory without the file FORMAT is refused too', async () => {
  const host = unknownHost();
  await rm(join(host.member, 'snap/FORMAT'));
  await expectRefusal(host, []);
});

test('a host with another backend leaves a data directory of an unknown format unchanged', async () => {
  const { cwd, member } = unknownHost();
  const before = await describeTree(member);
  const daemon = await Daemon.spawn({ cwd, args: ['--backend', 'env', '--confdir', scratch()] });
  await daemon.process.printed('holds a member with data');
  await daemon.stop();
  expect(await describeTree(member)).toEqual(before);
});

test('a restore does not replace a data directory of an unknown format', async () => {
  const { cwd, dataDir, member } = unknownHost();
  const before = await describeTree(member);
  const snapshot = join(cwd, 'snapshot.db');
  const daemon = await Daemon.start({ args: ['--no-render'] });
  await daemon.confetctl('snapshot', 'save', snapshot);
  await daemon.stop();
  const { stderr } = await runConfetctl(['snapshot', 'restore', snapshot, '--data-dir', dataDir]);
  expect(stderr).toContain('member exists: move it away');
  expect(await describeTree(member)).toEqual(before);
});
