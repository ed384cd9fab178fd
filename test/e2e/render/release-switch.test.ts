// Deployments that put each release into a directory of its own, and switch the link `current`.
import {
  cpSync,
  existsSync,
  lchownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import {
  claimPort,
  Daemon,
  directoryWith,
  eventually,
  runConfetd,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';

/** How a run names its confdir. `systemd` is `--confdir .` with a $PWD that doesn't help. */
type Way = 'link' | 'shell' | 'systemd' | 'own path';
/** `shared`: relative, through each release's link to one directory. `copied`: relative, and copied with the release. */
type Dest = 'absolute' | 'shared' | 'copied';

const users = (out: string, more = ''): string =>
  `[template]\nsrc = "user.tmpl"\nfor_each = "/users/*"\ndest = "${out}/{{name}}.conf"\n${more}`;

function deployment(dest: Dest, more: (out: string, root: string) => Record<string, string> = () => ({})) {
  const root = directoryWith({ 'keys.yaml': 'users: {alice: 1, bob: 1}' });
  const at = (...names: string[]): string => join(root, ...names);
  const out = dest === 'absolute' ? at('out') : 'out';
  writeFiles(at('releases/1'), {
    'templates/user.tmpl': 'user\n',
    'conf.d/users.toml': users(out),
    ...more(out, root),
  });
  mkdirSync(at(dest === 'copied' ? 'releases/1/out' : 'out'));
  if (dest === 'shared') symlinkSync(at('out'), at('releases/1/out'));
  let release = '';
  function switchTo(name: string): void {
    if (!existsSync(at('releases', name)))
      cpSync(at('releases', release), at('releases', name), { recursive: true });
    release = name;
    rmSync(at('current'), { force: true });
    symlinkSync(`releases/${name}`, at('current'));
  }
  switchTo('1');
  /** The arguments and options of a run in the current release. */
  function call(way: Way, args: string) {
    const confdir = { link: at('current'), 'own path': at('releases', release), shell: '.', systemd: '.' }[
      way
    ];
    const env = { CONFETD_STATE_HOME: at('state'), PWD: way === 'shell' ? at('current') : '/' };
    // Only a run in its release's directory can come through the link.
    const cwd = way === 'own path' && dest === 'absolute' ? root : at('current');
    if (way === 'own path' && dest !== 'absolute') rmSync(at('current'));
    const options = { cwd: existsSync(cwd) ? cwd : confdir, env };
    return [[...args.split(' '), '--confdir', confdir], options] as const;
  }
  const oneShot = `file --file ${at('keys.yaml')} --onetime --strict`;
  return {
    at,
    call,
    switchTo,
    oneShot,
    /** The path of a file as the current release names it. */
    dest: (name: string) => join(dest === 'absolute' ? out : at('releases', release, out), name),
    outputs: () => readdirSync(dest === 'copied' ? at('releases', release, out) : at('out')),
    deleteBob: () => writeFiles(root, { 'keys.yaml': 'users: {alice: 1}' }),
    render: async (way: Way, args = oneShot): Promise<void> => {
      expect(await runConfetd(...call(way, args))).toMatchObject({ code: 0, stderr: '' });
    },
  };
}

describe('a one-shot in the next release', () => {
  test.each<[Way, Dest]>([
    ['link', 'absolute'],
    ['link', 'copied'],
    ['shell', 'absolute'],
    ['shell', 'shared'],
    ['systemd', 'copied'],
    ['own path', 'absolute'],
    ['own path', 'shared'],
  ])('removes the file of a deleted item (%s, %s)', async (way, dest) => {
    const { at, render, switchTo, deleteBob, outputs } = deployment(dest);
    await render(way);
    switchTo('2');
    deleteBob();
    await render(way);
    expect([outputs(), readdirSync(at('state')).length]).toEqual([['alice.conf'], 1]);
  });

  test("leaves the earlier release's own files alone until a rollback", async () => {
    const { at, render, switchTo, deleteBob, outputs } = deployment('copied');
    await render('systemd');
    switchTo('2');
    rmSync(at('current/out/alice.conf'));
    deleteBob();
    await render('systemd');
    expect(readdirSync(at('releases/1/out'))).toEqual(['alice.conf', 'bob.conf']);
    switchTo('1');
    await render('systemd');
    expect(outputs()).toEqual(['alice.conf']);
  });

  test('finds the state after the earlier release was removed, and takes its own file of keys for the same', async () => {
    const { at, render, switchTo, outputs } = deployment('absolute', () => ({
      'keys.yaml': 'users: {alice: 1, bob: 1}',
    }));
    const args = 'file --file keys.yaml --onetime --strict';
    await render('systemd', args);
    switchTo('2');
    rmSync(at('releases/1'), { recursive: true });
    writeFiles(at('current'), { 'keys.yaml': 'users: {alice: 1}' });
    await render('systemd', args);
    expect(outputs()).toEqual(['alice.conf']);
  });

  test('names its own copies of the files from before an edit of `dest`', async () => {
    const { at, call, render, oneShot, switchTo } = deployment('copied');
    await render('systemd');
    switchTo('2');
    writeFiles(at('current'), { 'conf.d/users.toml': users('out').replace('.conf', '.cfg') });
    const { code, stderr } = await runConfetd(...call('systemd', oneShot));
    expect([code, stderr]).toEqual([1, expect.stringContaining(at('releases/2/out/bob.conf'))]);
    expect(stderr).not.toContain(at('releases/1'));
  });

  test('prefers the newer one of two directories that 0.2.0 has left', async () => {
    const { at, render, switchTo, deleteBob, outputs } = deployment('absolute');
    deleteBob();
    await render('own path');
    const [first = ''] = readdirSync(at('state'));
    renameSync(at('state', first), at(first));
    switchTo('2');
    writeFiles(at(), { 'keys.yaml': 'users: {alice: 1, bob: 1}' });
    await render('own path');
    renameSync(at(first), at('state', first));
    for (const name of readdirSync(at('state'))) rmSync(at('state', name, 'last-run'));
    utimesSync(at('state', first), 1, 1);
    switchTo('1');
    deleteBob();
    await render('own path');
    expect(outputs()).toEqual(['alice.conf']);
  });

  test('waits for a run of the earlier release', async () => {
    const { at, call, oneShot, switchTo, deleteBob, outputs } = deployment('shared', (out, root) => ({
      'conf.d/users.toml': users(
        out,
        `reload_cmd = "cd ${root}; echo >began; until test -e go; do sleep 0.05; done"`,
      ),
    }));
    const first = spawnConfetd(...call('systemd', oneShot));
    await waitForFile(at('began'), () => true);
    switchTo('2');
    deleteBob();
    const second = spawnConfetd(...call('systemd', oneShot));
    await second.printed('waiting for another one-shot');
    writeFiles(at(), { go: '' });
    expect([(await first.exited).code, (await second.exited).code, outputs()]).toEqual([
      0,
      0,
      ['alice.conf'],
    ]);
  });

  test.each(['--prefix /other', '--backend env'])('has no records with %s', async (flag) => {
    const { at, render, oneShot, switchTo, outputs } = deployment('absolute');
    await render('systemd');
    switchTo('2');
    writeFiles(at(), { 'keys.yaml': 'users: {alice: 1}\nother: {users: {alice: 1}}' });
    await render('systemd', `${oneShot.replace('file ', '--backend file ')} ${flag}`);
    expect([outputs(), readdirSync(at('state')).length]).toEqual([['alice.conf', 'bob.conf'], 2]);
  });
});

describe('an unrelated confdir gets a directory of its own', () => {
  /** Runs in the first release, calls `change`, and runs in a copy of it that no link leads to. */
  async function expectTwoDirectories(dest: Dest, change: (at: (name: string) => string) => void) {
    const { at, call, render, oneShot } = deployment(dest);
    await render('systemd');
    cpSync(at('releases/1'), at('releases/other'), { recursive: true });
    change(at);
    const [args, { env }] = call('systemd', oneShot);
    expect(await runConfetd(args, { cwd: at('releases/other'), env })).toMatchObject({ code: 0 });
    expect(readdirSync(at('state'))).toHaveLength(2);
  }

  test('with the same conf.d and other destinations', () => expectTwoDirectories('copied', () => {}));

  test('with other items in the same directory', () =>
    expectTwoDirectories('absolute', (at) => {
      writeFiles(at('.'), {
        'keys.yaml': 'admins: {carol: 1}',
        'releases/other/conf.d/users.toml': users(at('out')).replace('/users/', '/admins/'),
      });
    }));

  test('with a resource that was moved out of the first one', () =>
    expectTwoDirectories('absolute', (at) => rmSync(at('releases/1/conf.d/users.toml'))));

  test.skipIf(process.geteuid?.() !== 0)("behind a stranger's link", async () => {
    const { at, render, switchTo } = deployment('copied');
    for (const release of ['1', '2']) {
      switchTo(release);
      lchownSync(at('current'), 65_534, 65_534);
      await render('systemd');
    }
    expect(readdirSync(at('state'))).toHaveLength(2);
  });
});

test.each<[Way, Dest, string]>([
  ['systemd', 'copied', ''],
  ['shell', 'shared', ''],
  ['own path', 'absolute', ''],
  ['systemd', 'shared', ' --state-dir ../../named'],
])(
  "the next release's daemon keeps records, pauses and a hook's progress (%s, %s%s)",
  async (way, kind, flags) => {
    const { at, call, switchTo, dest, outputs } = deployment(kind, (out, root) => ({
      'templates/app.tmpl': '{{getv "/app"}}',
      'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${out}/app"\n`,
      'conf.d/hook.toml': `[[hook]]\nkeys = ["/h"]\non_gap = "skip"\ncommand = 'echo "$CONFETD_VALUE" >> ${root}/log'\n`,
    }));
    const store = await Daemon.start({ args: ['--no-render'] });
    onTestFinished(async () => {
      await store.kill();
    });
    const url = `http://127.0.0.1:${await claimPort()}`;
    const ctl = async (command: string, endpoint = store.endpoint) =>
      expect(await confetctl(['--endpoints', endpoint, ...command.split(' ')])).toMatchObject({
        exitCode: 0,
      });
    function start() {
      const daemon = spawnConfetd(
        ...call(way, `etcdv3 --node ${store.url} --watch --listen-client-urls ${url}${flags}`),
      );
      onTestFinished(async () => {
        await daemon.end('SIGKILL');
      });
      return daemon;
    }
    for (const key of ['/app', '/users/alice', '/users/bob']) await ctl(`put ${key} 1`);
    const first = start();
    await eventually(() => ctl('wait --local', url));
    await ctl('put --wait /h 1');
    await ctl(`pause ${dest('app')}`, url);
    await first.end('SIGTERM');

    switchTo('2');
    for (const command of ['put /app 2', 'del /users/bob', 'put /h 2']) await ctl(command);
    const second = start();
    await waitForFile(at('log'), (text) => text === '1\n2\n', { what: () => second.output });
    await eventually(() => expect(outputs()).toEqual(['alice.conf', 'app']), { what: () => second.output });
    await second.printed('paused by');
    expect(readFileSync(dest('app'), 'utf8')).toBe('1');
    if (kind === 'copied')
      expect(readdirSync(at('releases/1/out'))).toEqual(['alice.conf', 'app', 'bob.conf']);
  },
);

describe('an old default directory', () => {
  const hooks = (list: string) => ({ 'hooks.json': `{"version":1,"hooks":[${list}]}` });

  /** Renders a release, and returns a function that ages its directory, and says whether another run leaves it. */
  async function setUp() {
    const old = deployment('absolute');
    await old.render('own path');
    const directory = old.at('state', readdirSync(old.at('state'))[0] ?? '');
    const other = deployment('absolute');
    async function staysAfter(days: number): Promise<boolean> {
      const usedAt = new Date(Date.now() - days * 24 * 3_600_000);
      utimesSync(directory, usedAt, usedAt);
      const [args, options] = other.call('own path', other.oneShot);
      const env = { CONFETD_STATE_HOME: old.at('state') };
      expect(await runConfetd(args, { ...options, env })).toMatchObject({ code: 0, stderr: '' });
      return existsSync(directory);
    }
    const remove = (name: string): void => rmSync(old.at(name), { recursive: true });
    return { ...old, directory, staysAfter, remove };
  }

  test('is removed after 30 days, once its confdir and its files are gone', async () => {
    const { at, directory, staysAfter, remove } = await setUp();
    remove('out');
    expect(await staysAfter(31)).toBe(true);
    remove('releases');
    writeFiles(at(), { 'out/bob.conf': '' });
    expect(await staysAfter(31)).toBe(true);
    remove('out');
    writeFiles(directory, hooks(''));
    expect([await staysAfter(29), await staysAfter(31)]).toEqual([true, false]);
  });

  test('stays with a hook, a pause, a backup or an unknown confdir', async () => {
    const { directory, staysAfter, remove } = await setUp();
    for (const name of ['releases', 'out']) remove(name);
    for (const files of [hooks('{}'), { pauses: '{}' }, { 'backup/etc/a.1': '' }, { 'last-run': '' }]) {
      writeFiles(directory, files);
      expect(await staysAfter(31), JSON.stringify(files)).toBe(true);
      for (const name of Object.keys(files)) rmSync(join(directory, name));
    }
  });

  test('stays while a daemon has locked it', async () => {
    const { at, call, directory, staysAfter, remove } = await setUp();
    remove('out/bob.conf');
    const daemon = spawnConfetd(...call('own path', `file --file ${at('keys.yaml')}`));
    onTestFinished(async () => {
      await daemon.end('SIGKILL');
    });
    await waitForFile(at('out/bob.conf'), () => true);
    await eventually(() => expect(readdirSync(directory).join()).not.toMatch(/journal|tmp/));
    process.kill(daemon.pid, 'SIGSTOP');
    for (const name of ['releases', 'out']) remove(name);
    expect(await staysAfter(31)).toBe(true);
    await daemon.end('SIGKILL');
    rmSync(join(directory, 'backup'), { recursive: true, force: true });
    expect(await staysAfter(31)).toBe(false);
  });
});
