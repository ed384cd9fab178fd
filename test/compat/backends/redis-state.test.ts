import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openSource } from '../../../src/backends/registry.ts';
import type { Source } from '../../../src/backends/source.ts';
import { QuickClock } from '../../support/clocks.ts';
import { claimPort, eventually } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { type Redis, startRedis } from '../../support/redis.ts';
import { deps } from '../../unit/backends/deps.ts';
import { Recorder } from '../../unit/backends/recorder.ts';

const { signal } = new AbortController();

async function start(...args: readonly string[]): Promise<Redis> {
  const redis = await startRedis('--repl-diskless-sync-delay', '0', ...args);
  onTestFinished(() => redis.stop());
  return redis;
}

async function open(servers: readonly Pick<Redis, 'node'>[], username = ''): Promise<Source> {
  const nodes = servers.map(({ node }) => node);
  const source = await openSource(
    { type: 'redis', nodes, username, password: username, separator: '/', watch: true, intervalMs: 600_000 },
    // Only the checks and polls are quick. Neither a timeout nor the interval ever ends.
    { ...deps, clock: new QuickClock(20, 10_000) },
  );
  onTestFinished(() => source.close());
  return source;
}

async function follow(source: Source): Promise<Recorder> {
  const recorder = new Recorder();
  source.subscribe(['/app'], recorder);
  await recorder.until(() => recorder.snapshots.length > 0);
  return recorder;
}

const info = async (redis: Redis): Promise<string> => String(await redis.command('INFO', 'all'));
const callsOf = async (redis: Redis, command: string): Promise<number> =>
  Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(await info(redis))?.[1] ?? 0);

async function replicaOf(primary: Redis): Promise<Redis> {
  const replica = await start('--replicaof', ...primary.node.split(':'));
  await eventually(async () => expect(await info(replica)).toContain('master_link_status:up'));
  return replica;
}

describe.skipIf(peer('redis-server') === undefined)('Redis', { timeout: 30_000 }, () => {
  test('a replica counts only while it has its primary', async () => {
    const primary = await start();
    await primary.put('/app/a', '1');
    const [first, second] = [await replicaOf(primary), await replicaOf(primary)];
    const recorder = await follow(await open([first, second]));
    expect(recorder.connections).toEqual([first.node]);
    await primary.kill();
    await recorder.until(() => recorder.disconnections.length > 0);
    await expect((await open([first])).load(['/app'], signal)).rejects.toThrow(
      'without a link to its primary',
    );
    await second.command('REPLICAOF', 'NO', 'ONE');
    await second.put('/app/a', '2');
    await recorder.until(() => recorder.state.get('/app/a') === '2');
  });

  test("a replica is refused if the user can't see its link", async () => {
    const replica = await replicaOf(await start());
    await replica.command('ACL', 'SETUSER', 'ann', 'on', '>ann', '~*', '+@read', '+@connection');
    await expect((await open([replica], 'ann')).load(['/app'], signal)).rejects.toThrow('+info');
  });

  test('a node of a cluster is read only if it has all slots', async () => {
    const cluster = ['--cluster-enabled', 'yes', '--cluster-port', String(await claimPort())];
    const redis = await start(...cluster, '--cluster-require-full-coverage', 'no');
    await redis.command('ACL', 'SETUSER', 'ann', 'on', '>ann', '~*', '+@all', '-@dangerous');
    await redis.command('CLUSTER', 'ADDSLOTSRANGE', '0', '16382');
    await eventually(async () =>
      expect(await redis.command('CLUSTER', 'INFO')).toContain('cluster_state:ok'),
    );
    for (const name of 'abc') await redis.put(`/app/${name}`, '1');
    const sources = [await open([redis]), await open([redis], 'ann')];
    for (const source of sources)
      await expect(source.load(['/app'], signal)).rejects.toThrow('16383 of the 16384 slots');
    await redis.command('CLUSTER', 'ADDSLOTS', '16383');
    for (const source of sources) expect((await source.load(['/app'], signal)).pairs).toHaveLength(3);
  });

  test.each([
    ['', ['+@all'], 'notify-keyspace-events KEA'],
    ['Kg$', ['+@all'], 'notify-keyspace-events KEA'],
    ['', ['+@all', '-config'], 'CONFIG GET'],
    ['KEA', ['+@all', '-info'], 'INFO'],
    ['KEA', ['+@read', '+@connection'], 'PSUBSCRIBE'],
  ])('is polled with the notifications %j and the rules %j', async (events, rules, reason) => {
    const redis = await start('--notify-keyspace-events', events);
    await redis.command('ACL', 'SETUSER', 'ann', 'on', '>ann', '~*', '&*', ...rules);
    const recorder = await follow(await open([redis], 'ann'));
    expect(recorder.connections).toEqual([expect.stringMatching(`polled: .*${reason}`)]);
    await redis.command('HSET', '/app/h', 'f', 'x');
    await recorder.until(() => recorder.state.get('/app/h/f') === 'x');
    expect(recorder.disconnections).toEqual([]);
  });

  test('is polled only until its notifications are switched on', async () => {
    const redis = await start('--notify-keyspace-events', '');
    const recorder = await follow(await open([redis]));
    await redis.command('CONFIG', 'SET', 'notify-keyspace-events', 'KEA');
    await recorder.until(() => recorder.connections.at(-1) === redis.node);
    const [scans, checks] = [await callsOf(redis, 'scan'), await callsOf(redis, 'config\\|get')];
    await eventually(async () => expect(await callsOf(redis, 'config\\|get')).toBeGreaterThan(checks + 6));
    // The listing that has seen the new setting may be followed by one more.
    expect(await callsOf(redis, 'scan')).toBeLessThanOrEqual(scans + 1);
  });

  test('SWAPDB and FLUSHDB are noticed, although they send no notification', async () => {
    const redis = await start();
    await redis.put('/app/a', 'old');
    await redis.command('SELECT', '1');
    await redis.put('/app/a', 'new');
    const recorder = await follow(await open([redis]));
    await redis.command('SWAPDB', '0', '1');
    await recorder.until(() => recorder.state.get('/app/a') === 'new');
    await redis.command('SELECT', '0');
    await redis.command('FLUSHDB');
    await recorder.until(() => recorder.state.size === 0);
  });

  /** Forwards to Redis, but runs `change` before each step of a scan but the first. */
  async function changingDuringScans(
    redis: Redis,
    change: () => Promise<unknown>,
  ): Promise<Pick<Redis, 'node'>> {
    const proxy = createServer((client) => {
      const server = connect(Number(redis.node.split(':')[1]), '127.0.0.1');
      server.on('error', () => undefined).pipe(client);
      client.on('error', () => undefined).on('close', () => server.destroy());
      let forwarded = Promise.resolve();
      client.on('data', (chunk) => {
        forwarded = forwarded.then(async () => {
          if (/SCAN\r\n\$\d+\r\n[1-9]/.test(String(chunk))) await change();
          server.write(chunk);
        });
      });
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close());
    return { node: `127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  }

  test.each(['KEA', ''])(
    'a listing shows no half of a transaction, with the notifications %j',
    async (events) => {
      const redis = await start('--notify-keyspace-events', events);
      const setAll = (value: number) =>
        redis.command(
          'MSET',
          ...Array.from({ length: 1_500 }, (_, at) => [`/app/${at}`, String(value)]).flat(),
        );
      await setAll(0);
      let [changes, limit] = [0, 1];
      const source = await open([
        await changingDuringScans(redis, async () => changes < limit && setAll(++changes)),
      ]);
      const { pairs } = await source.load(['/app'], signal);
      expect(new Set(pairs.map(({ value }) => value))).toEqual(new Set(['1']));
      // A server that never rests is listed all the same.
      [changes, limit] = [1, Number.POSITIVE_INFINITY];
      expect((await source.load(['/app'], signal)).pairs).toHaveLength(1_500);
      expect(changes - 1).toBeLessThanOrEqual(4);
    },
  );
});
