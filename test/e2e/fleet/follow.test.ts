import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Client } from '../../../src/client/index.ts';
import { clientApi } from '../../../src/fleet/api.ts';
import { keyLease } from '../../../src/fleet/list-syncs/key-lease.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { KVService, TxnRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { type Child, run } from '../../support/child.ts';
import { RunningCommand } from '../../support/confetctl.ts';
import {
  Daemon,
  eventually,
  scratch,
  spawnConfetctl,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { eachStore } from '../../support/stores.ts';
import { Backend, Balancer } from './balancers.ts';

function listSync({ endpoint }: { readonly endpoint: string }, ...args: string[]): Child {
  const child = spawnConfetctl(['--endpoints', endpoint, 'apply', '--prefix=/web/', '--prune', ...args], {
    open: true,
  });
  onTestFinished(async () => {
    await child.end('SIGKILL');
  });
  return child;
}

const send = (child: Child, list: object): void => child.write(`${JSON.stringify(list)}\n`);
const echo = (list: object) => ['--interval=200ms', '--', 'echo', JSON.stringify(list)];

async function startDaemon(confdir = scratch()): Promise<Daemon> {
  const daemon = await Daemon.start({ cwd: confdir, args: ['--confdir', confdir] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  return daemon;
}

/** A daemon with a file of the values that match a pattern. Its check rejects the value `bad`. */
async function checkedFile(pattern: string) {
  const directory = scratch();
  const dest = join(directory, 'out');
  writeFiles(directory, {
    'templates/t': `{{range gets "${pattern}"}}{{.Value}};{{end}}`,
    'conf.d/t.toml': `[template]\nsrc = "t"\ndest = "${dest}"\nkeys = ["/web"]\ncheck_cmd = "! grep -q bad {{.src}}"\n`,
  });
  return {
    daemon: await startDaemon(directory),
    shows: (text: string) => waitForFile(dest, (found) => found === text),
  };
}

describe('apply follows a source', () => {
  test.each(eachStore())(
    'list syncs of one prefix take turns on $name, with the role for deployments',
    async (kind) => {
      const store = await kind.start('--bcrypt-cost=4');
      onTestFinished(async () => {
        await store.stop();
      });
      const setup = [
        // A copy of a claim, as make-mirror leaves it, would never expire.
        'put /_confetd/followers/web/ copy',
        'put --ttl=600 /web/other 1',
        'role add ci --deploy /web/',
        'user add ci:pw',
        'user grant-role ci ci',
        'user add root:pw',
        'auth enable',
      ];
      for (const line of setup)
        expect(await store.confetctl(...line.split(' '))).toMatchObject({ exitCode: 0 });
      const start = (ttl: number, ...args: string[]) =>
        listSync(store, '--user=ci:pw', `--ttl=${ttl}`, ...args);
      const first = start(60, ...echo({ '/web/a': '1', '/web/b': '2' }));
      await first.printed('2 added, 0 changed, 0 deleted');
      const [second, below] = [
        start(60, ...echo({ '/web/a': '1' })),
        start(60, '--prefix=/web/x', ...echo({})),
      ];
      for (const other of [second, below])
        await other.printed(`/web/ is already followed by process ${first.pid}`);
      await below.end('SIGTERM');
      expect(second.stdout + below.stdout).toBe('');
      await first.end('SIGKILL');
      await second.printed('0 added, 0 changed, 1 deleted, 1 unchanged (- /web/b)');
      expect(await second.end('SIGTERM')).toMatchObject({ code: 0 });
      await start(90, ...echo({ '/web/a': '1' })).printed('0 added, 1 changed, 0 deleted');
    },
  );

  test('commands know whether the source works', async () => {
    const daemon = await startDaemon();
    const ctl = (line: string) => daemon.confetctl(...line.split(' '));
    const child = listSync(daemon, '--follow', '-');
    send(child, { '/web/a': '10.0.0.1:80' });
    await child.printed('1 added');
    expect(await ctl('del /web/a --drain')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/nothing was stored: .*"\/web\/a".*change the source/),
    });
    expect(await ctl('put /web/a 1 --wait --strict')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/nothing was stored: .*--strict/),
    });
    expect(await ctl('put /web/b 1 --wait')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('warning: /web/ follows a source'),
    });

    send(child, { secret: 'outside of the prefix' });
    await eventually(async () => {
      // The deletion stands for the expiry after 30 s.
      await ctl('del /_confetd/followers/web/current');
      expect((await ctl('status --local -w json')).stdout).toContain("isn't a valid list");
      expect((await ctl('put /web/c 1 --wait')).stderr).not.toContain('follows a source');
    });
    for (const line of ['status --local', 'status', 'wait --local --strict', 'wait --strict']) {
      const { code, stdout, stderr } = await ctl(line);
      expect([code, stdout + stderr], line).toEqual([1, expect.stringContaining('/web/ is stale')]);
      expect(stdout + stderr).not.toContain('secret');
    }
    expect(JSON.parse((await ctl('status -w json')).stdout).totals.failed).toBe(0);
    expect(await ctl('wait')).toMatchObject({ code: 0 });
    expect((await ctl('forget /web/')).stderr).toContain('is running');
    await child.end('SIGTERM');
    expect(await ctl('wait --strict')).toMatchObject({ code: 0 });
  });

  test('the keys of a dead host leave the file, and those of a restarted one stay although its source fails', async () => {
    const { daemon, shows } = await checkedFile('/web/*/*');
    const start = (host: string, ...args: string[]) =>
      listSync(daemon, `--prefix=/web/${host}/`, '--ttl=6', ...args);
    const a = start('a', ...echo({ web: { a: { x: 1, y: 2 } } }));
    const b = start('b', ...echo({ web: { b: { x: 3, y: 4 } } }));
    await shows('1;2;3;4;');
    await a.end('SIGKILL');
    await start('a', '--follow', '--', 'false').printed('the source failed');
    await b.end('SIGTERM');
    await shows('1;2;');
    const { kvs } = JSON.parse((await daemon.confetctl('get', '--prefix', '/web/', '-w', 'json')).stdout);
    expect(kvs).toMatchObject([{ version: 1 }, { version: 1 }]);
  });

  test.each(eachStore())(
    'a list sync writes only with a working source and the claim, on $name',
    async (kind) => {
      const store = await kind.start();
      onTestFinished(async () => {
        await store.stop();
      });
      const values = async (prefix: string) =>
        (await store.confetctl('get', '--prefix', prefix, '--print-value-only')).stdout;
      const [a, b] = [listSync(store, '--follow', '-'), listSync(store, '--follow', '-')];
      send(a, { '/web/a': 'old' });
      await a.printed('1 added');
      send(b, { '/web/b': 'new' });
      await b.printed('already followed');
      a.write('error\n');
      await b.printed('(+ /web/b, - /web/a)');
      b.write('error\n');
      await eventually(async () =>
        expect((await store.confetctl('get', '/_confetd/followers/web/')).stdout).toBe(''),
      );
      await store.confetctl('put', '/web/c', 'repair');
      await store.confetctl('put', '--ttl=600', '/web/d', 'leased');
      expect(await values('/web/')).toBe('new\nrepair\nleased\n');

      send(a, { '/web/a': 'old', '/web/d': 'listed' });
      await a.printed('(+ /web/a, - /web/b, - /web/c)');
      await a.printed('another program has leased (~ /web/d)');
      // The list sync doesn't notice the loss of its claim before the next renewal.
      await store.confetctl('put', '--ttl=600', '/_confetd/followers/web/', 'other');
      send(a, {});
      await a.printed(/lost its claim|followed by another host/);
      expect(await values('/web/')).toBe('old\nleased\n');
    },
  );

  test('a list is stored although the check rejects it, and outlasts the loss of its lease and an outage', async () => {
    const { daemon, shows } = await checkedFile('/web/*');
    const child = listSync(daemon, '--ttl=4', '--follow', '-');
    send(child, { '/web/a': 'secret' });
    await shows('secret;');
    send(child, { '/web/a': 'bad' });
    await child.printed('1 changed');
    for (const lease of (await daemon.confetctl('lease', 'list')).stdout.match(/^[\da-f]+$/gm) ?? [])
      await daemon.confetctl('lease', 'revoke', lease);
    await child.printed(/1 changed.*\n.*1 added/);
    expect((await daemon.confetctl('get', '/web/a')).stdout).toContain('bad');
    send(child, Object.fromEntries(Array.from({ length: 100_000 }, (_, at) => [`/web/${at}`, 'x'])));
    await child.printed('--batches');
    await daemon.stop();
    send(child, { '/web/b': 'old' });
    await child.printed("the store can't be used");
    send(child, { '/web/c': 'new' });
    await daemon.restart();
    await shows('new;');
    await child.printed('the store works again');
    expect(child.output).not.toContain('secret');
  });

  test('says so if somebody else has created its lease, or has attached a key to it', async () => {
    const daemon = await startDaemon();
    const client = new Client({
      endpoints: [daemon.endpoint],
      clock: new NodeClock(),
      random: new NodeRandom(),
    });
    onTestFinished(() => client.close());
    const { lease } = keyLease(clientApi(client), '/web/', 4_000, () => {});
    await client.leaseGrant({ ID: lease, TTL: 9_999 });
    const setup = [
      'role add ci --deploy /web/',
      'user add ci:pw',
      'user grant-role ci ci',
      'user add root:pw',
      'auth enable',
    ];
    for (const line of setup) await daemon.confetctl(...line.split(' '));
    const child = listSync(daemon, '--user=ci:pw', '--ttl=4', ...echo({ '/web/a': '1' }));
    await child.printed('1 added');
    await eventually(() => expect(child.stderr).toContain('9999 s instead of 4 s'));
    await daemon.confetctl('--user=root:pw', 'put', `--lease=${lease.toString(16)}`, '/other', '1');
    await child.printed(`lease timetolive --keys ${lease.toString(16)}`);
  });

  test('waits for a write whose response was lost', async () => {
    const { daemon } = await checkedFile('/web/*');
    const spy = vi.spyOn(Client.prototype, 'txn');
    onTestFinished(() => spy.mockRestore());
    const args = ['apply', '--prefix=/web/', '--prune', '--wait', '--follow', '-'];
    const command = new RunningCommand(['--endpoints', daemon.endpoint, ...args]);
    onTestFinished(async () => {
      command.end();
      await command.result;
    });
    command.write('{}\n');
    await command.printed('nothing to do');
    spy.mockImplementation(async function (this: Client, request) {
      const response = await this.call(KVService.txn, TxnRequest.fromPartial(request), 'write');
      if (response.responses[0]?.response?.$case === 'responsePut') throw new Error('the response was lost');
      return response;
    });
    command.write('{"/web/a": "1"}\n');
    await command.printedOnStderr('the response was lost');
    await eventually(() => expect(command.stdout).toMatch(/^revision \d+: \S*out {2}rev/m));
  });

  test.each(['SIGTERM', 'SIGKILL'] as const)('%s also ends the processes of the command', async (signal) => {
    const { daemon } = await checkedFile('/web/*');
    const path = join(scratch(), 'pid');
    const child = listSync(
      daemon,
      '--follow',
      '--',
      'sh',
      '-c',
      `sleep 100 & echo $! >${path}; echo {}; wait`,
    );
    await child.printed('nothing to do');
    const state = async () => (await run('cat', [`/proc/${Number(readFileSync(path, 'utf8'))}/stat`])).stdout;
    expect(await state()).toMatch(/\) [RSD] /);
    await child.end(signal);
    await eventually(async () => expect(await state()).not.toMatch(/\) [RSD] /));
  });

  test.skipIf(!peers('nginx'))(
    'a drain holds up no list, and a server that returns is not called drained',
    async () => {
      const [balancer, a, b] = [await Balancer.create('nginx'), await Backend.start(), await Backend.start()];
      const daemon = await startDaemon(balancer.directory);
      const only = ({ address }: Backend) => ({ '/web/s': JSON.stringify({ address }) });
      const child = listSync(daemon, '--drain', '--follow', '-');
      await daemon.confetctl('put', '--wait', '/web/s', only(a)['/web/s']);
      await balancer.start();
      const { result } = await a.hold(balancer);
      send(child, only(b));
      await child.printed(/draining .* connection/);
      send(child, only(a));
      await child.printed(`back in the list, and therefore in use: ${a.address}`);
      await child.printed(`drained ${b.address}`);
      a.release();
      expect(await result).toBe('done');
      expect(child.stderr).not.toContain('To wait again');
      expect(child.stdout).not.toContain(`drained ${a.address}`);
      send(child, {
        web: Array.from({ length: 260 }, (_, at) => JSON.stringify({ address: `127.0.0.2:${at + 1}` })),
      });
      await child.printed(`drained ${a.address}`);
      send(child, only(a));
      await child.printed('260 deleted');
      await child.printed('not drained, because a drain has at most 256 addresses');
    },
  );
});
