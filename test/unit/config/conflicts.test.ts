import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { parsePreviewCommandLine, RENDER_FLAGS } from '../../../src/config/preview-flags.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { REPEATED_FLAG } from '../../support/messages.ts';

function read(line: string, env: Record<string, string> = {}) {
  const config = readConfig(line.split(' ').filter(Boolean), env);
  if (config === undefined) throw new Error('help was not asked for');
  return config;
}

function configFile(name: string, text: string): string {
  const directory = scratch();
  writeFiles(directory, { [name]: text });
  return join(directory, name);
}

describe('a setting that loses against another', () => {
  test.each([
    ['--data-dir /a', { ETCD_DATA_DIR: '/b' }, 'ETCD_DATA_DIR is ignored, because --data-dir takes'],
    [
      '',
      { CONFETD_DATA_DIR: '/a', ETCD_DATA_DIR: '/b' },
      'ETCD_DATA_DIR is ignored, because CONFETD_DATA_DIR',
    ],
    ['--data-dir /b --data-dir /a', {}, `--data-dir ${REPEATED_FLAG}`],
    ['--data-dir /a --interval 1', { ETCD_INTERVAL: 'often' }, 'ETCD_INTERVAL is ignored'],
    ['--data-dir /a --addr a:1 --advertise-client-urls b:1', {}, '--advertise-client-urls is given more'],
    ['--data-dir /a --debug --log-level error', {}, '--log-level is ignored, because --debug'],
  ])('gets a warning: %s %j', (line, env, warning) => {
    expect(read(line, env)).toMatchObject({
      flags: { 'data-dir': '/a' },
      warnings: [expect.stringContaining(warning)],
    });
  });

  test('gets one in the file too, unless it is empty there', () => {
    const path = configFile('etcd.yaml', 'data-dir: /b\nlisten-peer-urls: ""\nwal-dir:\n');
    const line = `--config-file ${path} --listen-peer-urls http://a:1 --wal-dir /w`;
    expect(read(line, { ETCD_DATA_DIR: '/a' }).warnings).toEqual([
      expect.stringContaining(`data-dir in ${path} is ignored, because ETCD_DATA_DIR`),
    ]);
  });

  test('gets one if it is a variable of Consul or Vault', () => {
    const env = { VAULT_ADDR: 'http://a:1', VAULT_TOKEN: 'a', VAULT_CACERT: 'ca', CONSUL_HTTP_TOKEN: 'a' };
    expect(read('--backend vault=a:1 --auth-token b', env).warnings).toEqual([
      expect.stringContaining('VAULT_TOKEN is ignored, because --auth-token'),
    ]);
  });

  test('gets none if the values mean the same, or add up', () => {
    const line = '--interval 60 --interval 1m --node a --node b';
    expect(read(line, { CONFETD_INTERVAL: '60s', CONFETD_NODE: 'a,b' }).warnings).toEqual([]);
  });

  test('is named without its value, which may be a secret', () => {
    const { warnings } = read('-node a -password secret1 -password secret2', { CONFETD_PASSWORD: 'secret3' });
    expect(warnings).toHaveLength(2);
    expect(warnings.join()).not.toContain('secret');
  });

  test('gets a warning from confetd render, also for its own flags', () => {
    expect(parsePreviewCommandLine(RENDER_FLAGS, ['--resource=a', '--resource=b'], {})?.warnings).toEqual([
      expect.stringContaining(`--resource ${REPEATED_FLAG}`),
    ]);
  });
});

test('CONFETD_DEFAULT_X gives way to every other setting, without a warning', () => {
  const env = { CONFETD_DEFAULT_DATA_DIR: '/image' };
  const path = configFile('etcd.yaml', 'data-dir: /a\n');
  expect(read('', env)).toMatchObject({ flags: { 'data-dir': '/image' }, warnings: [] });
  for (const config of [
    read('--data-dir /a', env),
    read('', { ...env, ETCD_DATA_DIR: '/a' }),
    read('', { ...env, CONFETD_DEFAULT_CONFIG_FILE: configFile('b.yaml', ''), ETCD_CONFIG_FILE: path }),
  ])
    expect(config).toMatchObject({ flags: { 'data-dir': '/a' }, warnings: [] });
});

describe('variables that confd 0.16.0 ignores', () => {
  const env = { CONFD_PREFIX: '/opt/x', CONFD_INTERVAL: 'often', CONFD_NOOP: 'true', CONFD_CONFIG_FILE: '/' };
  const ignored = {
    flags: { prefix: '', interval: 600_000, noop: false },
    warnings: Object.keys(env).map((name) => expect.stringContaining(`${name} has no effect`)),
  };

  test.each(['-onetime -backend env', '--backend=consul -watch', '-node a:1', '-srv-domain a'])(
    'only get a warning with %s',
    (line) => expect(read(line, env)).toMatchObject(ignored),
  );

  test('only get a warning if confd.toml selects the backend', () => {
    const path = configFile('confd.toml', 'backend = "env"\n');
    expect(read(`-config-file ${path}`, env)).toMatchObject(ignored);
  });

  test('mean as little to confetd render', () => {
    expect(parsePreviewCommandLine(RENDER_FLAGS, ['--backend=env'], env)).toMatchObject(ignored);
  });

  test.each(['env --onetime', '', '--backend embedded'])('count with "%s", which is not confd\'s', (line) => {
    expect(read(line, { CONFD_PREFIX: '/p' })).toMatchObject({ flags: { prefix: '/p' }, warnings: [] });
  });

  test('do not include its three for TLS', () => {
    const tls = { CONFD_CLIENT_CAKEYS: 'ca', CONFD_CLIENT_CERT: 'cert', CONFD_CLIENT_KEY: 'key' };
    expect(read('-backend consul', { ...env, ...tls })).toMatchObject({
      flags: { 'client-ca-keys': 'ca', 'client-cert': 'cert', 'client-key': 'key' },
      warnings: ignored.warnings,
    });
  });
});

test.each(['version', 'diff', 'check-config', 'validate', 'preflight'])(
  'no variable stands for the action --%s',
  (action) => {
    for (const prefix of ['CONFETD_', 'ETCD_', 'CONFD_', 'CONFETD_DEFAULT_']) {
      const variable = prefix + action.toUpperCase().replace('-', '_');
      for (const value of ['true', '0.16.0']) {
        expect(read('', { [variable]: value })).toMatchObject({
          flags: { [action]: false },
          warnings: [expect.stringContaining(`${variable} is ignored`)],
        });
      }
    }
  },
);
