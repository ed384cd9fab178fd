import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { eventually, scratch, spawnConfetd, waitForFile, writeFiles } from '../../support/daemon.ts';
import { STORE_FULL } from '../../support/messages.ts';
import { eachStore, type Store } from '../../support/stores.ts';

const TEST_TIMEOUT_MS = 120_000;

const FILES = {
  'conf.d/sites.toml': `[template]
src = "site.tmpl"
for_each = "/sites/*"
dest = "out/{{name}}.conf"
keys = ["/sites/{{name}}"]
`,
  'templates/site.tmpl': 'first\n',
  'out/.keep': '',
};

describe.each(eachStore({ cheap: true }))('status on $name', { timeout: TEST_TIMEOUT_MS }, (kind) => {
  let store: Store;
  const directories = { a: '', b: '' };
  const hosts: Child[] = [];
  const statusWith = (pattern: RegExp) =>
    eventually(
      async () => {
        const run = await store.confetctl('status');
        expect(run.stdout).toMatch(pattern);
        return run;
      },
      { timeoutMs: TEST_TIMEOUT_MS, what: () => hosts.map(({ output }) => output).join('\n') },
    );

  beforeAll(async () => {
    store = await kind.start('--quota-backend-bytes', '4000000');
    await store.confetctl('put', '/sites/one', 'x');
    for (const name of ['a', 'b'] as const) {
      const cwd = scratch();
      directories[name] = cwd;
      writeFiles(cwd, FILES);
      const flags = ['--name', name, '--confdir', cwd, '--state-dir', join(cwd, 'state')];
      hosts.push(spawnConfetd([...store.backendFlags, ...flags], { cwd }));
    }
  }, TEST_TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.end('SIGKILL')));
    await store?.stop();
  });

  test('says of etcd that it has never been compacted, until it is', async () => {
    const { stderr } = await statusWith(
      /^2 hosts: 2 up to date\n.*version of confetd: \d.*configuration: \w+\n$/s,
    );
    expect(stderr.includes('never compacted')).toBe(kind.isEtcd);
    await store.confetctl('compaction', '2');
    expect((await store.confetctl('status')).stderr).toBe('');
  });

  test('a new item changes nothing but the summaries', async () => {
    const resources = () => store.confetctl('get', '--prefix', '/_confetd/resources/', '-w', 'json');
    const before = JSON.parse((await resources()).stdout).kvs;
    await store.confetctl('put', '/sites/two', 'x');
    await statusWith(/^up to date a {2}2 files.*^up to date b {2}2 files/ms);
    expect(JSON.parse((await resources()).stdout).kvs).toEqual(before);
    expect(before).toHaveLength(2);
  });

  test('shows a host that has another template, until it is stopped', async () => {
    writeFiles(directories.b, { 'templates/site.tmpl': 'second\n' });
    await statusWith(/^DIFFERENT: .* 2 configurations\n +\w+ {2}a\n +\w+ {2}b\n/m);
    await statusWith(/^the template of \S+\{\{name\}\}\.conf differs/m);
    await hosts[1]?.end('SIGTERM');
    expect((await statusWith(/^2 hosts: 1 stopped, 1 up to date\n/)).stdout).not.toContain('DIFFERENT');
  });

  test('fails if the store is full, and a host says so and keeps rendering', async () => {
    await eventually(
      async () =>
        expect((await store.confetctl('put', '/filler', 'x'.repeat(500_000))).stderr).toContain(
          'space exceeded',
        ),
      { timeoutMs: TEST_TIMEOUT_MS },
    );
    expect(await statusWith(new RegExp(`^error: ${STORE_FULL}`, 'm'))).toMatchObject({ exitCode: 1 });
    writeFiles(directories.a, { 'templates/site.tmpl': 'third\n' });
    await waitForFile(join(directories.a, 'out/one.conf'), (text) => text === 'third\n');
    await eventually(
      async () => expect(hosts[0]?.output).toContain("the store rejects this host's reports"),
      {
        timeoutMs: TEST_TIMEOUT_MS,
      },
    );
  });
});
