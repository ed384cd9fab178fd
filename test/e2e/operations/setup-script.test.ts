import { chmodSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { Page } from './lan.ts';

const CERTIFICATES = [
  'ca.crt',
  'server.crt',
  'server.key',
  'peer.crt',
  'peer.key',
  'client.crt',
  'client.key',
];
const ETCD = ['--etcd', 'http://10.0.0.4:2379'];
const ALONE = 'a=https://a:2380';
const WITH_OTHERS = `${ALONE},b=https://b:2380`;
const HEADER = '# Written by confetd-setup. Your own settings belong in ./settings.\n';
const STUBS = {
  'bin/id': 'echo 0',
  'bin/install': 'shift $(($# - 2)); cp "$1" "$2"',
  'bin/stat':
    'case $4 in *.crt) echo root:root:644 ;; */client.key) echo root:confetd-admin:640 ;; *) echo root:confetd:640 ;; esac',
  'bin/confetctl': `echo "$*" >confetctl
    case "$*" in *restore*bad.db) echo "$CONFETD_SETUP_COMMAND"; exit 1 ;; esac`,
  'bin/systemctl': `case "$*" in
    *is-enabled*) [ "$3" = confetd.service ] ;;
    *ActiveState*) for unit; do :; done; cat "$unit" 2>/dev/null || echo inactive ;;
    *SubState*) [ -e started ] && echo running || echo dead ;;
    show*) echo 0 ;;
    stop*) [ ! -e interrupt ] && rm -f started ;;
    start*) cp variables started; ./settings-digests >confetd.service.digests; echo >>starts ;;
  esac`,
  'bin/find': '',
  'claim-data': '',
  'settings-digests': 'cat settings variables certs/*',
};

/** The script, with its files in a scratch directory, and stubs for the programs that need root. */
function host(settings = '', members = ALONE) {
  const cwd = scratch();
  const script = readFileSync('packaging/confetd-setup', 'utf8')
    .replace(/^(data|state|certs|config|variables|settings)=.*/gm, '$1=./$1')
    .replace(/^(helpers|run)=.*/gm, '$1=.');
  writeFiles(cwd, {
    script,
    settings,
    'systemd/system/unit': '',
    'certs/confetd.yml': '',
    'a/confetd.yml': `initial-cluster: ${members}\ninitial-cluster-state: new\n`,
    ...Object.fromEntries(CERTIFICATES.map((name) => [`a/${name}`, ''])),
    ...Object.fromEntries(Object.entries(STUBS).map(([name, text]) => [name, `#!/bin/sh\n${text}\n`])),
  });
  for (const name of Object.keys(STUBS)) chmodSync(join(cwd, name), 0o755);
  const env = { PATH: `${cwd}/bin:${process.env.PATH}` };
  const read = (name: string) => readFileSync(join(cwd, name), 'utf8');
  return {
    cwd,
    read,
    setUp: (...args: readonly string[]) => run('sh', ['script', ...args], { cwd, env }),
    installed: () => read('certs/confetd.yml'),
    settings: () => read('settings'),
    /** The script's variables with which the unit was last started. */
    started: () => read('started').replace(HEADER, ''),
    starts: () => read('starts').length,
  };
}

describe.skipIf(process.platform !== 'linux')('confetd-setup', () => {
  test.each([
    ['--restore good.db', ''],
    ['a', 'CONFETD_CONFIG_FILE=./certs/confetd.yml\n'],
    ['--proxy a', 'CONFETD_CONFIG_FILE=./certs/confetd.yml\nETCD_PROXY=on\n'],
  ])('%s leaves etcd', async (args, expected) => {
    const { setUp, started, settings } = host('CONFETD_NAME=a\n');
    await setUp(...ETCD);
    expect(await setUp(...args.split(' '))).toMatchObject({ code: 0 });
    expect([started(), settings()]).toEqual([expected, 'CONFETD_NAME=a\n']);
  });

  test.each(['a', '--proxy a', `--join a --initial-cluster ${WITH_OTHERS}`, ETCD.join(' ')])(
    'a second run with %s restarts nothing',
    async (args) => {
      const { setUp, starts } = host();
      expect((await setUp(...args.split(' '))).stdout).not.toContain('unchanged');
      expect(await setUp(...args.split(' '))).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/^unchanged/),
      });
      expect(starts()).toBe(1);
    },
  );

  test('a run that was interrupted before the restart is completed', async () => {
    const { cwd, setUp, started } = host();
    await setUp('a');
    writeFiles(cwd, { interrupt: '' });
    expect(await setUp('--proxy', 'a')).toMatchObject({ code: 1 });
    rmSync(join(cwd, 'interrupt'));
    expect((await setUp('--proxy', 'a')).stdout).not.toContain('unchanged');
    expect(started()).toContain('ETCD_PROXY=on');
  });

  test.each([
    ['a', 'CONFETD_CONFIG_FILE=/etc/other.yml'],
    ['a', 'ETCD_PROXY="on"'],
    ['--proxy a', 'CONFETD_PROXY=off'],
    ['--restore good.db', 'CONFETD_BACKEND=etcdv3'],
    ['--join a', 'ETCD_INITIAL_CLUSTER_STATE=new'],
    [`--join a --initial-cluster ${WITH_OTHERS}`, `ETCD_INITIAL_CLUSTER=${ALONE}`],
    [`--restore good.db --initial-cluster ${WITH_OTHERS}`, `CONFETD_INITIAL_CLUSTER=${ALONE}`],
    [ETCD.join(' '), 'CONFETD_NODE=http://10.0.0.5:2379'],
  ])('%s changes nothing, and names the line %s', async (args, line) => {
    const { cwd, setUp, installed } = host(`#${line}\n${line}\n`);
    const { code, stderr } = await setUp(...args.split(' '));
    expect([code, stderr.split('\n').slice(1)]).toEqual([1, [`  ./settings:2: ${line}`, '']]);
    expect([installed(), existsSync(join(cwd, 'variables'))]).toEqual(['', false]);
  });

  test('lines that agree with the command are accepted', async () => {
    const { setUp } = host(
      'ETCD_PROXY=on\nETCD_PROXY=off\nETCD_INITIAL_CLUSTER="b=https://b:2380,a=https://a:2380"\n',
    );
    expect(await setUp('--join', 'a', '--initial-cluster', WITH_OTHERS)).toMatchObject({ code: 0 });
  });

  test.each([
    ['good.db', false],
    ['state.db', true],
    ['a', true],
  ])('--restore %s skips the check of the hash: %s', async (source, skips) => {
    const { cwd, setUp, read } = host();
    writeFiles(cwd, { 'good.db': 'a snapshot', 'state.db': 'SQLite format 3\0' });
    expect(await setUp('--restore', source)).toMatchObject({ code: 0 });
    expect(read('confetctl').includes('--skip-hash-check')).toBe(skips);
  });

  test.each([
    ['cluster', 'set up a', ['a'], WITH_OTHERS],
    ['cluster', 'set up a alone', ['a'], ALONE],
    ['cluster', 'set up a proxy', ['--proxy', 'a'], WITH_OTHERS],
    ['external-etcd', 'set up a host', ETCD, ALONE],
  ])('prints what docs/how-to/%s.md shows for "%s"', async (name, label, args, members) => {
    const { stdout } = await host('', members).setUp(...args);
    expect(stdout).toBe(new Page(`how-to/${name}.md`).outputOf(label));
  });

  test.each([
    ['--unprivileged a', true],
    [`--join a --initial-cluster ${WITH_OTHERS}`, false],
    ['--restore good.db a', false],
  ])('with the directory of the first host, %s says that it joins no cluster: %s', async (args, says) => {
    expect((await host().setUp(...args.split(' '))).stdout.includes('lists no other member')).toBe(says);
  });

  test('a host stays with etcd if nothing is restored, and without arguments', async () => {
    const { setUp, started, read } = host();
    await setUp(...ETCD);
    const before = started();
    expect((await setUp('--restore', 'bad.db')).stderr).toContain('nothing was restored');
    expect(read('variables')).toBe(HEADER + before);
    expect(await setUp()).toMatchObject({ code: 0 });
    expect(started()).toBe(before);
  });

  test('a failed restore installs and starts nothing, and tells confetctl which command to suggest', async () => {
    const { cwd, setUp, settings, installed } = host('CONFETD_NAME=a');
    const { stdout } = await setUp('--restore', "it's bad.db", '--unprivileged', 'a');
    expect(stdout).toBe("confetd-setup --restore 'it'\\''s bad.db' --unprivileged a\n");
    expect([settings(), installed(), existsSync(join(cwd, 'started'))]).toEqual([
      'CONFETD_NAME=a',
      '',
      false,
    ]);
  });

  test.each([
    ['confetd.service', 'active'],
    ['confetd.service', 'activating'],
    ['confetd-store.service', 'active'],
  ])('a restore is refused while %s is %s', async (unit, state) => {
    const { cwd, setUp, settings } = host('CONFETD_BACKEND=etcdv3\n');
    writeFiles(cwd, { [unit]: state });
    expect(await setUp('--restore', 'good.db', 'a')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`systemctl stop ${unit}`),
    });
    expect([settings(), existsSync(join(cwd, 'started'))]).toEqual(['CONFETD_BACKEND=etcdv3\n', false]);
  });

  test('--initial-cluster replaces the previous list', async () => {
    const members = 'a=https://a:2380,b=https://[::2]:2380';
    const { setUp, started, installed } = host();
    await setUp('--restore', 'good.db', '--initial-cluster', ALONE);
    await setUp('--restore', 'good.db', `--initial-cluster=${members}`);
    expect(started()).toBe(`ETCD_INITIAL_CLUSTER=${members}\n`);
    await setUp('--join', 'a', '--initial-cluster', members);
    expect(started()).toBe('CONFETD_CONFIG_FILE=./certs/confetd.yml\n');
    expect(installed()).toBe(`initial-cluster: ${members}\ninitial-cluster-state: existing\n`);
  });

  test.each([
    ['--restore good.db --initial-cluster', 'needs all members'],
    ['--restore good.db --initial-cluster NAME=PEER-URL,...', 'needs all members'],
    ['a --initial-cluster a=https://a:2380', 'needs --join or --restore'],
  ])('%s is refused', async (args, message) => {
    expect(await host().setUp(...args.split(' '))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(message),
    });
  });

  test.each([
    ['--join --unprivileged a', false, []],
    ['--proxy a', false, []],
    ['--join --unprivileged a', true, ['hooks.json', 'source.json']],
    ['--unprivileged a', false, ['hooks.json', 'source.json']],
  ])('after %s, and with a store that was used (%s), the state has %j', async (args, isUsed, kept) => {
    const { cwd, setUp } = host();
    writeFiles(cwd, { 'state/source.json': JSON.stringify({ isUsed }), 'state/hooks.json': '' });
    expect(await setUp(...args.split(' '))).toMatchObject({ code: 0 });
    expect(readdirSync(join(cwd, 'state')).sort()).toEqual(kept);
  });

  test('other layers are kept, and must include the embedded store', async () => {
    const layers = 'CONFETD_BACKEND="embedded,vault"\nCONFETD_NODE=https://vault:8200\n';
    expect(await host(layers).setUp('--restore', 'good.db')).toMatchObject({ code: 0 });
    expect(await host('CONFETD_BACKEND=etcdv3,env\n').setUp('a')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('CONFETD_BACKEND'),
    });
  });
});
