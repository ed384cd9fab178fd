import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { bundledModules } from '../../support/bundle.ts';
import { run } from '../../support/child.ts';
import { claimPort, scratch, withArguments, writeFiles } from '../../support/daemon.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

/** Writes the paths of all modules that were loaded, and the names of Node's own, into the file $LOADED. */
const RECORDER = `process.once('exit', () => {
  const loaded = [...Object.keys(require.cache), ...process.moduleLoadList];
  require('node:fs').writeFileSync(process.env.LOADED, loaded.join('\\n'));
});`;

/** Returns the modules that a one-shot with a Go template loads: paths in src/, and paths of packages. */
async function loadedBy(...source: readonly string[]): Promise<readonly string[]> {
  const directory = scratch();
  const list = join(directory, 'loaded');
  const recorder = join(directory, 'recorder.ts');
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/a" "none"}}\n',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${directory}/a.out"\n`,
    'conf.d/b.toml': '[[hook]]\ncommand = "true"\n',
    'confd.toml': 'prefix = "/"\n',
    'keys.json': '{"a": "1"}',
  });
  writeFileSync(recorder, RECORDER);
  await run(
    ...withArguments(NPM_CONFETD, [
      '--onetime',
      '--confdir',
      directory,
      '--config-file',
      'confd.toml',
      ...source,
    ]),
    {
      cwd: directory,
      env: { LOADED: list, NODE_OPTIONS: `--require ${recorder}` },
    },
  );
  const loaded = readFileSync(list, 'utf8')
    .split('\n')
    .flatMap((path) => (path.includes('/dist/main/') ? bundledModules(path) : [path]));
  expect(loaded).toContain('main/commands/onetime.ts');
  return loaded;
}

/** Modules that are slow to load and that this template doesn't need. */
const UNNEEDED =
  /^(proto\/generated|templates\/engines\/handlebars|services\/(drivers\/haproxy|os\/linux|proof)|store|server|fleet|cli\/confetctl)\/|\/node_modules\/(@grpc|chokidar|diff|execa|handlebars|pino|prom-client|re2js|saxes|string-width|toml-eslint-parser|yaml)\//;

test.each([
  ['the environment', ['--backend', 'env']],
  ['JSON files', ['--backend', 'file', '--file', 'keys.json']],
])('a one-shot from %s loads no more than it needs', async (_name, source) => {
  const loaded = await loadedBy(...source);
  expect(loaded.filter((path) => UNNEEDED.test(path))).toEqual([]);
  expect(loaded).toContain('NativeModule crypto');
  expect(
    loaded.filter((name) => /^NativeModule (child_process|dgram|dns|http|sqlite|tls)$/.test(name)),
  ).toEqual([]);
});

test.skipIf(!readFileSync('/proc/self/maps', 'latin1').includes('/libc.so.6\n'))(
  'a one-shot loads the addon of koffi without its scripts',
  async () => {
    const loaded = await loadedBy('--backend', 'env');
    expect(loaded.filter((path) => path.includes('koffi'))).toEqual([expect.stringMatching(/koffi\.node$/)]);
  },
);

test('a one-shot from etcdv3 loads only the KV protocol', async () => {
  const loaded = await loadedBy('--backend', 'etcdv3', '--node', `http://127.0.0.1:${await claimPort()}`);
  const protocol = loaded.flatMap((path) => /^proto\/generated\/(\w+)\.ts$/.exec(path)?.[1] ?? []);
  expect(new Set(protocol)).toEqual(new Set(['etcd_auth', 'etcd_kv', 'etcd_rpc']));
});
