import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { eachEtcd, type Store } from '../../support/stores.ts';

const TIMEOUT_MS = 90_000;
const HOSTS = {
  a: {
    'conf.d/hooks.toml': `[[hook]]
keys = ["/web"]
command = "cat ../b/web.conf >> ../purges"
after_files = true
once = "cluster"

[[hook]]
keys = ["/failing"]
command = "false"
`,
  },
  b: {
    'conf.d/web.toml': '[[template]]\nsrc = "web.tmpl"\ndest = "web.conf"\nkeys = ["/web"]\n',
    'templates/web.tmpl': '{{getv "/web"}}\n',
  },
};
const SETUPS = eachEtcd().flatMap((kind) =>
  ['--backend=etcd --watch', '--backend=etcdv3 --watch=false'].map((flags) => ({ ...kind, flags })),
);

describe.each(SETUPS)('hooks on $name with $flags', { timeout: TIMEOUT_MS }, ({ start, flags }) => {
  let store: Store;
  let root: string;
  const hosts: Child[] = [];
  const ctl = (command: string) => store.confetctl(...command.split(' '));

  beforeAll(async () => {
    store = await start();
    root = scratch();
    await ctl('put /web 0');
    await ctl('put /failing 0');
    for (const [name, files] of Object.entries(HOSTS)) {
      const cwd = join(root, name);
      writeFiles(cwd, files);
      const own = ['--name', name, '--confdir', cwd, '--state-dir', join(cwd, 'state')];
      hosts.push(spawnConfetd([...flags.split(' '), `--node=http://${store.endpoint}`, ...own], { cwd }));
    }
    await eventually(async () => expect((await ctl('wait')).stdout).toMatch(/^a .*\nb /ms), {
      timeoutMs: TIMEOUT_MS / 2,
    });
  }, TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.end('SIGKILL')));
    await store?.stop();
  });

  test('a hook that runs once waits for the files of another host', async () => {
    expect(await ctl('pause web --hosts b')).toMatchObject({ exitCode: 0 });
    expect(await ctl('put --wait --hosts a /web 1')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/waits for the files of (a, )?b /),
    });
    expect(existsSync(join(root, 'purges'))).toBe(false);
    await ctl('resume --hosts b');
    expect(await ctl('wait')).toMatchObject({ exitCode: 0 });
    expect(readFileSync(join(root, 'purges'), 'utf8')).toBe('1\n');
  });

  test('a wait fails with a hook, but not for other keys', async () => {
    expect(await ctl('put --wait --hosts a /failing 1')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('hooks#2'),
    });
    expect(await ctl('put --wait /web 2')).toMatchObject({ exitCode: 0 });
    expect(await ctl('put --wait /other 1')).toMatchObject({ exitCode: 0 });
    expect(await ctl('del --wait --prefix /other')).toMatchObject({ exitCode: 0 });
  });
});
