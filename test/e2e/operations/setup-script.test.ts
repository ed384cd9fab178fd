import { chmodSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { run } from '../../support/child.js';
import { scratch, writeFiles } from '../../support/daemon.js';
import { Page } from './lan.js';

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
const STUBS = {
  'bin/id': 'echo 0',
  'bin/install': 'for last; do :; done; [ "$1" = -d ] || cp "a/$(basename "$last" .new)" "$last"',
  'bin/confetctl': 'case "$*" in *restore*bad.db) echo "$CONFETD_SETUP_COMMAND"; exit 1 ;; esac',
  'bin/systemctl': `case "$*" in
    *is-enabled*) exit 1 ;;
    *ActiveState*) for unit; do :; done; cat "$unit" 2>/dev/null || echo inactive ;;
    *SubState*) echo running ;;
    show*) echo 0 ;;
    start*) cp settings started ;;
  esac`,
  'claim-data': '',
};

/** The script, with its files in a scratch directory, and stubs for the programs that need root. */
function host(settings = '', members = ALONE) {
  const cwd = scratch();
  const script = readFileSync('packaging/confetd-setup', 'utf8')
    .replace(/^(data|state|certs|settings)=.*/gm, '$1=./$1')
    .replaceAll(/\/run\/systemd\/system|\/run(?=\/confetd-setup)|\/usr\/lib\/confetd\/packaging/g, '.');
  writeFiles(cwd, {
    script,
    settings,
    'certs/confetd.yml': '',
    'a/confetd.yml': `initial-cluster: ${members}\ninitial-cluster-state: new\n`,
    ...Object.fromEntries(CERTIFICATES.map((name) => [`a/${name}`, ''])),
    ...Object.fromEntries(Object.entries(STUBS).map(([name, text]) => [name, `#!/bin/sh\n${text}\n`])),
  });
  for (const name of Object.keys(STUBS)) chmodSync(join(cwd, name), 0o755);
  const env = { PATH: `${cwd}/bin:${process.env.PATH}` };
  return {
    cwd,
    setUp: (...args: readonly string[]) => run('sh', ['script', ...args], { cwd, env }),
    installed: () => readFileSync(join(cwd, 'certs/confetd.yml'), 'utf8'),
    settings: () => readFileSync(join(cwd, 'settings'), 'utf8'),
    /** The settings with which the unit was last started. */
    started: () => readFileSync(join(cwd, 'started'), 'utf8'),
  };
}

describe.skipIf(process.platform !== 'linux')('confetd-setup', () => {
  test.each([
    ['--restore good.db', ''],
    ['a', 'CONFETD_CONFIG_FILE=./certs/confetd.yml\n'],
    ['--proxy a', 'ETCD_PROXY=on\nCONFETD_CONFIG_FILE=./certs/confetd.yml\n'],
  ])('%s leaves etcd', async (args, expected) => {
    const { setUp, started } = host('CONFETD_NAME=a\n');
    await setUp(...ETCD);
    expect(await setUp(...args.split(' '))).toMatchObject({ code: 0 });
    expect(started()).toBe(`CONFETD_NAME=a\n${expected}`);
  });

  test.each([
    ['cluster', 'set up a', ['a'], WITH_OTHERS],
    ['add-a-host', 'set up a', ['a'], ALONE],
    ['add-a-host', 'set up a proxy', ['--proxy', 'a'], WITH_OTHERS],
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
    const { setUp, started, settings } = host();
    await setUp(...ETCD);
    const before = started();
    expect((await setUp('--restore', 'bad.db')).stderr).toContain('nothing was restored');
    expect(settings()).toBe(before);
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

  test('--initial-cluster replaces every list in the settings', async () => {
    const members = 'a=https://a:2380,b=https://[::2]:2380';
    const { setUp, started, installed } = host('ETCD_INITIAL_CLUSTER=old\nCONFETD_INITIAL_CLUSTER=old\n');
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
    const { setUp, started } = host(layers);
    await setUp('--restore', 'good.db');
    expect(started()).toBe(layers);
    expect(await host('CONFETD_BACKEND=etcdv3,env\n').setUp('a')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('CONFETD_BACKEND'),
    });
  });
});
