import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  lchownSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../src/lib/io/log.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRenderFiles } from '../../../src/render/disk/node-files.ts';
import { linuxOs } from '../../../src/services/os/linux/operating-system.ts';
import { nodeResolver } from '../../../src/templates/resolver.ts';
import { Child } from '../../support/child.ts';
import { Daemon, eventually, runConfetd, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { CONFETD, inShell } from '../../support/programs.ts';

const NOBODY = 65534;
const THIRD = 12345;
const AS_NOBODY = `setpriv --reuid=${NOBODY} --regid=${NOBODY} --clear-groups`;
const SECRET = 'ROOT-ONLY-MARKER';
const DEFAULTS = { mode: 0o644, uid: undefined, gid: undefined };
const REJECTED = { code: 'config' };

const files = new NodeRenderFiles(new NodeClock(), silentLog);
const host = linuxOs(new NodeClock());
const forever = new AbortController().signal;
const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;
const hasAcls = spawnSync('setfacl', ['--version']).status === 0;

/** Contains `app`, a directory of the user nobody, and `private/app.conf`, which only root can reach. */
let top: string;
const at = (path: string): string => join(top, path);
const text = (path: string): string => readFileSync(at(path), 'utf8');

function directory(path: string, uid = 0, mode = 0o755, gid = uid): void {
  mkdirSync(at(path));
  lchownSync(at(path), uid, gid);
  chmodSync(at(path), mode);
}

function file(path: string, content: string, uid = 0, mode = 0o644): void {
  writeFileSync(at(path), content);
  lchownSync(at(path), uid, uid);
  chmodSync(at(path), mode);
}

function link(path: string, target: string, uid = NOBODY): void {
  symlinkSync(target, at(path));
  lchownSync(at(path), uid, uid);
}

function expectPrivateUntouched(): void {
  expect(readdirSync(at('private'))).toEqual(['app.conf']);
  expect(text('private/app.conf')).toBe(SECRET);
  expect(statSync(at('private/app.conf'))).toMatchObject({ uid: 0, mode: 0o100600 });
}

function resource(dest: string, settings = ''): void {
  writeFiles(top, {
    'templates/app.tmpl': 'port={{getv "/port" "1"}}\n',
    'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${at(dest)}"\nkeys = ["/port"]\n${settings}\n`,
  });
}

function onetime(dest: string, settings = '', ...args: readonly string[]) {
  resource(dest, settings);
  return runConfetd(['--onetime', '--backend', 'env', '--confdir', top, ...args], {
    cwd: top,
    env: { PORT: '1', TMPDIR: at('tmp') },
  });
}

describe.skipIf(process.getuid?.() !== 0)('as root', () => {
  beforeEach(() => {
    top = realpathSync(scratch());
    chmodSync(top, 0o755);
    directory('app', NOBODY);
    directory('tmp', 0, 0o1777);
    directory('private', 0, 0o700);
    file('private/app.conf', SECRET, 0, 0o600);
  });

  describe('a symbolic link', () => {
    /** Each returns a path that leads into `private`. */
    const UNSAFE_LINKS: Readonly<Record<string, () => string>> = {
      'of another account': () => {
        link('app/x', at('private'));
        return 'app/x';
      },
      'that another account has left in a directory of root': () => {
        link('x', 'private');
        return 'x';
      },
      'that climbs out of a directory of its owner': () => {
        directory('app/own', NOBODY);
        link('app/x', 'own/../../private');
        return 'app/x';
      },
      'that leads to a link of root': () => {
        link('trusted', 'private', 0);
        link('app/x', '../trusted');
        return 'app/x';
      },
      'that a link of root leads to': () => {
        link('app/x', '../private');
        link('trusted', 'app/x', 0);
        return 'trusted';
      },
      "of root in another account's directory": () => {
        link('app/x', '../private', 0);
        return 'app/x';
      },
      'of root in a directory that another account can rename': () => {
        directory('app/roots');
        link('app/roots/x', at('private'), 0);
        return 'app/roots/x';
      },
      'of root in a directory that a group can write to': () => {
        directory('shared', 0, 0o775, NOBODY);
        link('shared/x', '../private', 0);
        return 'shared/x';
      },
      'of root in a directory that everybody can write to': () => {
        directory('shared', 0, 0o777);
        link('shared/x', '../private', 0);
        return 'shared/x';
      },
      'of another account in a sticky directory': () => {
        link('tmp/x', '../private');
        return 'tmp/x';
      },
      'that imitates a volume of Kubernetes': () => {
        directory('volume', 0, 0o777);
        link('volume/x', '..data/x', 0);
        link('volume/..data', '..2026');
        directory('volume/..2026', NOBODY);
        link('volume/..2026/x', at('private'));
        return 'volume/x';
      },
      ...(hasAcls && {
        'of root in a directory that an ACL lets another account write to': () => {
          directory('shared');
          execFileSync('setfacl', ['-m', `u:${NOBODY}:rwx`, at('shared')]);
          link('shared/x', '../private', 0);
          return 'shared/x';
        },
      }),
    };

    test.each(Object.entries(UNSAFE_LINKS))('%s is not followed by any operation', async (_name, make) => {
      const inside = at(make());
      const [victim, fresh] = [`${inside}/app.conf`, `${inside}/new`];
      file('own', 'own');
      const operations = [
        () => files.resolve(victim),
        () => files.read(victim),
        () => files.create(fresh, DEFAULTS, Buffer.from('x')),
        () => files.createCheckCopy(fresh, DEFAULTS, Buffer.from('x')),
        () => files.overwrite(victim, DEFAULTS, Buffer.from('x')),
        () => files.rename(at('own'), victim),
        () => files.rename(victim, at('own')),
        () => files.canRename(inside, top),
        () => files.remove(victim),
        () => files.list(inside),
        () => files.syncDirectory(inside),
        () => files.makeDirectory(fresh, 0o755),
        () => host.files.read(victim),
        () => host.sockets.request(victim, 'x', forever),
        () => host.sockets.request(`/proc/${process.pid}/root${victim}`, 'x', forever),
        () => nodeResolver.resolve({ type: 'file', path: victim }, forever),
        () => nodeResolver.resolve({ type: 'file-exists', path: victim }, forever),
      ];
      for (const operation of operations)
        await expect(operation(), String(operation)).rejects.toMatchObject(REJECTED);
      await expect(host.files.lines(victim, 0)).rejects.toThrow("isn't followed");
      expect(await host.files.tail(victim, 0)).toBe('');
      expectPrivateUntouched();
    });

    test('at dest is rejected with an error that names the link, the account and the fix', async () => {
      link('app/app.conf', at('private/app.conf'));
      const { code, stderr } = await onetime('app/app.conf', 'owner = "nobody"\nmode = "0644"');
      expect(code).toBe(1);
      expect(stderr).toContain(
        `the symbolic link ${top}/app/app.conf isn't followed, because user nobody could have put it there and doesn't own ${top}/private/app.conf: remove the link, use the real path instead, or recreate it as root and let no other account write to ${top}/app`,
      );
      expectPrivateUntouched();
    });

    test.each(['../private/new', '../private/new/app.conf', 'missing/../../private/new/app.conf'])(
      'to %s, which is missing, creates nothing there',
      async (target) => {
        link('app/app.conf', target);
        expect((await onetime('app/app.conf', 'create_dest_dirs = true')).code).toBe(1);
        expectPrivateUntouched();
      },
    );

    test('as stage_dir is rejected', async () => {
      link('app/stage', '../private');
      const { stderr } = await onetime('app.conf', `stage_dir = "${at('app/stage')}"`);
      expect(stderr).toContain(`${top}/app/stage isn't followed`);
      expect(existsSync(at('app.conf'))).toBe(false);
    });

    test('to the file of a third account is rejected', async () => {
      file('theirs', 'theirs', THIRD);
      link('app/x', '../theirs');
      await expect(files.read(at('app/x'))).rejects.toMatchObject(REJECTED);
    });

    test("doesn't redirect pruning", async () => {
      const run = (sites: Readonly<Record<string, number>>) => {
        writeFiles(top, { 'keys.json': JSON.stringify({ sites }) });
        const source = ['--backend', 'file', '--file', at('keys.json')];
        return runConfetd(['--onetime', ...source, '--confdir', top, '--state-dir', at('state')]);
      };
      directory('app/sites');
      writeFiles(top, {
        'templates/site.tmpl': SECRET,
        'conf.d/site.toml': `[template]\nsrc = "site.tmpl"\ndest = "${top}/app/sites/{{name}}.conf"\nfor_each = "/sites/*"\nkeys = ["/sites/{{name}}"]\nprune = true\n`,
      });
      await run({ app: 1, other: 1 });
      expect(text('app/sites/app.conf')).toBe(SECRET);
      rmSync(at('app/sites'), { recursive: true });
      link('app/sites', '../private');
      expect((await run({ other: 1 })).stderr).toMatch(/app\.conf: the symbolic link \S+ isn't followed/);
      expectPrivateUntouched();
    });

    test('is followed to a file or a directory of the account that could have placed it', async () => {
      directory('home', NOBODY, 0o775);
      file('home/own', 'own', NOBODY);
      file('home/rendered', 'rendered');
      link('app/file', '../home/own');
      link('app/directory', at('home'));
      link('app/dangling', '../home/new');
      link('home/short', 'own');
      expect(await files.resolve(at('app/file'))).toBe(at('home/own'));
      expect(await files.resolve(at('app/dangling'))).toBe(at('home/new'));
      expect(await files.resolve(at('home/short'))).toBe(at('home/own'));
      expect((await files.read(at('app/directory/rendered')))?.content.toString()).toBe('rendered');
    });

    test('of root is followed in sites-enabled, in /tmp and at /var/run', async () => {
      directory('sites-available');
      directory('sites-enabled');
      link('sites-enabled/app', '../sites-available/app', 0);
      link('tmp/sites', '../sites-enabled', 0);
      expect((await onetime('tmp/sites/app')).code).toBe(0);
      expect(text('sites-available/app')).toBe('port=1\n');
      expect(await files.resolve('/var/run/x')).toBe(`${realpathSync('/var/run')}/x`);
    });

    test.each(['755', '777', '1777', '2777'])(
      'of Kubernetes is followed in a volume with mode %s',
      async (mode) => {
        directory('volume', 0, Number.parseInt(mode, 8));
        directory('volume/..2026_12_26_06_00_00.123');
        file('volume/..2026_12_26_06_00_00.123/app.tmpl', 'template');
        link('volume/..data', '..2026_12_26_06_00_00.123', 0);
        link('volume/app.tmpl', '..data/app.tmpl', 0);
        expect((await files.read(at('volume/app.tmpl')))?.content.toString()).toBe('template');
      },
    );
  });

  describe('a planted file', () => {
    test.each(['', 'in_place = true'])(
      'that is a hard link is neither read nor written: %s',
      async (setting) => {
        linkSync(at('private/app.conf'), at('app/app.conf'));
        const { code, stderr } = await onetime('app/app.conf', `owner = "nobody"\n${setting}`);
        expect([code, stderr]).toEqual([
          1,
          expect.stringContaining(`the hard link ${top}/app/app.conf isn't used`),
        ]);
        linkSync(at('private/app.conf'), at('tmp/app.conf'));
        for (const path of [at('app/app.conf'), at('tmp/app.conf')]) {
          await expect(files.read(path)).rejects.toMatchObject(REJECTED);
          await expect(files.overwrite(path, DEFAULTS, Buffer.from('x'))).rejects.toMatchObject(REJECTED);
          expect(await host.files.tail(path, 0)).toBe('');
        }
        expectPrivateUntouched();
      },
    );

    test("may have hard links if the account owns it, or can't reach it", async () => {
      file('app/own', 'own', NOBODY);
      linkSync(at('app/own'), at('app/second'));
      linkSync(at('private/app.conf'), at('private/second'));
      for (const path of ['app/second', 'private/second']) {
        await files.overwrite(at(path), DEFAULTS, Buffer.from('new'));
        expect(text(path)).toBe('new');
      }
    });

    test.skipIf(!hasAcls)('passes neither its set-user-ID bit nor its ACL on to a file of root', async () => {
      file('app/app.conf', 'planted', NOBODY, 0o6750);
      execFileSync('setfacl', ['-m', `u:${NOBODY}:r`, at('app/app.conf')]);
      expect((await onetime('app/app.conf', 'uid = 0\ngid = 0')).code).toBe(0);
      expect(statSync(at('app/app.conf'))).toMatchObject({ uid: 0, mode: 0o100750 });
      expect(spawnSync('sh', ['-c', `${AS_NOBODY} cat app/app.conf`], { cwd: top }).status).toBe(1);
    });

    test("in /tmp doesn't pass its owner on to the new file", async () => {
      for (const [settings, mode] of [
        ['mode = "0600"', 0o100600],
        ['', 0o100644],
      ] as const) {
        rmSync(at('tmp/app.conf'), { force: true });
        file('tmp/app.conf', 'planted', NOBODY, 0o666);
        expect((await onetime('tmp/app.conf', `${settings}\nin_place = true`)).code).toBe(1);
        expect(text('tmp/app.conf')).toBe('planted');
        expect((await onetime('tmp/app.conf', settings)).code).toBe(0);
        expect(statSync(at('tmp/app.conf'))).toMatchObject({ uid: 0, gid: 0, mode });
      }
      rmSync(at('tmp/app.conf'));
      file('tmp/app.conf', 'own', NOBODY, 0o660);
      expect((await onetime('tmp/app.conf', 'owner = "nobody"')).code).toBe(0);
      expect(statSync(at('tmp/app.conf'))).toMatchObject({ uid: NOBODY, gid: NOBODY, mode: 0o100660 });
    });

    test("isn't overwritten in place for root, since its owner may keep it open", async () => {
      file('app/app.conf', 'planted', NOBODY);
      const { stderr } = await onetime('app/app.conf', 'uid = 0\nin_place = true');
      expect(stderr).toContain("isn't overwritten, because user nobody");
      expect(text('app/app.conf')).toBe('planted');
    });

    test.each(['app', 'tmp'])(
      "can't be moved from the stage_dir %s into a directory of root",
      async (stage) => {
        const { stderr } = await onetime('app.conf', `owner = "nobody"\nstage_dir = "${at(stage)}"`);
        expect(stderr).toContain(`isn't moved to ${top}/app.conf, because user nobody could exchange it`);
        expect([existsSync(at('app.conf')), readdirSync(at(stage))]).toEqual([false, []]);
        directory('app/stage');
        expect((await onetime('app/app.conf', `stage_dir = "${at('app/stage')}"`)).code).toBe(0);
      },
    );

    test('in the state directory is ignored', async () => {
      const run = () => onetime('app.conf', 'reload_cmd = "echo >>reloads"', '--state-dir', at('app'));
      await run();
      const [name] = readdirSync(at('app')).filter((entry) => /^[0-9a-f]+\.json$/.test(entry));
      const forged = { ...(JSON.parse(text(`app/${name}`)) as object), reload: 'pending' };
      file(`app/${name}`, JSON.stringify(forged), NOBODY);
      expect((await run()).stderr).toContain(`${name} is ignored, because it belongs to user ${NOBODY}`);
      expect(text('reloads')).toBe('\n');
    });
  });

  describe('a check', () => {
    /**
     * As the user nobody, tries to edit and to replace the checked file and all staged files before root reads them.
     */
    const TAMPERING = `check_cmd = '''
      for file in "$CONFETD_SRC" app/.app.conf.*; do
        ${AS_NOBODY} sh -c 'test -e "$0" || exit; chmod 666 "$0"; echo edited >"$0"; rm -f "$0"; echo exchanged >"$0"' "$file"
      done
      cat "$CONFETD_SRC" >checked'''`;

    test.each([
      ['the directory', 'app/app.conf', ''],
      ['the file', 'app.conf', 'owner = "nobody"'],
      ['the file, in a sticky directory', 'tmp/app.conf', 'owner = "nobody"'],
      ['nothing, but may write the file', 'app.conf', 'mode = "0666"'],
    ])(
      'reads the content that is swapped in, although another account owns %s',
      async (_name, dest, settings) => {
        expect((await onetime(dest, `${settings}\n${TAMPERING}`)).code).toBe(0);
        expect([text('checked'), text(dest)]).toEqual(['port=1\n', 'port=1\n']);
        const left = [...readdirSync(at('tmp')), ...readdirSync(dirname(at(dest)))];
        expect(left.filter((name) => /^\.|^confetd-/.test(name))).toEqual([]);
      },
    );

    test.each(['app', '.'])(
      'in %s can drop privileges to the owner, and finds relative includes',
      async (place) => {
        directory(`${place}/parts`);
        file(`${place}/parts/a`, 'included');
        const command = `${AS_NOBODY} cat "$CONFETD_SRC" "$(dirname "$CONFETD_SRC")/parts/a" >checked`;
        const settings = `owner = "nobody"\nmode = "0600"\ncheck_cmd = '${command}'`;
        expect((await onetime(`${place}/app.conf`, settings)).code).toBe(0);
        expect(text('checked')).toBe('port=1\nincluded');
        expect(text(`${place}/parts/a`)).toBe('included');
        expect(statSync(at(`${place}/app.conf`))).toMatchObject({ uid: NOBODY, mode: 0o100600 });
      },
    );

    test("doesn't expose the file to accounts that can't enter its directory", async () => {
      chmodSync(at('app'), 0o700);
      const third = `setpriv --reuid=${THIRD} --regid=${THIRD} --clear-groups`;
      const command = `${AS_NOBODY} cat "$CONFETD_SRC" && ! ${third} cat "$CONFETD_SRC"`;
      expect((await onetime('app/app.conf', `check_cmd = '${command}'`)).code).toBe(0);
    });

    test('that fails on a copy names the destination, and leaves nothing behind', async () => {
      const command = 'echo "$CONFETD_SRC:1: bad port"; exit 1';
      expect((await onetime('app/app.conf', `check_cmd = '${command}'`)).stderr).toContain(
        'app.conf:1: bad port',
      );
      expect([...readdirSync(at('app')), ...readdirSync(at('tmp'))]).toEqual([]);
    });
  });

  test('a daemon neither writes, backs up nor shows the target of a link, and recovers', async () => {
    resource('app/app.conf', 'owner = "nobody"\nmode = "0644"\nbackup = 1');
    const daemon = await Daemon.start({ cwd: top, args: ['--confdir', top] });
    await daemon.confetctl('put', '/port', '2');
    await waitForFile(at('app/app.conf'), (content) => content === 'port=2\n');
    rmSync(at('app/app.conf'));
    link('app/app.conf', '../private/app.conf');
    const put = await daemon.confetctl('put', '--wait', '--check=false', '/port', '3');
    expect(put.stdout + put.stderr).toContain("isn't followed");
    const why = await daemon.confetctl('why', '--local', at('app/app.conf'));
    expect(why.stdout).toContain("isn't followed");
    const diff = await runConfetd(['render', '--diff', '--backend', 'env', '--confdir', top], { cwd: top });
    expect(diff.stdout + diff.stderr).toContain("isn't followed");
    expect(JSON.stringify([put, why, diff, daemon.process.output])).not.toContain(SECRET);
    expect(spawnSync('grep', ['-r', SECRET, daemon.dataDir]).status).toBe(1);
    expectPrivateUntouched();
    rmSync(at('app/app.conf'));
    await daemon.confetctl('put', '/port', '4');
    await waitForFile(at('app/app.conf'), (content) => content === 'port=4\n');
    await daemon.stop();
  });

  test('a daemon warns of a data directory that another account can replace', async () => {
    const daemon = await Daemon.start({ cwd: top, dataDir: at('app/data'), args: ['--confdir', top] });
    await daemon.stop();
    expect(daemon.process.output.match(/--[\w-]+: user nobody can write to [^,]+/g)).toEqual([
      `--data-dir: user nobody can write to ${top}/app`,
    ]);
  });

  test('a daemon warns of commands and helpers that another account can change', async () => {
    directory('services', NOBODY);
    directory('helpers');
    file('helpers/h.js', 'exports.f = () => 1;', NOBODY);
    const daemon = await Daemon.start({ cwd: top, args: ['--confdir', top] });
    await daemon.stop();
    expect(daemon.process.output.match(/--[\w-]+: user nobody can write to [^,]+/g)).toEqual([
      `--confdir: user nobody can write to ${top}/services`,
      `--confdir: user nobody can write to ${top}/helpers/h.js`,
    ]);
  });

  describe('links that are swapped while confetd writes', () => {
    /** As the user nobody, keeps replacing the directory app/sub and the file in it with links into `private`. */
    async function startSwapping(): Promise<Child> {
      directory('app/real', NOBODY);
      link('app/link', at('private'));
      const script = `
        const fs = require('node:fs');
        process.setgid(${NOBODY});
        process.setuid(${NOBODY});
        const move = (from, to) => { try { fs.renameSync(from, to); } catch {} };
        console.log('swapping');
        for (;;) {
          move('real', 'sub');
          fs.symlinkSync('${at('private/app.conf')}', 'next');
          move('next', 'sub/app.conf');
          fs.writeFileSync('next', 'own');
          move('next', 'sub/app.conf');
          move('sub', 'real');
          move('link', 'sub');
          move('sub', 'link');
        }`;
      const child = new Child(process.execPath, ['-e', script], { cwd: at('app') });
      await eventually(() => expect(child.output).toContain('swapping'));
      return child;
    }

    test("don't redirect any operation", async () => {
      const swapper = await startSwapping();
      const [dest, staged] = [at('app/sub/app.conf'), at('app/sub/staged')];
      const attributes = { mode: 0o644, uid: NOBODY, gid: NOBODY };
      const read = new Set<string | undefined>();
      const operations = [
        async () => read.add((await files.read(dest))?.content.toString()),
        () => files.overwrite(dest, attributes, Buffer.from('x')),
        () => files.create(staged, attributes, Buffer.from('x'), dest),
        () => files.rename(staged, dest),
        () => files.remove(dest),
      ];
      let rejections = 0;
      const count = ({ code }: { code?: string }): void => {
        if (code === 'config') rejections++;
      };
      const descriptors = readdirSync('/proc/self/fd').length;
      // Repeat until the race has been both won and lost many times.
      for (let round = 0; round < 200_000 && (round < 3_000 || rejections < 300 || !read.has('own')); round++)
        for (const operation of operations) await operation().catch(count);
      expect(readdirSync('/proc/self/fd').length).toBeLessThanOrEqual(descriptors);
      expect(swapper.running).toBe(true);
      await swapper.end('SIGKILL');
      expect(rejections).toBeGreaterThanOrEqual(300);
      expect(read).toContain('own');
      expect(read).not.toContain(SECRET);
      expectPrivateUntouched();
    });

    test("don't redirect or crash a daemon", async () => {
      resource('app/sub/app.conf', 'owner = "nobody"\nmode = "0644"\nbackup = 100');
      const daemon = await Daemon.start({ cwd: top, args: ['--confdir', top] });
      const swapper = await startSwapping();
      for (let port = 0; port < 100; port++) await daemon.confetctl('put', '--wait', '/port', `${port}`);
      expect(swapper.running).toBe(true);
      await swapper.end('SIGKILL');
      expectPrivateUntouched();
      expect(spawnSync('grep', ['-r', SECRET, daemon.dataDir]).status).toBe(1);
      rmSync(at('app/sub'), { recursive: true, force: true });
      directory('app/sub', NOBODY);
      await daemon.confetctl('put', '/port', '443');
      await waitForFile(at('app/sub/app.conf'), (content) => content === 'port=443\n');
      await daemon.stop();
    });
  });

  test.skipIf(!canMount)('without /proc, no directory is used that another account can replace', async () => {
    directory('app/sub', NOBODY);
    const run = (dest: string) => {
      resource(dest);
      const confetd = `${inShell(CONFETD)} --onetime --backend env --confdir ${top}`;
      return spawnSync('unshare', ['--mount', 'sh', '-c', `mount -t tmpfs none /proc && ${confetd}`], {
        encoding: 'utf8',
      });
    };
    expect(run('app/app.conf').status).toBe(0);
    expect(run('app/sub/app.conf').stderr).toContain('mount /proc, or let no other account write to');
  });

  test.skipIf(!canMount)(
    'an in-place write that runs out of disk space restores the old content',
    async () => {
      directory('small');
      const mount = 'mount -t tmpfs -o size=4k none small && echo old >small/app.conf';
      resource(
        'small/app.conf',
        `in_place = true\nstage_dir = "${top}"\nreload_cmd = "echo reloaded >reloads"`,
      );
      writeFiles(top, { 'templates/app.tmpl': 'x'.repeat(100_000) });
      const confetd = `${inShell(CONFETD)} --onetime --backend env --confdir ${top}`;
      const { stdout, stderr } = spawnSync(
        'unshare',
        ['--mount', 'sh', '-c', `${mount}; ${confetd}; cat small/app.conf`],
        { cwd: top, encoding: 'utf8' },
      );
      expect([stdout, existsSync(at('reloads'))]).toEqual(['old\n', false]);
      expect(stderr).toContain('ENOSPC');
    },
  );

  describe('a process of another account', () => {
    async function started(command: string): Promise<{ child: Child; pid: number }> {
      const child = new Child('sh', ['-c', command], { cwd: top });
      await eventually(() => expect(child.output).toMatch(/^\d+\n/));
      return { child, pid: Number.parseInt(child.output, 10) };
    }

    test('is recognized as foreign, and so are its PID file and its socket', async () => {
      const { child, pid } = await started(`exec ${AS_NOBODY} sh -c 'echo $$ | tee app/pid; exec sleep 60'`);
      expect(await host.processes.untrustedUid(pid)).toBe(NOBODY);
      expect(await host.processes.untrustedUid(process.pid)).toBeUndefined();
      expect(await host.files.read(at('app/pid'))).toMatchObject({ untrustedUid: NOBODY });
      const server = createServer((client) => client.on('error', () => {}).end('answer')).listen(
        at('socket'),
      );
      await once(server, 'listening');
      const send = () => host.sockets.request(`/proc/${pid}/cwd/socket`, '', forever, NOBODY);
      await expect(send()).rejects.toThrow("doesn't belong to user nobody");
      lchownSync(at('socket'), NOBODY, NOBODY);
      expect(await send()).toBe('answer');
      server.close();
      await child.end('SIGKILL');
    });

    test.skipIf(!canMount)("can't pass off a file of root as its log by mounting over it", async () => {
      file('app/log', '', NOBODY);
      const { child, pid } = await started(
        `exec unshare --mount sh -c 'mount --bind app/log private/app.conf; exec 2>>private/app.conf; echo $$; exec sleep 60'`,
      );
      expect(await host.processes.errorFile(pid)).toBeUndefined();
      await child.end('SIGKILL');
    });
  });
});
