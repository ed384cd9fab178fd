import { beforeEach, expect, test } from 'vitest';
import { ProcessLeases } from '../../../src/fleet/registration/process-leases.js';
import { FleetReporter, type ReporterDeps } from '../../../src/fleet/reporter.js';
import { silentLog } from '../../../src/lib/io/log.js';
import { Prng } from '../../../src/lib/prng.js';
import { RenderStatusResponse } from '../../../src/proto/generated/render.js';
import { VirtualClock } from '../../sim/clock.js';
import { failed, pending, upToDate } from '../../support/file-status.js';
import { SimulatedStore } from './registration/fake-store.js';

let clock: VirtualClock;
let store: SimulatedStore;
let status: RenderStatusResponse;
let isAlone: boolean;
let warnings: string[];
beforeEach(() => {
  clock = new VirtualClock();
  store = new SimulatedStore(clock);
  status = RenderStatusResponse.fromPartial({ resources: [{ dest: '/a', status: upToDate() }] });
  isAlone = false;
  warnings = [];
});

function start(name: string, host = 1, more: Partial<ReporterDeps> = {}): FleetReporter {
  return new FleetReporter(name, {
    store,
    status: async () => status,
    isAlone: async () => isAlone,
    leases: new ProcessLeases({ pid: host, host, isRunning: () => true }, 0),
    clock,
    random: new Prng(host),
    log: { ...silentLog, warn: (_fields, message) => warnings.push(message) },
    ...more,
  });
}

const reported = (name: string) => JSON.parse(String(store.get(`/_confetd/hosts/${name}`)?.value ?? 'null'));

test('a host reports a new state at most once a second, and nothing if nothing has changed', async () => {
  const reporter = start('web1');
  reporter.changed(5);
  await clock.advance(4_000);
  // The renderers are comparing the store's revision with that of their files.
  expect(store.revision).toBe(1);
  await clock.advance(3_000);
  expect(reported('web1')).toMatchObject({ revision: 5, total: 1, files: [] });
  const { revision } = store;
  for (let index = 0; index < 100; index++) {
    reporter.changed(6 + index);
    await clock.advance(100);
  }
  await clock.advance(2_000);
  expect(reported('web1')).toMatchObject({ revision: 105 });
  expect(store.revision - revision).toBeLessThanOrEqual(12);
  const finalRevision = store.revision;
  reporter.changed();
  await clock.advance(60_000);
  expect(store.revision).toBe(finalRevision);
  await clock.until(reporter.close());
});

test('a pending file is reported after a second, and again only if its reason changes', async () => {
  const reporter = start('web1');
  reporter.changed(5);
  await clock.advance(8_000);
  const setPending = (waiting: string, appliedRevision = 5) => {
    status = RenderStatusResponse.fromPartial({
      resources: [{ dest: '/a', status: pending(waiting, { appliedRevision }) }],
    });
  };
  const { revision } = store;
  setPending('for quiet');
  reporter.expectChange();
  await clock.advance(900);
  expect(store.revision).toBe(revision);
  await clock.advance(600);
  expect(reported('web1').waiting).toMatchObject([
    { dest: '/a', revision: 5, reason: { message: 'for quiet' } },
  ]);
  setPending('for quiet', 6);
  await clock.advance(60_000);
  expect(store.revision).toBe(revision + 1);
  setPending('for a rollout slot');
  await clock.advance(1_500);
  expect(reported('web1').waiting).toMatchObject([{ reason: { message: 'for a rollout slot' } }]);
  await clock.until(reporter.close());
});

test('a repeated failure is reported once, and a different one again', async () => {
  const failWith = async (message: string): Promise<string> => {
    status = RenderStatusResponse.fromPartial({ resources: [{ dest: '/a', status: failed(message) }] });
    reporter.changed();
    await clock.advance(7_000);
    return reported('web1').files[0].reason.message;
  };
  const reporter = start('web1');
  const first = '2026/12/24 12:30:01 [emerg] 4711#4711: no backend, gave up after 1.2 s at port 80';
  expect(await failWith(first)).toBe(first);
  const { revision } = store;
  expect(
    await failWith('2026/12/24 12:31:01 [emerg] 4722#4722: no backend, gave up after 1.3 s at port 80'),
  ).toBe(first);
  expect(store.revision).toBe(revision);
  const other = '2026/12/24 12:32:01 [emerg] 4733#4733: no backend, gave up after 1.3 s at port 81';
  expect(await failWith(other)).toBe(other);
  await clock.until(reporter.close());
});

test('the report outlives the host, but its alive key doesn’t', async () => {
  const reporter = start('web1');
  reporter.changed(5);
  await clock.advance(7_000);
  expect(store.get('/_confetd/alive/web1')).toBeDefined();
  await clock.until(reporter.close());
  expect(store.get('/_confetd/alive/web1')).toBeUndefined();
  expect(reported('web1')).toMatchObject({ revision: 5 });
});

test('a single member writes nothing until another host reports', async () => {
  isAlone = true;
  const reporter = start('web1');
  reporter.changed(5);
  await clock.advance(60_000);
  expect(store.revision).toBe(1);
  isAlone = false;
  reporter.changed();
  await clock.advance(15_000);
  expect(reported('web1')).toMatchObject({ revision: 5 });
  await clock.until(reporter.close());
});

test('hosts of the same name are shown with a number', async () => {
  const first = start('web1');
  first.changed(5);
  await clock.advance(7_000);
  const second = start('web1', 2);
  second.changed(9);
  await clock.advance(10_000);
  expect([first.reportedAs, second.reportedAs]).toEqual(['web1', '']);
  await clock.advance(20_000);
  expect(second.reportedAs).toBe('web1~2');
  const third = start('web1', 3);
  third.changed(7);
  await clock.advance(60_000);
  expect(['web1', 'web1~2', 'web1~3'].map((name) => reported(name)?.revision)).toEqual([5, 9, 7]);
  expect(warnings).toHaveLength(3);
  expect(warnings[0]).toMatch(/is shown as web1~2: give one of them another --name$/);
  expect(store.get('/_confetd/alive/web1~3')).toBeDefined();
  await clock.until(Promise.all([first, second, third].map((reporter) => reporter.close())));
});

test('a partitioned host reports when the store is reachable again', async () => {
  const reporter = start('web1');
  reporter.changed(5);
  await clock.advance(7_000);
  store.condition = 'partitioned';
  reporter.changed(6);
  await clock.advance(120_000);
  store.condition = 'up';
  await clock.advance(90_000);
  expect(reported('web1')).toMatchObject({ revision: 6 });
  expect(store.get('/_confetd/alive/web1')).toBeDefined();
  await clock.until(reporter.close());
});

test('a host that was forgotten during a partition reports again', async () => {
  const reporter = start('web1');
  reporter.changed(5);
  await clock.advance(7_000);
  store.condition = 'partitioned';
  await clock.advance(120_000);
  store.delete('/_confetd/hosts/web1');
  store.condition = 'up';
  await clock.advance(30_000);
  expect(reported('web1')).toMatchObject({ revision: 5 });
  await clock.until(reporter.close());
});

test('a host that restarts after a crash doesn’t see a name collision with itself', async () => {
  store.addLease(1n, 15);
  store.set('/_confetd/alive/web1', 'before the crash', 1n);
  const reporter = start('web1');
  reporter.changed(5);
  await clock.advance(60_000);
  expect(reported('web1')).toMatchObject({ revision: 5 });
  expect(warnings).toEqual([]);
  await clock.until(reporter.close());
});
