import { expect, test } from 'vitest';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import { filesHandler } from '../../../../src/fleet/requests/files.ts';
import { Responder } from '../../../../src/fleet/requests/responder.ts';
import { silentLog, sleep } from '../../../../src/lib/io/index.ts';
import { RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import type { HookFiles } from '../../../../src/render/hooks/index.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { HistorySource, Host, hook } from '../../render/hooks/rig.ts';
import { put } from '../../store/member/single-member.ts';
import { queueDeps } from '../queue/support.ts';
import { fleetStore } from '../support.ts';

const PURGE = hook('purge', ['/a'], { once: 'cluster', afterFiles: true, batch: false });
const APPLIED: HookFiles['verdict'] = async () => ({ is: 'applied', revision: 0 });
const REJECTED: HookFiles['verdict'] = async () => ({ is: 'rejected', by: '/file' });

/** Three hosts that have the hook, report, and answer for their files. */
async function fleet() {
  const store = await fleetStore();
  const { clock, member } = store;
  const source = new HistorySource(store);
  const hosts: Host[] = [];
  async function start(name: string, memberId?: string) {
    const host = await new Host(source, new Map(), name).set(PURGE);
    const leases = new ProcessLeases(
      { pid: 1, host: 9_000 + hosts.push(host), isRunning: () => false },
      new Prng(1),
    );
    const [alive, records] = [leases.next(), leases.next()];
    for (const ID of [alive, records]) await clock.until(member.leases.grant({ ID, TTL: 36_000 }));
    const summary = {
      state: 'up_to_date',
      revision: 1,
      version: '1',
      digest: 'd',
      hooks: 1,
      member: memberId,
    };
    await clock.until(member.put(put(`/_confetd/alive/${name}`, 'id', alive)));
    await clock.until(member.put(put(`/_confetd/hosts/${name}`, JSON.stringify(summary), records)));
    const none = async () => undefined;
    const files = filesHandler({ verdict: (...args) => host.verdict(...args) }, clock);
    const deps = { ...queueDeps(store.api, clock, 0), leases, name: () => name, log: silentLog };
    const responder = new Responder({ wait: none, control: none, drain: none, files }, deps);
    return Object.assign(host, {
      async goOffline(): Promise<void> {
        host.crash();
        responder.close();
        await clock.until(member.leases.revoke({ ID: alive }));
      },
      forget: () => clock.until(member.leases.revoke({ ID: records })),
    });
  }
  const [a, b, c] = [await start('a'), await start('b'), await start('c')];
  const runsAfter = async (ms: number) => {
    await clock.advance(ms);
    return hosts.flatMap(({ succeeded }) => succeeded);
  };
  const wait = async (host: Host, revision: number) =>
    (await clock.until(host.hooks.wait(revision, {}, new AbortController().signal)))[0]?.outcome;
  return { source, clock, member, api: store.api, a, b, c, start, runsAfter, wait };
}

const awaitedBy = (host: Host) =>
  host.hooks.reports().flatMap(({ state }) => (state.is === 'AwaitingHosts' ? state.awaited.names : []));

test('every host names the one that is stuck, and nothing is written until the hook runs', async () => {
  const { source, member, a, b, c, runsAfter } = await fleet();
  b.verdict = REJECTED;
  await source.put('/a/1');
  await runsAfter(5_000);
  const { revision } = member;
  expect(await runsAfter(60_000)).toEqual([]);
  expect(member.revision).toBe(revision);
  // The request is repeated after ten minutes.
  expect(await runsAfter(600_000)).toEqual([]);
  expect(member.revision - revision).toBeLessThan(30);
  expect([a, b, c].map(awaitedBy)).toEqual([['b'], ['b'], ['b']]);
  b.verdict = APPLIED;
  expect(await runsAfter(5_000)).toEqual(['purge: /a/1']);
  expect([a, b, c].map(({ state }) => state)).toEqual(['Idle', 'Idle', 'Idle']);
});

test('a wait fails while a host is stuck, but not once that host is working again, however slowly', async () => {
  const { source, clock, b, c, wait } = await fleet();
  b.verdict = REJECTED;
  const revision = await source.put('/a/1');
  expect(await wait(c, revision)).toBe('failed');
  const reloaded = sleep(clock, 20_000);
  b.verdict = (...args) => reloaded.then(() => APPLIED(...args));
  expect(await wait(c, revision)).toBe('delivered');
});

test("a value that one host has rejected isn't delivered after its correction", async () => {
  const { source, b, runsAfter } = await fleet();
  b.verdict = REJECTED;
  await source.put('/a/1', 'bad');
  await runsAfter(3_000);
  await source.put('/a/1', 'good');
  b.verdict = APPLIED;
  expect(await runsAfter(5_000)).toEqual(['purge: /a/1']);
});

test.each(['a', 'b', 'c'] as const)(
  'an operator on %s releases the changes so far, and no later ones',
  async (name) => {
    const rig = await fleet();
    rig.b.verdict = REJECTED;
    await rig.source.put('/a/1');
    await rig.runsAfter(3_000);
    expect(await rig[name].hooks.skip('purge')).toBeUndefined();
    expect(await rig.clock.until(rig[name].hooks.release('purge'))).toBe(true);
    await rig.source.put('/a/2');
    expect(await rig.runsAfter(10_000)).toEqual(['purge: /a/1']);
  },
);

test('another host takes over from one that dies, and waits for it until it is forgotten', async () => {
  const { source, a, b, c, runsAfter } = await fleet();
  b.verdict = c.verdict = REJECTED;
  await source.put('/a/1');
  await runsAfter(3_000);
  await a.goOffline();
  b.verdict = c.verdict = APPLIED;
  expect(await runsAfter(30_000)).toEqual([]);
  expect(awaitedBy(c)).toEqual(['a']);
  await a.forget();
  expect(await runsAfter(5_000)).toEqual(['purge: /a/1']);
});

test("a removed member isn't waited for", async () => {
  const { source, a, b, c, start, runsAfter } = await fleet();
  for (const host of [a, b, c]) host.members = ['a', 'b', 'c'];
  await (await start('d', 'dd')).goOffline();
  await source.put('/a/1');
  expect(await runsAfter(5_000)).toEqual(['purge: /a/1']);
});

test('after a move to etcd, a former member is waited for', async () => {
  const { source, a, b, c, start, runsAfter } = await fleet();
  for (const host of [a, b, c]) host.members = ['etcd1', 'etcd2', 'etcd3'];
  await (await start('d', 'dd')).goOffline();
  await source.put('/a/1');
  expect(await runsAfter(30_000)).toEqual([]);
  expect(awaitedBy(a)).toEqual(['d']);
});

test("changes that come faster than a host applies them don't starve the hook", async () => {
  const { source, clock, b, runsAfter } = await fleet();
  b.verdict = (...args) => sleep(clock, 2_000).then(() => APPLIED(...args));
  for (let index = 0; index < 20; index++) {
    await source.put(`/a/${index}`);
    await clock.advance(500);
  }
  expect((await runsAfter(0)).length).toBeGreaterThan(5);
  expect(await runsAfter(15_000)).toHaveLength(20);
});

test("a single member, which doesn't report, waits for its own files", async () => {
  const source = new HistorySource(await fleetStore());
  const host = await new Host(source).set(PURGE);
  host.verdict = REJECTED;
  await source.put('/a/1');
  await source.clock.advance(10_000);
  expect([awaitedBy(host), host.attempts]).toEqual([['host'], []]);
  host.verdict = APPLIED;
  await source.clock.advance(2_000);
  expect(host.attempts).toEqual(['purge: /a/1']);
});

test("the log doesn't offer to skip the changes that an operator would release", async () => {
  const { source, b, runsAfter } = await fleet();
  b.verdict = REJECTED;
  await source.put('/a/1');
  await runsAfter(3_000);
  expect(b.logged).toEqual([expect.stringContaining('To run it now')]);
});

test('a member gets time for its first report', async () => {
  const { source, a, b, c, start, runsAfter } = await fleet();
  for (const host of [a, b, c]) host.members = ['a', 'b', 'c', 'd'];
  await source.put('/a/1');
  expect(await runsAfter(3_000)).toEqual([]);
  (await start('d')).verdict = REJECTED;
  expect(await runsAfter(30_000)).toEqual([]);
  expect(awaitedBy(a)).toEqual(['d']);
});

test("a cluster without reports isn't taken for a single member, nor waited for without end", async () => {
  const source = new HistorySource(await fleetStore());
  const host = await new Host(source).set(PURGE);
  host.members = ['host', 'other'];
  await source.put('/a/1');
  await source.clock.advance(3_000);
  expect(host.attempts).toEqual([]);
  await source.clock.advance(5_000);
  expect(host.attempts).toEqual(['purge: /a/1']);
});

test("a record of the wait that can't be read is reported", async () => {
  const { source, clock, member, api, a, b, runsAfter } = await fleet();
  b.verdict = REJECTED;
  await source.put('/a/1');
  await runsAfter(5_000);
  const range = {
    key: Buffer.from('/_confetd/hooks/awaited/'),
    rangeEnd: Buffer.from('/_confetd/hooks/awaited0'),
  };
  const [awaited] = (await clock.until(api.range(RangeRequest.fromPartial(range)))).kvs;
  const key = String(awaited?.key);
  await clock.until(member.put(put(key, '{', awaited?.lease)));
  await runsAfter(5_000);
  expect(a.warnings).toEqual([expect.stringContaining(key)]);
});
