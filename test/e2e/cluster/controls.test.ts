import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { pausedBy, reasonPattern } from '../../support/reasons.ts';
import { eachStore, type Store } from '../../support/stores.ts';

const TIMEOUT_MS = 120_000;

/** The hook records what the hosts a and b serve when it runs. The host c has the hook, but no file. */
const HOOK = {
  'conf.d/purge.toml': `[[hook]]
keys = ["/web"]
command = "echo $(cat ../a/web.conf ../b/web.conf) >> ../purges"
after_files = true
once = "cluster"
`,
};
const WEB = {
  'conf.d/web.toml': '[[template]]\nsrc = "web.tmpl"\ndest = "web.conf"\nkeys = ["/web"]\n',
  'templates/web.tmpl': '{{getv "/web"}}\n',
};

describe.each(eachStore())('controls through $name', { timeout: TIMEOUT_MS }, ({ start }) => {
  let store: Store;
  let root: string;
  const hosts = new Map<string, Child>();
  const ctl = (command: string) => store.confetctl(...command.split(' '));
  const lastPurge = () => readFileSync(join(root, 'purges'), 'utf8').trimEnd().split('\n').at(-1);
  const until = (check: () => Promise<void>) => eventually(check, { timeoutMs: TIMEOUT_MS / 2 });
  const untilReported = (pattern: RegExp) =>
    until(async () => expect((await ctl('why')).stdout.replaceAll(/\s+/g, ' ')).toMatch(pattern));

  function startHost(name: string): void {
    const cwd = join(root, name);
    writeFiles(cwd, name === 'c' ? HOOK : { ...HOOK, ...WEB });
    const flags = ['--name', name, '--confdir', cwd, '--state-dir', join(cwd, 'state')];
    hosts.set(name, spawnConfetd([...store.backendFlags, ...flags], { cwd }));
  }

  beforeAll(async () => {
    store = await start();
    root = scratch();
    await ctl('put /web 0');
    for (const name of ['a', 'b', 'c']) startHost(name);
    await until(async () => expect((await ctl('wait')).stdout.match(/up to date/g)).toHaveLength(3));
  }, TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all([...hosts.values()].map((host) => host.end('SIGKILL')));
    await store?.stop();
  });

  test('a hook that runs once waits for a paused host, until that is resumed or the hook is accepted', async () => {
    expect(await ctl('put --wait /web 1')).toMatchObject({ exitCode: 0 });
    expect(lastPurge()).toBe('1 1');
    expect((await ctl('pause web --hosts b')).stdout).toMatch(/^b {2}paused: \S+web.conf\nnot asked: a, c /);
    await ctl('put /web 2');
    await untilReported(reasonPattern({ code: 'HookAwaitsHosts', hosts: ['b'], count: 1 }));
    expect(lastPurge()).toBe('1 1');
    expect(await ctl('accept purge#1 --hosts b')).toMatchObject({ exitCode: 0 });
    await until(async () => expect(lastPurge()).toBe('2 1'));
    await ctl('put /web 3');
    expect(await ctl('resume --hosts *')).toMatchObject({ exitCode: 0 });
    expect(await ctl('wait')).toMatchObject({ exitCode: 0 });
    expect(lastPurge()).toBe('3 3');
  });

  test("a pause of a hook keeps its author across a restart, and a host that isn't reached is a failure", async () => {
    expect(await ctl('pause purge#1 --hosts c')).toMatchObject({ exitCode: 0 });
    await hosts.get('c')?.end('SIGTERM');
    expect(await ctl('resume --hosts c,d')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/c {2}not reached.*\nd {2}matches no host/),
    });
    startHost('c');
    const pause = new RegExp(String.raw`${pausedBy('account')} \S+ at \d{4}-`);
    await until(async () => expect(hosts.get('c')?.output).toMatch(pause));
    await untilReported(pause);
  });
});
