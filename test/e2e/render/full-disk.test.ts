import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { smallDisk } from '../../support/small-disk.ts';

const disk = smallDisk(2);

describe.skipIf(disk === undefined)('a disk that fills up during a verification that fails', () => {
  const mounted = disk ?? '';
  afterAll(() => void execFileSync('umount', ['-l', mounted]));

  test.each([
    ['without a state directory', ['--state-dir', 'none'], ''],
    ['with the state directory on it', ['--state-dir', join(mounted, 'state')], ''],
    ['with the state directory elsewhere', ['--state-dir', 'state'], ''],
    ['with in_place', ['--state-dir', 'none'], 'in_place = true'],
  ])('gets its previous file back %s', async (_name, args, setting) => {
    for (const name of readdirSync(mounted)) rmSync(join(mounted, name), { recursive: true });
    const directory = scratch();
    const dest = join(mounted, 'out/a.conf');
    const previous = 'previous\n'.repeat(20_000);
    mkdirSync(join(mounted, 'out'));
    writeFileSync(dest, previous);
    writeFiles(directory, {
      'templates/a.tmpl': 'broken',
      'conf.d/a.toml': `[template]
src = "a.tmpl"
dest = "${dest}"
verify_cmd = "cat /dev/zero >>${mounted}/filler; stat -f -c %a ${mounted} >${directory}/free; exit 1"
${setting}
`,
    });
    const { code, stderr } = await runConfetd(
      ['--onetime', '--backend', 'env', '--confdir', directory, ...args],
      { cwd: directory },
    );
    expect([code, readFileSync(join(directory, 'free'), 'utf8')], stderr).toEqual([1, '0\n']);
    expect(readFileSync(dest, 'utf8') === previous, stderr).toBe(true);
    expect(readdirSync(join(mounted, 'out'))).toEqual(['a.conf']);
  });
});

test.skipIf(disk === undefined)(
  'a one-shot goes on if the disk of its default directory is full',
  async () => {
    const home = smallDisk(1) ?? '';
    onTestFinished(() => void execFileSync('umount', ['-l', home]));
    const cwd = scratch();
    writeFiles(cwd, {
      'templates/a.tmpl': '{{getv "/a"}}',
      'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a"\nreload_cmd = "test -e ok && cp a loaded"\n',
    });
    const render = async (A: string) =>
      (
        await runConfetd(['env', '--onetime', '--confdir', cwd], {
          cwd,
          env: { A, CONFETD_STATE_HOME: home },
        })
      ).code;
    const loaded = () => readFileSync(join(cwd, 'loaded'), 'utf8');
    expect(await render('1')).toBe(1);
    expect(() => writeFileSync(join(home, 'filler'), Buffer.alloc(2 ** 20))).toThrow('ENOSPC');
    writeFiles(cwd, { ok: '' });
    expect([await render('1'), loaded()]).toEqual([0, '1']);
    expect([await render('2'), loaded()]).toEqual([0, '2']);
  },
);

test.skipIf(disk === undefined)(
  "a full disk doesn't make a one-shot forget the file of a deleted item",
  async () => {
    const home = smallDisk(1) ?? '';
    onTestFinished(() => void execFileSync('umount', ['-l', home]));
    const cwd = scratch();
    writeFiles(cwd, {
      'templates/user.tmpl': 'user',
      'conf.d/user.toml':
        '[template]\nsrc = "user.tmpl"\nfor_each = "/users/*"\ndest = "users/{{name}}"\ncreate_dest_dirs = true\n',
    });
    const render = (...users: string[]) => {
      writeFiles(cwd, { 'keys.yaml': users.map((name) => `/users/${name}: "1"\n`).join('') });
      const args = ['file', '--file', 'keys.yaml', '--onetime', '--confdir', cwd];
      return runConfetd(args, { cwd, env: { CONFETD_STATE_HOME: home } });
    };
    expect(await render('ann', 'bob')).toMatchObject({ code: 0 });
    expect(() => writeFileSync(join(home, 'filler'), Buffer.alloc(2 ** 20))).toThrow('ENOSPC');
    expect(await render('ann', 'bob')).toMatchObject({ code: 0 });
    expect(await render('ann')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('the disk is full'),
    });
    rmSync(join(home, 'filler'));
    expect(await render('ann')).toMatchObject({ code: 0 });
    expect(readdirSync(join(cwd, 'users'))).toEqual(['ann']);
  },
);
