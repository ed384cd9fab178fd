import { join } from 'node:path';
import { expect, test } from 'vitest';
import { claimPort, Daemon, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { STARTS_WITH_OLD_FILES } from '../../support/messages.ts';

const COMMAND = ['--', 'sh', '-c', 'echo "running with $(cat a.out)"; exec sleep 600'];

function confdir(): string {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/a.tmpl': '{{getv "/a"}}\n',
    'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.out"\nkeys = ["/a"]\n',
  });
  return cwd;
}

const start = (cwd: string, flags: readonly string[]) =>
  spawnConfetd([...flags, '--confdir', '.', '--timeout', '0.2s', ...COMMAND], { cwd });

test.each(['a host', 'a proxy'])(
  '%s starts its command with the last good files while the store is down, and takes changes once it is back',
  async (kind) => {
    const store = await Daemon.start({ args: ['--no-render'] });
    await store.confetctl('put', '/a', '1');
    const cwd = confdir();
    const url = `http://127.0.0.1:${await claimPort()}`;
    const cluster = `default=http://127.0.0.1:${store.peerPort}`;
    const flags =
      kind === 'a host'
        ? ['--backend', 'etcdv3', '--node', store.url, '--watch']
        : [
            '--proxy=on',
            '--initial-cluster',
            cluster,
            '--listen-client-urls',
            url,
            '--data-dir',
            join(cwd, 'data'),
          ];
    const first = start(cwd, flags);
    await first.printed('running with 1');
    await first.end('SIGTERM');
    await store.stop();

    const second = start(cwd, flags);
    await second.printed('running with 1');
    await second.printed(STARTS_WITH_OLD_FILES);
    await store.restart();
    await store.confetctl('put', '/a', '2');
    await second.printed('running with 2');
    expect(await second.end('SIGTERM')).toEqual({ code: 0, signal: null });
    expect(second.stdout).toBe('running with 1\nrunning with 2\n');
    await store.stop();
  },
);

test.each([
  ['etcd', '--username=a', '--password=b'],
  ['consul'],
  ['redis'],
  ['vault', '--auth-type=token', '--auth-token=a'],
])('so does a host whose backend is %s', async (backend, ...flags) => {
  const cwd = confdir();
  writeFiles(cwd, { 'keys.yaml': 'a: 1\n' });
  const earlier = start(cwd, ['--backend', 'file=keys.yaml']);
  await earlier.printed('running with 1');
  await earlier.end('SIGTERM');
  const node = `${backend === 'redis' ? '' : 'http://'}127.0.0.1:${await claimPort()}`;
  const host = start(cwd, ['--backend', backend, '--node', node, ...flags]);
  await host.printed('running with 1');
  expect(await host.end('SIGTERM')).toEqual({ code: 0, signal: null });
});

test('the file of an image is never served: not while the store is down, nor because a list is empty', async () => {
  const store = await Daemon.start({ args: ['--no-render'] });
  await store.confetctl('put', '/a', '1');
  await store.stop();
  const cwd = confdir();
  writeFiles(cwd, {
    'a.out': 'welcome\n',
    'templates/a.tmpl': '{{getv "/a"}}{{range gets "/a/deny/*"}}no{{end}}\n',
  });
  const host = start(cwd, ['--backend', 'etcdv3', '--node', store.url, '--watch']);
  await host.printed('the supervised command waits');
  await store.restart();
  await host.printed('running with');
  await host.end('SIGTERM');
  expect(host.stdout).toBe('running with 1\n');
  await store.stop();
});
