// Where a new hook starts: at the revision at which it was declared, or at which the daemon began to serve.
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import {
  claimPort,
  Daemon,
  directoryWith,
  eventually,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';
import { startEtcdProgram } from '../../support/etcd.ts';
import { eachEtcd } from '../../support/stores.ts';

/** A configuration directory without hooks, and the means to declare one that logs the key of each change. */
function confdir() {
  const directory = directoryWith({ 'conf.d/.keep': '', 'templates/.keep': '' });
  const log = join(directory, 'log');
  const command = `command = "grep -o '/[a-z]/[a-z]*' >> ${log} || test x$CONFETD_GAP != x"`;
  return {
    directory,
    args: ['--confdir', directory],
    declare: (settings = '', keys = '"/h"', target = command) =>
      writeFiles(directory, { 'conf.d/notify.toml': `[[hook]]\nkeys = [${keys}]\n${target}\n${settings}\n` }),
    delivered: () => (existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : []),
  };
}

async function post(endpoint: string, path: string, body: object) {
  const response = await fetch(`http://${endpoint}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  const answer = await response.text();
  if (!response.ok) throw new Error(answer);
  return JSON.parse(answer);
}

/** Puts a key as soon as the port accepts it, which is sooner than confetctl could. Returns the revision. */
async function put(endpoint: string, key: string): Promise<string> {
  const request = { key: btoa(key), value: btoa('v') };
  return (await eventually(() => post(endpoint, 'kv/put', request))).header.revision;
}

async function ctl(endpoint: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await confetctl(['--endpoints', endpoint, ...args]);
  expect(exitCode, stdout + stderr).toBe(0);
  return stdout + stderr;
}

const settled = (endpoint: string) => eventually(() => ctl(endpoint, 'wait', '--local'));

/**
 * Writes a declaration again and again, which keeps the daemon from loading conf.d, and runs `task` once the daemon has
 * noticed the change. From then on a wait times out, because it includes that change.
 */
async function whileDeclaring(
  endpoint: string,
  declare: () => void,
  task: () => Promise<unknown>,
): Promise<void> {
  declare();
  const timer = setInterval(declare, 50);
  try {
    const request = { revision: 1, timeout_ms: 200 };
    await eventually(async () => expect((await post(endpoint, 'render/wait', request)).timed_out).toBe(true));
    await task();
  } finally {
    clearInterval(timer);
  }
}

async function startDaemon(args: readonly string[]): Promise<Daemon> {
  const daemon = await Daemon.spawn({ args });
  onTestFinished(async () => {
    await daemon.stop();
  });
  return daemon;
}

test.each(['', 'once = "cluster"'])('a hook gets the first put of a new member (%s)', async (settings) => {
  const { args, declare, delivered } = confdir();
  declare(settings);
  const { endpoint } = await startDaemon(args);
  await put(endpoint, '/h/first');
  await settled(endpoint);
  expect(delivered()).toEqual(['/h/first']);
});

test('a hook that is new after a crash gets the first put, and no earlier one', async () => {
  const { args, declare, delivered } = confdir();
  const daemon = await startDaemon(args);
  await put(daemon.endpoint, '/h/old');
  await daemon.kill();
  declare();
  await Promise.all([daemon.restart(), put(daemon.endpoint, '/h/first')]);
  await settled(daemon.endpoint);
  expect(delivered()).toEqual(['/h/first']);
});

test('a hook gets the first put of a member that has joined, and no earlier one', async () => {
  const { args, declare, delivered } = confdir();
  declare();
  const withoutHook = confdir().args;
  const argsOf = (name: string) => (name === 'new' ? args : withoutHook);
  const cluster = await Cluster.start({ kind: 'confetd', size: 1, renders: true, args: argsOf });
  onTestFinished(() => cluster.close());
  await put(cluster.endpoints, '/h/old');
  const member = await cluster.add('new', await cluster.leader());
  member.start('existing');
  await put(member.endpoint, '/h/first');
  await settled(member.endpoint);
  expect(delivered()).toEqual(['/h/first']);
}, 60_000);

test('on_start gives the keys after the changes that a stopped member has missed', async () => {
  const { args, declare, delivered } = confdir();
  declare('on_start = "run"');
  const withoutHook = confdir().args;
  const argsOf = (name: string) => (name === 'm1' ? args : withoutHook);
  const cluster = await Cluster.start({ kind: 'confetd', size: 3, renders: true, args: argsOf });
  onTestFinished(() => cluster.close());
  const [member, other] = [cluster.member('m1'), cluster.member('m2')];
  await put(member.endpoint, '/h/a');
  await settled(member.endpoint);
  await member.stop();
  const before = delivered();
  await put(other.endpoint, '/h/b');
  await put(other.endpoint, '/other');
  await member.restart();
  await settled(member.endpoint);
  expect(delivered()).toEqual([...before, '/h/b', '/h/a', '/h/b']);
}, 60_000);

test.each([
  ['', []],
  ['once = "cluster"', []],
  ['', ['--hosts', '*']],
])('put --wait waits for a hook that was just added (%s %s)', async (settings, flags) => {
  const { directory, args, declare, delivered } = confdir();
  // A host without any file or hook takes no part in the fleet.
  writeFiles(directory, { 'conf.d/other.toml': '[[hook]]\nkeys = ["/other"]\ncommand = "true"\n' });
  const { endpoint } = await startDaemon(args);
  await put(endpoint, '/h/old');
  await settled(endpoint);
  let waited: Promise<string> | undefined;
  await whileDeclaring(
    endpoint,
    () => declare(settings),
    () => {
      waited = ctl(endpoint, 'put', '/h/first', 'v', '--wait', ...flags);
      return eventually(async () =>
        expect((await post(endpoint, 'kv/range', { key: btoa('/h/first') })).count).toBe('1'),
      );
    },
  );
  await waited;
  expect(delivered()).toEqual(['/h/first']);
});

test('a webhook that was just added, and keys that were just added to it, get the next put', async () => {
  const bodies: string[] = [];
  const receiver = createServer((request, response) => {
    void text(request).then((body) => {
      bodies.push(body);
      response.end();
    });
  });
  await new Promise<void>((resolve) => receiver.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void receiver.close());
  const url = `url = "http://127.0.0.1:${(receiver.address() as AddressInfo).port}/"`;
  const { args, declare } = confdir();
  const { endpoint } = await startDaemon(args);
  await put(endpoint, '/i/old');
  await settled(endpoint);
  for (const [keys, key] of [
    ['"/h"', '/h/first'],
    ['"/h", "/i"', '/i/first'],
  ] as const) {
    await whileDeclaring(
      endpoint,
      () => declare('', keys, url),
      () => ctl(endpoint, 'put', key, 'v'),
    );
    await settled(endpoint);
  }
  expect(bodies.join('').match(/\/[hi]\/\w+/g)).toEqual(['/h/first', '/i/first']);
});

test('a wait fails for a change that precedes the start of its hook', async () => {
  const { args, declare, delivered } = confdir();
  const { endpoint } = await startDaemon(args);
  const [revision, unrelated] = [await put(endpoint, '/h/old'), await put(endpoint, '/other')];
  await settled(endpoint);
  declare();
  await settled(endpoint);
  for (const keys of [[], [btoa('/h/old')]]) {
    const { problems } = await post(endpoint, 'render/wait', { revision, keys });
    expect(problems).toMatchObject([
      { subject: 'notify#1', reason: { message: expect.stringContaining('started after this change') } },
    ]);
  }
  expect((await post(endpoint, 'render/wait', { revision: unrelated })).problems).toBeUndefined();
  expect(delivered()).toEqual([]);
});

describe.each(eachEtcd())('with $name', ({ etcd: program = '' }) => {
  test('a hook gets the first put through a proxy, and the first after it was added', async () => {
    const { directory, args, declare, delivered } = confdir();
    const etcd = await startEtcdProgram(program);
    onTestFinished(() => etcd.stop());
    await put(etcd.endpoint, '/h/old');
    await put(etcd.endpoint, '/i/old');
    declare();
    const endpoint = `127.0.0.1:${await claimPort()}`;
    const flags = [
      '--backend',
      'etcdv3',
      '--proxy',
      'on',
      '--node',
      etcd.endpoint,
      '--listen-client-urls',
      `http://${endpoint}`,
    ];
    const proxy = spawnConfetd([...args, ...flags], { cwd: directory });
    onTestFinished(async () => {
      await proxy.end('SIGTERM');
    });
    await put(endpoint, '/h/first');
    await settled(endpoint);
    await whileDeclaring(
      endpoint,
      () => declare('', '"/h", "/i"'),
      () => ctl(etcd.endpoint, 'put', '/i/first', 'v'),
    );
    await settled(endpoint);
    expect(delivered()).toEqual(['/h/first', '/i/first']);
  });

  test('on_start gives the keys after the missed changes, although the last change is unrelated', async () => {
    const { directory, args, declare, delivered } = confdir();
    const etcd = await startEtcdProgram(program);
    onTestFinished(() => etcd.stop());
    declare('on_start = "run"');
    const flags = ['--backend', 'etcdv3', '--watch', '--node', etcd.endpoint, '--state-dir', 'state'];
    for (const [key, expected] of [
      ['/h/a', ['/h/a']],
      ['/h/b', ['/h/a', '/h/b', '/h/a', '/h/b']],
    ] as const) {
      await put(etcd.endpoint, key);
      await put(etcd.endpoint, '/other');
      const daemon = spawnConfetd([...args, ...flags], { cwd: directory });
      onTestFinished(async () => {
        await daemon.end('SIGTERM');
      });
      await eventually(async () => expect(delivered()).toEqual(expected));
      await daemon.end('SIGTERM');
    }
  });
});
