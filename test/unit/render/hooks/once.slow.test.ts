import { expect, test } from 'vitest';
import { sharedId } from '../../../../src/render/hooks/shared-hook.ts';
import { fleetStore } from '../../fleet/support.ts';
import { put } from '../../store/member/single-member.ts';
import { HistorySource, Host, hook } from './rig.ts';

const ONCE = hook('a', ['/a'], { once: 'cluster' });
const POSITION_KEY = `/_confetd/hooks/positions/${sharedId(ONCE)}`;
const LOCK_KEY = `/_confetd/hooks/locks/${sharedId(ONCE)}/slots/0`;

const keysOf = (runs: readonly string[]): string[] => runs.flatMap((run) => run.split(' ').slice(1));

/** Hosts with a hook that has `once = "cluster"`. They start, and get each change, in the reverse order of their names. */
async function cluster(count = 3) {
  const store = await fleetStore();
  const { clock, member } = store;
  const source = new HistorySource(store);
  const host = (index: number) => new Host(source, new Map(), `h${String(index).padStart(3, '0')}`);
  const others = Array.from({ length: count - 3 }, (_, index) => host(index + 3));
  const hosts = [host(0), host(1), host(2), ...others] as const;
  for (const each of [...hosts].reverse()) await each.set(ONCE);
  const delivered = () => keysOf(hosts.flatMap(({ succeeded }) => succeeded)).sort();
  const forge = (key: string, value: string, lease = 0n) => clock.until(member.put(put(key, value, lease)));
  return { source, clock, member, hosts, delivered, forge };
}

test('three hosts deliver each change once, and never at the same time', async () => {
  const { source, clock, hosts, delivered } = await cluster();
  const keys = Array.from({ length: 40 }, (_, at) => `/a/${at + 10}`);
  for (const key of keys) {
    await source.put(key);
    await clock.advance(35);
    expect(hosts.filter(({ running }) => running > 0).length).toBeLessThan(2);
  }
  await clock.advance(3_000);
  expect(delivered()).toEqual(keys);
  expect(hosts.map(({ state }) => state)).toEqual(['Idle', 'Idle', 'Idle']);
});

test('a wait fails for a change that precedes the start of the hook on the first host', async () => {
  const source = new HistorySource(await fleetStore());
  const { clock, origin } = source;
  const declaredAt = { origin, revision: await source.put('/other') };
  const early = await source.put('/a/early');
  const first = await new Host(source, new Map(), 'first').set(ONCE);
  const second = new Host(source, new Map(), 'second');
  await clock.until(second.hooks.setHooks([ONCE], Promise.resolve(declaredAt)));
  const late = await source.put('/a/late');
  await clock.advance(3_000);
  const wait = (revision: number) =>
    clock.until(second.hooks.wait(revision, {}, new AbortController().signal));
  expect(await wait(early)).toMatchObject([{ outcome: 'missed' }]);
  expect(await wait(late)).toMatchObject([{ outcome: 'delivered' }]);
  expect(keysOf([...first.succeeded, ...second.succeeded])).toEqual(['/a/late']);
});

test('hosts on which the hook has gained a name share its lock with the others, and no run is interrupted', async () => {
  const { source, clock, hosts, delivered } = await cluster();
  await source.put('/a/1');
  await clock.advance(170);
  expect(hosts[0].running).toBe(1);
  await hosts[0].hooks.setHooks([{ ...ONCE, name: 'named' }]);
  expect(hosts[0].running).toBe(1);
  await source.put('/a/2');
  await clock.advance(5_000);
  expect(delivered()).toEqual(['/a/1', '/a/2']);
});

test('another host repeats the run of one that dies', async () => {
  const { source, clock, hosts, delivered } = await cluster();
  await source.put('/a/1');
  await clock.advance(170);
  const restarted = hosts.find(({ running }) => running > 0)?.crash();
  await clock.advance(5_000);
  expect(delivered()).toEqual([]);
  await clock.advance(3_000);
  expect(delivered()).toEqual(['/a/1']);
  expect((await restarted?.set(ONCE))?.attempts).toEqual([]);
});

test('one host takes over a lock that nobody releases', async () => {
  const { source, clock, member, delivered, forge } = await cluster();
  await clock.until(member.leases.grant({ ID: 1n, TTL: 1_000_000 }));
  await forge(LOCK_KEY, 'nobody', 1n);
  await source.put('/a/1');
  await clock.advance(ONCE.timeoutMs);
  expect(delivered()).toEqual([]);
  await clock.advance(40_000);
  expect(delivered()).toEqual(['/a/1']);
});

test.each([
  '{',
  '{"origin":"c","revision":8}',
  '{"origin":"c","revision":9007199254740991}',
  '{"origin":"other","revision":1}',
])('the forged position %s suppresses no change', async (value) => {
  const { source, clock, hosts, delivered, forge } = await cluster();
  await forge(POSITION_KEY, value.replace('"c"', `"${source.origin}"`));
  const keys = ['/a/1', '/a/2', '/a/3', '/a/4', '/a/5', '/a/6'];
  for (const key of keys) await source.put(key);
  await clock.advance(5_000);
  expect(delivered()).toEqual(keys);
  expect(hosts[0].warnings).toEqual([expect.stringContaining(`${POSITION_KEY} is ignored`)]);
});

test('a host whose command fails lets another one try, and is up to date after its success', async () => {
  const { source, clock, hosts, delivered } = await cluster();
  hosts[0].fails = () => true;
  await source.put('/a/1');
  await clock.advance(3_000);
  expect([hosts[0].attempts, delivered(), hosts[0].state]).toEqual([['a: /a/1'], ['/a/1'], 'Idle']);
});

test('a new host delivers what was changed while all others were down', async () => {
  const { source, clock, hosts } = await cluster();
  for (const host of hosts) host.crash();
  await source.put('/a/1');
  const replacement = await new Host(source).set(ONCE);
  await clock.advance(500);
  expect(replacement.succeeded).toEqual(['a: /a/1']);
});

test('skipping on one host skips on all', async () => {
  const { source, clock, hosts } = await cluster();
  for (const host of hosts) host.fails = () => true;
  await source.put('/a/1');
  await clock.advance(20_000);
  expect(hosts.map(({ state }) => state)).toEqual(['Failed', 'Failed', 'Failed']);
  await Promise.all([hosts[1].hooks.skip('a'), clock.advance(2_000)]);
  expect(hosts.map(({ state }) => state)).toEqual(['Idle', 'Idle', 'Idle']);
});

test('idle hosts keep the position ahead of compaction, and then stop writing', async () => {
  const { source, clock } = await cluster();
  await source.put('/b/1');
  await clock.advance(601_000);
  source.compact();
  const { revision } = source;
  const added = await new Host(source).set(ONCE);
  await clock.advance(3_600_000);
  expect([added.attempts, source.revision]).toEqual([[], revision]);
});

test("without a store to coordinate through, the hook doesn't run", async () => {
  const source = new HistorySource();
  const host = await new Host(source).set(ONCE);
  await source.put('/a/1');
  await source.clock.advance(5_000);
  expect([host.attempts, host.state]).toEqual([[], 'Uncoordinated']);
});

test('a foreign position is ignored by a host that knows better, with one warning', async () => {
  const { source, clock, hosts, forge } = await cluster();
  const [restarted] = hosts.map((host) => host.crash());
  await source.put('/a/1');
  await forge(POSITION_KEY, '{"origin":"other","revision":1}');
  await restarted?.set(ONCE);
  await clock.advance(3_000);
  expect(restarted?.attempts).toEqual(['a: /a/1']);
  expect(restarted?.warnings).toEqual([expect.stringContaining(`${POSITION_KEY} is ignored`)]);
});

test('the position of a store that was moved here causes no warning', async () => {
  const { clock, hosts, forge } = await cluster();
  const [restarted] = hosts.map((host) => host.crash());
  await forge(POSITION_KEY, '{"origin":"other","revision":1}');
  await forge('/_confetd/predecessors/other', '1');
  await restarted?.set(ONCE);
  await clock.advance(3_000);
  expect(restarted?.warnings).toEqual([]);
});

test('a mirrored lock blocks nobody, and is reported', async () => {
  const { source, clock, hosts, delivered, forge } = await cluster();
  await forge(LOCK_KEY, 'ghost');
  await source.put('/a/1');
  await clock.advance(1_000);
  expect(delivered()).toEqual(['/a/1']);
  expect(hosts.flatMap(({ warnings }) => warnings)).toEqual([expect.stringContaining('has no lease')]);
});

test('the first host by name runs the hook, and then the one that succeeded last', async () => {
  const { source, clock, hosts } = await cluster();
  for (const key of ['/a/1', '/a/2', '/a/3']) {
    hosts[0].fails = (run) => run.includes('/a/2');
    await source.put(key);
    await clock.advance(5_000);
  }
  expect(hosts.map(({ succeeded }) => keysOf(succeeded))).toEqual([['/a/1'], ['/a/2', '/a/3'], []]);
});

test("hosts whose commands fail slowly don't keep a later one from its turn", async () => {
  const { source, clock, hosts } = await cluster();
  for (const host of hosts.slice(0, 2)) Object.assign(host, { fails: () => true, commandMs: 59_000 });
  await source.put('/a/1');
  await clock.advance(125_000);
  expect(hosts[2].succeeded).toEqual(['a: /a/1']);
});

test('a host that waits names the one that runs the hook, and can be closed', async () => {
  const { source, clock, hosts } = await cluster();
  hosts[0].commandMs = 30_000;
  await source.put('/a/1');
  await clock.advance(2_000);
  await source.put('/a/2');
  await clock.advance(32_000);
  expect(hosts[1].hooks.reports()[0]?.state).toEqual({ is: 'RunningElsewhere', host: 'h000' });
  await clock.until(hosts[1].hooks.close(), 100);
});

test.each([100, 10_000])(
  'with a command of %i ms, a change costs the same writes for any number of hosts',
  async (ms) => {
    const cost = async (count: number) => {
      const { source, clock, member, hosts, delivered } = await cluster(count);
      const traffic = () =>
        hosts.reduce((sum, { connection: c }) => sum + (c ? c.requests + c.events : 0), 0);
      hosts[0].commandMs = ms;
      await source.put('/a/1');
      await clock.advance(ms + 500);
      const first = traffic();
      const revision = await source.put('/a/2');
      await clock.advance(ms + 500);
      expect([delivered(), new Set(hosts.map(({ state }) => state))]).toEqual([
        ['/a/1', '/a/2'],
        new Set(['Idle']),
      ]);
      return { first, next: traffic() - first, writes: member.revision - revision };
    };
    const [few, many] = [await cost(5), await cost(50)];
    expect(many.writes).toBe(few.writes);
    expect(many.first).toBeLessThan(12 * few.first);
    expect(many.next).toBeLessThan(12 * few.next);
  },
);

test('a host logs that it drops a failed change because the position has moved', async () => {
  const { source, clock, hosts, delivered, forge } = await cluster();
  const drops = () => hosts.map(({ logged }) => logged.filter((line) => line.includes('position')).length);
  await source.put('/a/1');
  await clock.advance(3_000);
  for (const host of hosts) host.fails = () => true;
  const revision = await source.put('/a/2');
  await clock.advance(5_000);
  expect(drops()).toEqual([0, 0, 0]);
  await forge(POSITION_KEY, JSON.stringify({ origin: source.origin, revision }));
  await clock.advance(10_000);
  expect(delivered()).toEqual(['/a/1']);
  expect(drops()).toEqual([1, 1, 1]);
});
