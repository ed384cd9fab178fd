import { join, resolve } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { confdirOptions, readConfig } from '../../../src/config/config.ts';
import { onetimeSourceSpec, sourceSpec } from '../../../src/config/source-spec.ts';
import { flagsForRenderer } from '../../../src/main/daemon/proxy.ts';
import { removeScratch, scratch, writeFiles } from '../../support/daemon.ts';

afterEach(removeScratch);

const VAULT = { VAULT_TOKEN: 't' };

function read(line: string, env: NodeJS.ProcessEnv = {}, toml = '') {
  const directory = scratch();
  writeFiles(directory, { 'confd.toml': toml });
  const config = readConfig(
    ['--config-file', join(directory, 'confd.toml'), ...line.split(' ').filter(Boolean)],
    env,
  );
  if (config === undefined) throw new Error('help was not asked for');
  return config;
}

test('layers keep their order, and each has its location or the flags of its backend', () => {
  const { flags } = read(
    '--backend file=a.yaml --backend file --file b.yaml --backend etcdv3=a:1,b:2 --username u --password p --backend directory=d --backend command=x=1 --backend vault --node https://v --backend env',
  );
  expect(sourceSpec(flags, VAULT)).toMatchObject({
    layers: [
      { type: 'file', paths: [resolve('a.yaml')] },
      { type: 'file', paths: [resolve('b.yaml')] },
      { type: 'etcdv3', endpoints: ['a:1', 'b:2'], credentials: { username: 'u' } },
      { type: 'directory', path: resolve('d') },
      { type: 'command', command: 'x=1' },
      { type: 'vault', nodes: ['https://v'], login: { token: 't' } },
      { type: 'env' },
    ],
  });
});

test('confd.toml has a list, which the command line replaces', () => {
  const toml = 'backend = ["file=a.yaml", "env"]';
  expect(read('', {}, toml).flags.layers).toMatchObject([{ backend: 'file' }, { backend: 'env' }]);
  expect(read('--backend redis', {}, toml).flags.layers).toMatchObject([{ backend: 'redis' }]);
});

test('with Vault among the layers, every file is sensitive', () => {
  expect(confdirOptions(read('--backend vault --backend env').flags).secrets).toBe('all');
});

test('a one-shot run and a proxy read the member as a client, and the other layers stay as they are', () => {
  const { flags } = read(
    '--backend embedded --backend vault --proxy on --listen-client-urls https://127.0.0.1:1 --auto-tls',
  );
  expect(onetimeSourceSpec(flags, VAULT)).toMatchObject({ layers: [{ type: 'etcdv3' }, { type: 'vault' }] });
  expect(flagsForRenderer(flags).layers).toMatchObject([
    { backend: 'etcdv3', 'client-insecure': true },
    { backend: 'vault', 'client-insecure': false, node: [] },
  ]);
});

test.each([
  ['--file x', '--file has no effect: the backend is embedded; remove it, or use --backend file'],
  ['--backend env --node a:1', '--node has no effect: the backend is env'],
  ['--backend file=a --file b', '--backend file=… has its own location'],
  ['--backend etcdv3 --backend vault --node a:1', '--node could be meant for etcdv3 or vault'],
  ['--backend consul --backend vault --auth-token t', 'use VAULT_TOKEN'],
  ['--backend embedded --backend vault --auth-token t', 'use VAULT_TOKEN'],
  ['--backend etcdv3 --backend redis --password p', '--password could be meant for etcdv3 or redis'],
  ['--backend embedded --backend etcdv3', 'only one layer can be etcd or embedded'],
  ['--backend directory', 'as in --backend directory=/run/secrets'],
  ['--backend env=.env', 'the env backend has no location'],
])('%s is refused', (line, message) => {
  expect(() => read(line)).toThrow(message);
});

describe('a setting of a backend that is not in use', () => {
  test('is a warning if it is from a file or a variable', () => {
    expect(read('', { CONFETD_FILE: 'x' }, 'backend = "env"\nnodes = ["a:1"]').warnings).toEqual([
      expect.stringMatching(/^node in .*confd.toml has no effect: the backend is env/),
      expect.stringMatching(/^CONFETD_FILE has no effect/),
    ]);
  });

  test('is ignored if the command line selects another backend than the file, or if it has no value', () => {
    expect(
      read('--backend env --scheme http --node=', {}, 'backend = "etcd"\nusername = "u"').warnings,
    ).toEqual([expect.stringMatching(/^backend in .* is ignored, because --backend/)]);
  });
});
