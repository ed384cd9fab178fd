// A one-shot removes the file of an item only if it reads the source that has created the file.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { confetd } from '../../support/confd-directory.ts';
import { Daemon, directoryWith, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startRedis } from '../../support/redis.ts';

/** A conf.d with a file for each site, and a state directory of its own. */
function sites(files: Readonly<Record<string, string>> = {}) {
  const directory = directoryWith({
    'templates/site.tmpl': 'site\n',
    'conf.d/site.toml': '[template]\nsrc = "site.tmpl"\nfor_each = "/sites/*"\ndest = "{{name}}.site"\n',
    ...files,
  });
  const home = scratch();
  return {
    directory,
    records: () =>
      readdirSync(home, { recursive: true, encoding: 'utf8' })
        .filter((name) => name.endsWith('.json'))
        .map((name) => join(home, name)),
    /** Runs with --strict, and says which sites have a file afterwards, and which of them the run has named as staying. */
    run: async (args: readonly string[], env: Readonly<Record<string, string>> = {}) => {
      const all = [...args, '--onetime', '--strict'];
      const { code, stdout, stderr } = await confetd(directory, all, { ...env, CONFETD_STATE_HOME: home });
      const named = [...(stdout + stderr).matchAll(/(\w+)\.site isn't removed/g)].map(
        ([, name = '']) => name,
      );
      const existing = readdirSync(directory).flatMap((name) => /^(\w+)\.site$/.exec(name)?.[1] ?? []);
      return { code, files: existing.sort().join(' '), named: [...new Set(named)].sort().join(' ') };
    },
  };
}

async function redisWith(names: readonly string[], ...args: readonly string[]) {
  const redis = await startRedis(...args);
  onTestFinished(() => redis.stop());
  for (const name of names) await redis.put(`/sites/${name}`, '1');
  return redis;
}

test.skipIf(!peer('redis-server')).each([[[]], [['--state-dir', 'state']]])(
  'each Redis server and each database removes only its own files (%j)',
  async (flags) => {
    const [first, second] = [await redisWith(['a', 'b']), await redisWith(['c'])];
    const { run } = sites();
    const from = (node: string) => run(['redis', '--node', node, ...flags]);
    await from(first.node);
    expect(await from(second.node)).toEqual({ code: 0, files: 'a b c', named: 'a b' });
    await first.delete('/sites/b');
    expect(await from(first.node)).toEqual({ code: 0, files: 'a c', named: 'c' });
    await first.command('SELECT', '1');
    await first.put('/sites/d', '1');
    expect(await from(`${first.node}/1`)).toEqual({ code: 0, files: 'a c d', named: 'a c' });
  },
);

test.skipIf(!peer('redis-server'))('a layer removes its files whatever the other layers are', async () => {
  const [first, second] = [await redisWith(['a'], '--requirepass', 'hunter2'), await redisWith(['b'])];
  const { run, directory, records } = sites({ 'keys.yaml': 'sites: {x: 1, y: 1}' });
  const from = (node: string) =>
    run(['--backend', 'file', '--backend', 'redis', '--file', 'keys.yaml', '--node', node]);
  expect(await from(`redis://:hunter2@${first.node}`)).toEqual({ code: 0, files: 'a x y', named: '' });
  const saved = records().map((path) => readFileSync(path, 'utf8'));
  expect(saved.join()).toContain(first.node);
  expect(saved.join()).not.toContain('hunter2');
  writeFiles(directory, { 'keys.yaml': 'sites: {x: 1}' });
  expect(await from(second.node)).toEqual({ code: 0, files: 'a b x', named: 'a' });
});

test('--accept-source lets no cluster remove the files of another', async () => {
  const start = (name: string) => Daemon.start({ args: ['--no-render', '--initial-cluster-token', name] });
  const [first, second] = await Promise.all([start('first'), start('second')]);
  for (const name of ['a', 'b']) await first.confetctl('put', `/sites/${name}`, '1');
  await second.confetctl('put', '/sites/c', '1');
  const { run } = sites();
  const from = (url: string) => run(['etcdv3', '--node', url, '--accept-source']);
  await from(first.url);
  expect(await from(second.url)).toEqual({ code: 0, files: 'a b c', named: 'a b' });
  await first.confetctl('del', '/sites/b');
  const otherAddress = first.url.replace('127.0.0.1', 'localhost');
  expect(await from(otherAddress)).toEqual({ code: 0, files: 'a c', named: 'c' });
});

test('another command removes no file', async () => {
  const { run, directory } = sites({ 'a.json': '{"sites":{"a":1,"b":1}}', 'c.json': '{"sites":{"c":1}}' });
  const from = (name: string) => run(['--backend', `command=cat ${name}.json`]);
  await from('a');
  expect(await from('c')).toEqual({ code: 0, files: 'a b c', named: 'a b' });
  writeFiles(directory, { 'a.json': '{"sites":{"a":1}}' });
  expect(await from('a')).toEqual({ code: 0, files: 'a c', named: 'c' });
});

const KEY_FILES = { 'keys/eu.yaml': 'sites: {a: 1, b: 1}', 'keys/us.yaml': 'sites: {c: 1}' };

test('another filter removes no file', async () => {
  const { run, directory } = sites(KEY_FILES);
  const from = (name: string) => run(['file', '--file', 'keys', '--filter', `${name}.yaml`]);
  await from('eu');
  expect(await from('us')).toEqual({ code: 1, files: 'a b c', named: 'a b' });
  writeFiles(directory, { 'keys/eu.yaml': 'sites: {a: 1}' });
  expect(await from('eu')).toEqual({ code: 1, files: 'a c', named: 'c' });
});

test('only a run without a filter removes a file whose record, of version 4, has none', async () => {
  const { run, directory, records } = sites(KEY_FILES);
  await run(['file', '--file', 'keys', '--filter', 'eu.yaml']);
  for (const path of records()) {
    const record = JSON.parse(readFileSync(path, 'utf8'));
    if (record.applied === undefined) continue;
    const applied = { ...record.applied, itemFilter: undefined };
    writeFileSync(path, JSON.stringify({ ...record, version: 4, applied }));
  }
  expect(await run(['file', '--file', 'keys', '--filter', 'us.yaml'])).toMatchObject({ files: 'a b c' });
  rmSync(join(directory, 'keys/us.yaml'));
  writeFiles(directory, { 'keys/eu.yaml': 'sites: {a: 1, c: 1}' });
  expect(await run(['file', '--file', 'keys'])).toEqual({ code: 0, files: 'a c', named: '' });
});

test('a named state directory keeps the files of another prefix, and those of variables', async () => {
  const { run } = sites({ 'keys.yaml': '{eu: {sites: {a: 1}}, us: {sites: {b: 1}}}' });
  const from = (prefix: string) => run(`file --file keys.yaml --prefix ${prefix} --state-dir one`.split(' '));
  await from('/eu');
  expect(await from('/us')).toEqual({ code: 0, files: 'a b', named: 'a' });
  await run(['env', '--state-dir', 'two'], { SITES_X: '1', SITES_Y: '1' });
  expect(await run(['env', '--state-dir', 'two'], { SITES_X: '1' })).toEqual({
    code: 1,
    files: 'a b x y',
    named: 'y',
  });
});
