import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Client } from '../../../../src/client/client.ts';
import { clientApi, type FleetApi, toEntry } from '../../../../src/fleet/api.ts';
import { listHosts } from '../../../../src/fleet/hosts/list.ts';
import { HostReporter } from '../../../../src/fleet/hosts/reporter.ts';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import { Session } from '../../../../src/fleet/queue/session.ts';
import { SlotCoordinator } from '../../../../src/fleet/rollout/slot-coordinator.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { Daemon, eventually } from '../../../support/daemon.ts';
import { Rig, resource, sourceOf } from '../../../unit/render/scenarios/support/rig.ts';
import { SPEC } from '../../../unit/render/scenarios/support/simulated-service.ts';

const HOSTS = 50;
const FILES = 200;
/** An eighth of the store's throughput with 100 clients: see docs/benchmarks.md. */
const PUTS_PER_S = 2_000;
const BATCH_SIZE = 100;
const PARALLEL = 3;
const STEP_MS = 100;

const names = Array.from({ length: HOSTS }, (_, at) => `web${at + 1}`);
const files = Array.from({ length: FILES }, (_, at) => `f${at + 1}`);
const createLeases = (host: number) =>
  new ProcessLeases({ pid: 1, host, isRunning: () => false }, new Prng(1));

let daemon: Daemon;
let client: Client;

beforeAll(async () => {
  daemon = await Daemon.start({ args: ['--no-render'] });
  client = new Client({ endpoints: [daemon.endpoint], clock: new NodeClock(), random: new Prng(1) });
});

afterAll(async () => {
  client?.close();
  await daemon?.stop();
});

// Renders 20,000 files.
test(`${HOSTS} hosts with ${FILES} files each: status reports add less than 5 % to the puts that cause them`, async () => {
  const clock = new VirtualClock();
  let writes = 0;
  const inFlight = new Set<Promise<unknown>>();
  const request = async <Result>(response: Promise<Result>): Promise<Result> => {
    inFlight.add(response);
    return response.finally(() => inFlight.delete(response));
  };
  const api = clientApi(client);
  const counted: FleetApi = {
    ...api,
    range: (range) => request(api.range(range)),
    // The hosts renew in virtual time, which is much slower than the store's.
    leaseGrant: ({ ID }) => request(api.leaseGrant({ ID, TTL: 3_600 })),
    leaseKeepAlive: (lease) => request(api.leaseKeepAlive(lease)),
    leaseRevoke: (lease) => request(api.leaseRevoke(lease)),
    txn: (txn) => {
      if (txn.success.length > 0) writes++;
      return request(api.txn(txn));
    },
  };
  /** Advances the virtual clock, but not while a request is in flight. */
  const advanceClock = async (ms: number): Promise<void> => {
    for (let remainingMs = ms; remainingMs > 0; remainingMs -= STEP_MS) {
      await clock.advance(Math.min(remainingMs, STEP_MS));
      while (inFlight.size > 0) {
        await Promise.allSettled(inFlight);
        await clock.advance(0);
      }
    }
  };

  const hosts = new Map<string, { readonly rig: Rig; readonly reporter: HostReporter }>();
  for (const [at, name] of names.entries()) {
    const source = sourceOf(Object.fromEntries(files.map((file) => [`/${name}/${file}`, 'old'])));
    const rig = new Rig({ source, onEvent: () => hosts.get(name)?.reporter.changed() });
    for (const file of files) rig.template(file, `$/${name}/${file}`);
    await rig.start(...files.map((file) => resource(file, { subtrees: [`/${name}`] })));
    const reporter = new HostReporter(
      { name, version: '1', ttlMs: 3_600_000 },
      {
        api: counted,
        status: async () => rig.renderer.briefStatus('reported'),
        leases: createLeases(at),
        clock,
        random: new Prng(at),
        log: silentLog,
      },
    );
    hosts.set(name, { rig, reporter });
  }
  await advanceClock(8_000);
  expect(writes).toBeGreaterThanOrEqual(2 * HOSTS);
  writes = 0;

  // Each host receives only its own keys, as it would from a watch.
  const put = async (name: string, file: string): Promise<void> => {
    const { header } = await client.put({
      key: Buffer.from(`/${name}/${file}`),
      value: Buffer.from('new'),
    });
    const source = hosts.get(name)?.rig.source;
    if (source === undefined) throw new Error(`no host ${name}`);
    source.revision = Math.max(source.revision, (header?.revision ?? 0) - 1);
    source.put({ [`/${name}/${file}`]: 'new' });
  };
  const changes = files.flatMap((file) => names.map((name) => [name, file] as const));
  for (let at = 0; at < changes.length; at += BATCH_SIZE) {
    await Promise.all(changes.slice(at, at + BATCH_SIZE).map(([name, file]) => put(name, file)));
    await advanceClock((BATCH_SIZE / PUTS_PER_S) * 1_000);
  }
  await advanceClock(3_000);
  expect(writes).toBeGreaterThanOrEqual(HOSTS);
  expect(writes).toBeLessThan(0.05 * changes.length);

  for (const { rig } of hosts.values()) expect(files.filter((file) => rig.out(file) !== 'new')).toEqual([]);
  const { kvs } = await client.range({
    key: Buffer.from('/_confetd/'),
    rangeEnd: Buffer.from('/_confetd0'),
  });
  expect(listHosts(kvs.map(toEntry)).hosts).toMatchObject(
    names.map((name) => ({
      name,
      presence: 'running',
      summary: { state: 'up_to_date', files: FILES, revision: hosts.get(name)?.rig.source.revision },
    })),
  );
  const closed = Promise.all([...hosts.values()].map(({ reporter }) => reporter.close()));
  await advanceClock(2_000);
  await closed;
}, 600_000);

test(`when one of ${HOSTS} hosts rejects a change, at most ${PARALLEL} others apply it afterwards`, async () => {
  const notified: string[] = [];
  const clock = new NodeClock();
  const rigs = await Promise.all(
    names.map(async (name, at) => {
      const deps = { api: clientApi(client), clock, random: new Prng(at), leases: createLeases(at) };
      const session = new Session(deps);
      const slots = new SlotCoordinator(() => name, { ...deps, session, log: silentLog });
      onTestFinished(() => slots.close().then(() => session.close()));
      const rig = new Rig({ source: sourceOf({ '/web': 'old' }), slots });
      rig.service.refuses = ({ web }) => {
        if (web === 'new') notified.push(name);
        return notified.indexOf(name) === 2 && web === 'new';
      };
      const rollout = { name: 'web', parallel: PARALLEL, healthyForMs: 0 };
      return rig.template('web', '$/web').start(resource('web', { service: SPEC, rollout }));
    }),
  );
  const { header } = await client.put({ key: Buffer.from('/web'), value: Buffer.from('new') });
  for (const { source } of rigs) {
    source.revision = (header?.revision ?? 0) - 1;
    source.put({ '/web': 'new' });
  }
  await Promise.all(
    rigs.map(async (rig) => {
      await rig.renderer.idle();
      // A host that waits for a rollout slot retries only when its virtual clock advances.
      await eventually(
        async () => {
          await rig.advance(2_000);
          expect(rig.status('web').state).toMatch(/^(up_to_date|failed|blocked)$/);
        },
        { timeoutMs: 60_000 },
      );
    }),
  );
  const states = rigs.map((rig) => rig.status('web').state);
  const count = (state: string) => states.filter((candidate) => candidate === state).length;
  expect(count('failed')).toBe(1);
  expect(notified.length - 3).toBeLessThanOrEqual(PARALLEL);
  expect(rigs.filter((rig) => rig.out('web') === 'new')).toHaveLength(notified.length - 1);
  expect(count('blocked')).toBe(HOSTS - notified.length);
});
