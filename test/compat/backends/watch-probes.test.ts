import { expect, onTestFinished, test, vi } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { WatchMonitor } from '../../../src/client/watch-monitor.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { Child, run } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch } from '../../support/daemon.ts';
import { startEtcdProgram } from '../../support/etcd.ts';
import { etcdWithV2, peer } from '../../support/peers.ts';

const programs = [...new Set([peer('etcd'), etcdWithV2(), 'confetd'])].filter((path) => path !== undefined);

/** Probes a watch twice, and checks that it still delivers events. Returns the revision in the answer. */
async function probe(endpoint: string): Promise<number | undefined> {
  const add = vi.spyOn(WatchMonitor.prototype, 'add');
  const credentials = { username: 'narrow', password: 'pw' };
  const client = new Client({
    clock: new NodeClock(),
    random: new NodeRandom(),
    endpoints: [endpoint],
    credentials,
  });
  const key = Buffer.from('/a');
  const { header } = await eventually(() => client.put({ key }));
  const listener = { events: vi.fn(), lost: vi.fn(), ended: vi.fn() };
  const watch = client.watch(
    { key, rangeEnd: Buffer.of(), startRevision: (header?.revision ?? 0) + 1 },
    listener,
  );
  try {
    await eventually(() => expect(add).toHaveBeenCalled());
    const stream = add.mock.lastCall?.[0];
    await stream?.probe();
    const revision = await stream?.probe();
    await client.put({ key });
    await eventually(() => expect(listener.events).toHaveBeenCalledOnce());
    expect([...listener.lost.mock.calls, ...listener.ended.mock.calls]).toEqual([]);
    return revision;
  } finally {
    add.mockRestore();
    watch.close();
    client.close();
  }
}

test.skipIf(!peer('etcdctl')).each(programs)(
  '%s answers the probes of a watch, also for a restricted user',
  async (program) => {
    const args = ['--bcrypt-cost', '4'];
    const store = await (program === 'confetd' ? Daemon.start({ args }) : startEtcdProgram(program, ...args));
    onTestFinished(async () => {
      await store.stop();
    });
    const proxy = program === 'confetd' ? undefined : `127.0.0.1:${await claimPort()}`;
    if (proxy !== undefined) {
      const flags = ['--endpoints', store.endpoint, '--listen-addr', proxy];
      const child = new Child(program, ['grpc-proxy', 'start', ...flags], { cwd: scratch() });
      onTestFinished(async () => {
        await child.end('SIGKILL');
      });
      // Without a revision, all watches are probed each time.
      expect(await probe(proxy)).toBeUndefined();
    }
    expect(await probe(store.endpoint)).toBeGreaterThan(1);
    for (const command of [
      'user add root:pw',
      'user grant-role root root',
      'role add narrow',
      'role grant-permission narrow readwrite /a',
      'user add narrow:pw',
      'user grant-role narrow narrow',
      'auth enable',
    ])
      expect(
        await run(peer('etcdctl') ?? '', ['--endpoints', store.endpoint, ...command.split(' ')]),
      ).toMatchObject({ code: 0 });
    expect(await probe(store.endpoint)).toBeGreaterThan(1);
    if (proxy !== undefined) expect(await probe(proxy)).toBeUndefined();
  },
);
