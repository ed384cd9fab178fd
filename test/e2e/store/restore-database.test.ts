import { execFileSync } from 'node:child_process';
import { chown, cp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, eventually, scratch, spawnConfetctl } from '../../support/daemon.ts';

const VALUE = 'a value that is easy to find';

async function restore(source: string, target: string, flags = ['--skip-hash-check']) {
  const child = spawnConfetctl(['snapshot', 'restore', source, '--data-dir', target, ...flags]);
  const { code } = await child.exited;
  return { code, stderr: child.stderr };
}

const refused = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });
const RESTORED = { code: 0, stderr: expect.stringContaining('the last writes may be missing') };

/** The names, modification times and checksums of the files below a directory. */
const fingerprint = (cwd: string) =>
  execFileSync('sh', ['-c', 'find . -type f -printf "%p %T@\\n" -exec cksum {} + | sort'], {
    cwd,
  }).toString();

async function start(): Promise<Daemon> {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await daemon.kill();
  });
  return daemon;
}

test('the current database is refused while in use, and restored with its -wal after a kill', async () => {
  const daemon = await start();
  const { dataDir } = daemon;
  expect(await daemon.confetctl('defrag')).toMatchObject({ code: 0 });
  const current = (await readFile(`${dataDir}/member/snap/CURRENT`, 'utf8')).trim();
  const database = `${dataDir}/member/snap/${current}/state.db`;
  await daemon.confetctl('put', 'a', VALUE);
  await eventually(async () => expect((await readFile(`${database}-wal`)).includes(VALUE)).toBe(true));
  for (const source of [dataDir, database])
    expect(await restore(source, scratch())).toEqual(refused('in use'));
  await daemon.kill();

  const before = fingerprint(`${dataDir}/member`);
  expect(await restore(dataDir, dataDir, [])).toEqual(refused('--skip-hash-check'));
  expect(await restore(dataDir, dataDir)).toEqual(refused('--move-old-data'));
  expect(await restore(dataDir, dataDir, ['--skip-hash-check', '--move-old-data'])).toEqual(RESTORED);
  const old = (await readdir(dataDir)).filter((name) => /^(member|restore)\./.test(name));
  expect(old.map((name) => fingerprint(`${dataDir}/${name}`))).toEqual([before]);
  await daemon.restart();
  expect(await daemon.confetctl('get', 'a')).toMatchObject({ stdout: `a\n${VALUE}\n` });
});

test('a lost log leads to the database, which is restored unless it is damaged or has another format', async () => {
  const daemon = await start();
  const { dataDir } = daemon;
  await daemon.confetctl('put', 'a', VALUE);
  await daemon.stop();
  await rm(`${dataDir}/member/wal`, { recursive: true });
  await expect(daemon.restart()).rejects.toThrow(/healthy.*a snapshot.*last resort.*--skip-hash-check/);

  const directory = scratch();
  const kept = `${directory}/member.tmp/kept.db`;
  await cp(`${dataDir}/member/snap/db/state.db`, kept);
  expect(await restore(kept, directory)).toEqual(refused('holds its source'));
  expect(await restore(kept, scratch())).toEqual(RESTORED);

  await writeFile(kept, (await readFile(kept, 'latin1')).replaceAll(VALUE, VALUE.toUpperCase()), 'latin1');
  const target = scratch();
  expect(await restore(kept, target)).toEqual(refused(`${kept}: it is damaged`));
  await writeFile(`${dataDir}/member/snap/FORMAT`, '999\n');
  expect(await restore(dataDir, target)).toEqual(refused('format 999'));
  expect(await readdir(target)).toEqual([]);
});

test.skipIf(process.getuid?.() !== 0)(
  "root restores into another account's directory as that account",
  async () => {
    const OTHER = 54_321;
    const daemon = await start();
    const snapshot = `${scratch()}/saved.db`;
    await daemon.confetctl('snapshot', 'save', snapshot);
    await daemon.confetctl('put', 'a', VALUE);
    await daemon.stop();
    const home = scratch();
    await chown(home, OTHER, OTHER);

    // Only root can read either source.
    expect(await restore(snapshot, home, [])).toMatchObject({ code: 0 });
    expect(await restore(daemon.dataDir, `${home}/new`)).toEqual(RESTORED);
    expect(execFileSync('find', [home, '!', '-uid', String(OTHER)]).toString()).toBe('');

    const ofRoot = scratch();
    await symlink(`${daemon.dataDir}/member/snap/db/state.db`, `${home}/state.db`);
    await symlink(snapshot, `${home}/saved.db`);
    await symlink(ofRoot, `${home}/target`);
    for (const [source, target] of [
      [`${home}/state.db`, `${home}/other`],
      [`${home}/saved.db`, ofRoot],
      [snapshot, `${home}/target`],
      [snapshot, `${home}/target/below`],
    ] as const)
      expect(await restore(source, target)).toEqual(refused("isn't followed"));
    expect(await readdir(ofRoot)).toEqual([]);
  },
);
