import { beforeEach, describe, expect, test } from 'vitest';
import { type FleetApi, toEntry, withPrefix } from '../../../../src/fleet/api.ts';
import { listHosts } from '../../../../src/fleet/hosts/list.ts';
import { HostReporter } from '../../../../src/fleet/hosts/reporter.ts';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import { etcdError } from '../../../../src/lib/etcd-errors.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import {
  type DeepPartial,
  RenderStatusResponse,
  type Status,
} from '../../../../src/proto/generated/render.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { briefOf } from '../../../support/brief-status.ts';
import { blocked, failed, pending, upToDate } from '../../../support/file-status.ts';
import { put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';

let store: Awaited<ReturnType<typeof fleetStore>>;
let machines: number;
beforeEach(async () => {
  store = await fleetStore();
  machines = 0;
});

interface HostOptions {
  readonly ttlMs?: number;
  /** Hosts on one machine see that an earlier process has exited. */
  readonly machine?: number;
  readonly memberId?: bigint;
  readonly status?: DeepPartial<RenderStatusResponse>;
  readonly api?: (api: FleetApi) => Partial<FleetApi>;
}

function start(name: string, { ttlMs = 3_600_000, machine, memberId, status, api }: HostOptions = {}) {
  const connection = store.connect();
  const pid = ++machines;
  const warnings: string[] = [];
  const infos: string[] = [];
  const renderer = {
    served: [] as readonly string[],
    status: {
      filesKnown: true,
      changedRevision: 1,
      resources: [{ dest: '/a', status: upToDate() }],
      ...status,
    },
    isDown: false,
    unlistedPending: 0,
  };
  const reporter = new HostReporter(
    { name, version: '1.2.3', ttlMs, memberId },
    {
      api: { ...connection.api, ...api?.(connection.api) },
      async status() {
        if (renderer.isDown) throw new Error('the renderer is not running');
        return {
          ...briefOf(RenderStatusResponse.fromPartial(renderer.status)),
          unlistedPending: renderer.unlistedPending,
        };
      },
      servedSubtrees: async () =>
        renderer.isDown ? Promise.reject(new Error('it has exited')) : renderer.served,
      leases: new ProcessLeases({ pid, host: machine ?? 100 + pid, isRunning: () => false }, new Prng(1)),
      clock: store.clock,
      random: new Prng(pid),
      log: {
        ...silentLog,
        warn: (_fields, message) => warnings.push(message),
        info: (_fields, message) => infos.push(message),
      },
    },
  );
  const set = (fields: DeepPartial<RenderStatusResponse>): void => {
    Object.assign(renderer.status, fields);
    reporter.changed();
  };
  const setFile = (file: Status): void => set({ resources: [{ dest: '/a', status: file }] });
  return { reporter, connection, renderer, warnings, infos, set, setFile };
}

const advance = (ms: number) => store.clock.advance(ms);

async function records() {
  const { kvs, header } = await store.clock.until(
    store.api.range(RangeRequest.fromPartial(withPrefix('/_confetd/'))),
  );
  const entries = kvs.map(toEntry);
  const { hosts, ignored } = listHosts(entries);
  return {
    revision: header?.revision ?? 0,
    ignored,
    presence: hosts.map(({ name, presence }) => `${name} ${presence}`),
    summary: hosts[0]?.summary,
    keys: entries.map(({ key }) => key.slice('/_confetd/'.length)),
    entry: (key: string) => entries.find((entry) => entry.key === `/_confetd/${key}`),
    writtenAfter: (revision: number) =>
      entries
        .filter(({ modRevision }) => modRevision > revision)
        .map(({ key }) => key.slice('/_confetd/'.length)),
  };
}

/** Changes a key, and returns the revision. */
async function change(): Promise<number> {
  return (await store.clock.until(store.member.put(put('/key', 'x')))).header?.revision ?? 0;
}

describe('the cost of a change', () => {
  test('is one summary if it takes under 300 ms, also if it adds an item; an idle host writes nothing', async () => {
    const host = start('web');
    await advance(3_000);
    const revision = await change();
    host.set({ filesKnown: false });
    await advance(120);
    const files = (status: Status) => [
      ...host.renderer.status.resources.slice(0, 1),
      { dest: '/new', status },
    ];
    host.set({ filesKnown: true, changedRevision: revision, resources: files(pending()) });
    await advance(170);
    expect((await records()).summary).toMatchObject({ state: 'up_to_date', revision: 1 });
    host.set({ resources: files(upToDate()) });
    await advance(2_000);
    host.reporter.changed();
    await advance(120_000);
    const after = await records();
    expect([after.revision, after.writtenAfter(revision)]).toEqual([revision + 1, ['hosts/web']]);
    expect(after.summary).toMatchObject({ state: 'up_to_date', revision, files: 2, version: '1.2.3' });
    expect(after.entry('hosts/web')?.value.length).toBeLessThan(130);
  });

  test('is at most one write a second', async () => {
    const host = start('web');
    await advance(3_000);
    const { revision } = await records();
    for (let index = 0; index < 100; index++) {
      host.set({ changedRevision: await change() });
      await advance(100);
    }
    expect((await records()).revision - revision - 100).toBeLessThanOrEqual(12);
  });

  test('is one write a second while a host works through files that its status only counts', async () => {
    const host = start('web');
    await advance(3_000);
    const { revision } = await records();
    for (let index = 0; index < 10; index++) {
      host.renderer.unlistedPending = 100 - index;
      host.set({ resources: [{ dest: `/${index}`, status: pending() }] });
      await advance(700);
    }
    expect((await records()).revision - revision).toBeLessThanOrEqual(7);
    host.renderer.unlistedPending = 5;
    await advance(2_500);
    expect((await records()).summary).toMatchObject({ state: 'pending', problems: 6 });
  });

  test('is no more if the host is always busy with another fast change', async () => {
    const host = start('web');
    await advance(3_000);
    const { revision } = await records();
    for (let index = 0; index < 40; index++) {
      host.setFile(pending('', { appliedRevision: index }));
      await advance(200);
    }
    expect((await records()).revision).toBe(revision);
  });

  test.each<[string, (status: Status) => DeepPartial<RenderStatusResponse>, Status, Status]>([
    ['a file', (status) => ({ resources: [{ dest: '/a', status }] }), upToDate(), pending()],
    ['a hook', (status) => ({ hooks: [{ name: 'h', status }] }), upToDate(), pending()],
    [
      'a failed file that tries a newer change',
      (status) => ({ resources: [{ dest: '/a', status }] }),
      failed(),
      { ...failed(), triesNewerChange: true },
    ],
  ])('is one more write if %s is slow, even right after a report', async (_what, having, before, during) => {
    const host = start('web');
    await advance(3_000);
    host.set({ ...having(before), changedRevision: 2 });
    await advance(150);
    const { revision } = await records();
    host.set(having(during));
    await advance(700);
    expect((await records()).summary?.state).toBe('pending');
    host.set(having(upToDate()));
    await advance(350);
    expect(await records()).toMatchObject({ revision: revision + 2, summary: { state: 'up_to_date' } });
  });

  test('a second pending file is written too, although no event announces it', async () => {
    const host = start('web');
    host.setFile(pending());
    await advance(3_000);
    host.renderer.status.resources = ['/a', '/b'].map((dest) => ({ dest, status: pending() }));
    await advance(1_500);
    expect((await records()).summary?.problems).toBe(2);
  });

  test('a source that is lost for a moment costs nothing', async () => {
    const host = start('web', { status: { hooks: [{ name: 'h', status: upToDate() }] } });
    await advance(3_000);
    const { revision } = await records();
    host.set({ sourceError: 'no leader', hooks: [{ name: 'h', status: pending() }] });
    await advance(5_000);
    host.set({ sourceError: '', hooks: [{ name: 'h', status: upToDate() }] });
    await advance(15_000);
    expect((await records()).revision).toBe(revision);
  });

  test('a pending state is written when it lasts, and again only if its reason changes', async () => {
    const host = start('web');
    await advance(3_000);
    const { revision } = await records();
    host.setFile(pending('for quiet'));
    await advance(60_000);
    expect(await records()).toMatchObject({
      revision: revision + 1,
      summary: { state: 'pending', problems: 1 },
    });
    host.renderer.status.resources = [{ dest: '/a', status: pending('for a rollout slot') }];
    await advance(13_000);
    expect((await records()).entry('details/web')?.value).toContain('for a rollout slot');
    host.setFile(upToDate());
    await advance(1_500);
    expect((await records()).keys).toEqual(['alive/web', 'hosts/web', 'resources/web']);
  });

  test('a failure is written at once although another file is pending, and once however often it repeats', async () => {
    const host = start('web');
    await advance(3_000);
    const fail = async (message: string) => {
      host.set({
        resources: [
          { dest: '/a', status: failed(message) },
          { dest: '/b', status: pending() },
        ],
      });
      await advance(1_500);
    };
    await fail('2026/12/24 12:30:01 [emerg] 4711#4711: no backend at port 80');
    const { revision, summary } = await records();
    expect(summary).toMatchObject({ state: 'failed', problems: 2 });
    await fail('2026/12/24 12:31:01 [emerg] 4722#4722: no backend at port 80');
    await advance(30_000);
    expect((await records()).revision).toBe(revision);
    await fail('2026/12/24 12:32:01 [emerg] 4733#4733: no backend at port 81');
    await advance(12_000);
    expect((await records()).writtenAfter(revision)).toEqual(['details/web', 'hosts/web']);
  });
});

describe('before the answer to a wait', () => {
  test.each<[string, Status, Status, string]>([
    ['a failure that has ended', failed(), upToDate(), 'up_to_date'],
    ['a pending state that has ended', pending(), upToDate(), 'up_to_date'],
    ['a new failure', upToDate(), failed(), 'failed'],
  ])('%s is written at once, and once for all waits', async (_what, before, after, state) => {
    const host = start('web');
    host.setFile(before);
    await advance(3_000);
    const { revision } = await records();
    host.setFile(after);
    const startMs = store.clock.monotonicMs();
    await store.clock.until(Promise.all([1, 2, 3].map(() => host.reporter.flush(state === 'failed'))));
    expect(store.clock.monotonicMs() - startMs).toBeLessThan(100);
    expect(await records()).toMatchObject({ revision: revision + 1, summary: { state } });
  });

  test('a pending state that is being written is replaced', async () => {
    let onWrite = (): void => undefined;
    const host = start('web', {
      api: (api) => ({
        txn(request) {
          onWrite();
          return api.txn(request);
        },
      }),
    });
    await advance(3_000);
    const flushed = new Promise<void>((resolve) => {
      onWrite = () => {
        onWrite = () => undefined;
        host.setFile(upToDate());
        resolve(host.reporter.flush(false));
      };
    });
    const { revision } = await records();
    host.setFile(pending());
    await store.clock.until(flushed);
    expect(await records()).toMatchObject({ revision: revision + 2, summary: { state: 'up_to_date' } });
  });

  test.each([upToDate(), failed()])("a revision alone isn't written: %#", async (status) => {
    const host = start('web');
    host.setFile(status);
    await advance(3_000);
    const { revision } = await records();
    host.set({ changedRevision: 2 });
    await store.clock.until(host.reporter.flush(false));
    expect((await records()).revision).toBe(revision);
  });
});

describe('hosts come and go', () => {
  test('a new host is listed at once, is stopped after a shutdown, and expires', async () => {
    const host = start('web', { ttlMs: 60_000 });
    await advance(500);
    expect(await records()).toMatchObject({ presence: ['web running'], summary: { state: 'up_to_date' } });
    await advance(120_000);
    await store.clock.until(host.reporter.close());
    expect((await records()).presence).toEqual(['web stopped']);
    await advance(62_000);
    expect((await records()).keys).toEqual([]);
  });

  test.each([30_000, 120_000])(
    'a host that is cut off for %d ms is offline or gone, and returns',
    async (ms) => {
      const host = start('web', { ttlMs: 60_000 });
      await advance(3_000);
      host.connection.cut();
      host.setFile(failed('broken'));
      await advance(ms);
      expect([host.reporter.reportedAs, (await records()).presence]).toEqual([
        '',
        ms < 60_000 ? ['web offline'] : [],
      ]);
      host.connection.restore();
      await advance(20_000);
      expect(await records()).toMatchObject({
        keys: ['alive/web', 'details/web', 'hosts/web', 'resources/web'],
        summary: { state: 'failed' },
      });
      expect(host.warnings).toEqual([]);
    },
  );

  test('a host whose renderer stays down has failed, and keeps its resources', async () => {
    const host = start('web', { status: { sensitiveSubtrees: ['/secret'] } });
    await advance(3_000);
    host.renderer.isDown = true;
    host.reporter.changed();
    await advance(13_000);
    const { summary, entry } = await records();
    expect(summary).toMatchObject({ state: 'failed', revision: 0 });
    expect(entry('details/web')?.value).toContain('the renderer is not running');
    expect(entry('resources/web')?.value).toContain('/secret');
  });

  test('copies without a lease are taken over', async () => {
    for (const kind of ['alive', 'hosts', 'details'])
      await store.clock.until(store.member.put(put(`/_confetd/${kind}/web`, '{}')));
    start('web');
    await advance(500);
    expect(await records()).toMatchObject({ keys: ['alive/web', 'hosts/web', 'resources/web'], ignored: [] });
  });

  test('hosts of one name get a number at once, and keep it when the first one vanishes later', async () => {
    const first = start('web');
    await advance(1_000);
    const others = [start('web'), start('web')];
    await advance(1_000);
    expect(others.map(({ reporter }) => reporter.reportedAs).sort()).toEqual(['web~2', 'web~3']);
    await advance(60_000);
    expect(others[0]?.warnings).toEqual([
      expect.stringMatching(/shown as web~\d: give one of them another --name$/),
    ]);
    first.connection.cut();
    await advance(60_000);
    expect((await records()).presence).toEqual(['web offline', 'web~2 running', 'web~3 running']);
  });

  test('after a reboot, a host returns to its name when its old key expires', async () => {
    const before = start('web');
    await advance(1_000);
    before.connection.cut();
    const after = start('web');
    await advance(1_000);
    expect(after.reporter.reportedAs).toBe('web~2');
    await advance(17_000);
    expect([after.reporter.reportedAs, (await records()).keys]).toEqual([
      'web',
      ['alive/web', 'hosts/web', 'resources/web'],
    ]);
    after.setFile(failed());
    await advance(60_000);
    expect([(await records()).summary?.state, after.warnings]).toEqual(['failed', []]);
  });

  test("a host that was suspended doesn't write over the host that has taken its name", async () => {
    const first = start('web');
    await advance(1_000);
    first.connection.cut();
    await advance(20_000);
    start('web');
    await advance(1_000);
    first.setFile(failed());
    first.connection.restore();
    await advance(20_000);
    expect(await records()).toMatchObject({
      presence: ['web running', 'web~2 running'],
      summary: { state: 'up_to_date' },
    });
  });
});

describe('a host that leaves', () => {
  async function stopped(name = 'pod', options?: HostOptions) {
    const host = start(name, { status: { resources: [{ dest: '/a', status: failed() }] }, ...options });
    await advance(3_000);
    await store.clock.until(host.reporter.close());
    const leave = (look: () => Promise<string | undefined> = async () => undefined) =>
      store.clock.until(host.reporter.leave(look));
    return { ...host, leave };
  }

  test('deletes all its records in one revision, once its services have stopped', async () => {
    const { leave } = await stopped();
    const before = await records();
    expect(before.keys).toEqual(['details/pod', 'hosts/pod', 'resources/pod']);
    const untilMs = store.clock.monotonicMs() + 3_000;
    expect(await leave(async () => (store.clock.monotonicMs() < untilMs ? 'it runs' : undefined))).toBe(true);
    expect(await records()).toMatchObject({ keys: [], revision: before.revision + 1 });
  });

  test.each<[string, () => Promise<string>]>([
    ['a service keeps running', async () => 'it runs'],
    ['the look fails', () => Promise.reject(new Error('no /proc'))],
    ['the look hangs', () => new Promise(() => {})],
  ])('stays a stopped host if %s', async (_what, look) => {
    expect(await (await stopped()).leave(look)).toBe(false);
    expect((await records()).presence).toEqual(['pod stopped']);
  });

  test.each(['running', 'stopped'])('spares a %s host that has taken its name', async (presence) => {
    const { leave } = await stopped();
    const successor = start('pod');
    await advance(7_000);
    if (presence === 'stopped') await store.clock.until(successor.reporter.close());
    expect(await leave()).toBe(false);
    expect((await records()).presence).toEqual([`pod ${presence}`]);
  });

  test('spares the records of its predecessor if it stops before its first report, and says so', async () => {
    await stopped();
    const { reporter, infos } = start('pod');
    await store.clock.until(reporter.close());
    expect(await store.clock.until(reporter.leave(async () => undefined))).toBe(false);
    expect((await records()).presence).toEqual(['pod stopped']);
    expect(infos.at(-1)).toContain("this one hasn't reported yet");
  });

  test('waits for a store that was unreachable during its shutdown', async () => {
    const host = start('pod');
    await advance(3_000);
    host.connection.cut();
    await store.clock.until(host.reporter.close());
    store.clock.schedule(1_000, () => host.connection.restore());
    expect(await store.clock.until(host.reporter.leave(async () => undefined))).toBe(true);
    expect((await records()).keys).toEqual([]);
  });
});

describe('a member that is renamed', () => {
  test.each(['stopped', 'killed'])('takes over from its former name, if it was %s', async (end) => {
    const before = start('b', { memberId: 0xbn });
    const other = start('c', { memberId: 0xcn });
    await advance(3_000);
    await store.clock.until(other.reporter.close());
    if (end === 'stopped') await store.clock.until(before.reporter.close());
    else before.connection.cut();
    start('lb2', { memberId: 0xbn, status: { resources: [] } });
    await advance(1_000);
    const { presence, keys } = await records();
    expect(presence).toEqual(['c stopped', 'lb2 running']);
    expect(keys.filter((key) => /^members|\/b$/.test(key))).toEqual(['members/c', 'members/lb2']);
  });

  test('spares a host that has taken the former name', async () => {
    const before = start('b', { memberId: 0xbn });
    await advance(3_000);
    await store.clock.until(before.reporter.close());
    start('b');
    await advance(7_000);
    start('lb2', { memberId: 0xbn });
    await advance(1_000);
    expect((await records()).presence).toEqual(['b running', 'lb2 running']);
  });
});

test('a member that leaves a service running says so without a lease, until it is back', async () => {
  const before = start('b', { memberId: 0xbn });
  before.renderer.served = ['/web'];
  await advance(3_000);
  await store.clock.until(before.reporter.close());
  const { summary, entry } = await records();
  expect(summary?.served).toEqual(['/web']);
  expect(entry('stopped/b')).toMatchObject({ lease: 0n, value: entry('hosts/b')?.value });
  const next = start('b', { memberId: 0xbn });
  await advance(7_000);
  expect((await records()).keys).not.toContain('stopped/b');
  next.renderer.isDown = true;
  await store.clock.until(next.reporter.close());
  expect((await records()).presence).toEqual(['b stopped']);
});

describe('a restored store', () => {
  test("gets all records again, although it has the host's leases and an older summary", async () => {
    const host = start('web');
    await advance(3_000);
    const old = (await records()).entry('hosts/web');
    host.setFile(failed());
    await advance(3_000);
    await store.clock.until(store.member.put(put('/_confetd/hosts/web', old?.value ?? '', old?.lease)));
    const { revision } = await records();
    await advance(22_000);
    const after = await records();
    expect(after.summary?.state).toBe('failed');
    expect(after.writtenAfter(revision)).toEqual(['details/web', 'hosts/web', 'resources/web']);
  });

  async function writesWithin(ms: number): Promise<boolean> {
    const { revision } = await records();
    await advance(ms);
    return (await records()).revision > revision;
  }

  test.each<[string, DeepPartial<RenderStatusResponse>]>([
    ['has no keys yet', { filesKnown: false }],
    ['has a newer file', { sourceRevision: 1, resources: [{ status: pending('', { appliedRevision: 2 }) }] }],
    ['has found that out', { resources: [{ status: blocked({ code: 'SourceChanged' }) }] }],
  ])("isn't written to for 5 s by a host that %s", async (_what, status) => {
    start('web', { status });
    expect([await writesWithin(4_500), await writesWithin(1_500)]).toEqual([false, true]);
  });

  test.each([
    ['all hosts have stopped', 'stop', 'stop', false],
    ['it lists the host as running', 'crash', 'run', false],
    ['only this host has stopped', 'stop', 'run', true],
  ])('is assumed or not if %s', async (_what, own, other, writesAtOnce) => {
    const [web, lb] = [start('web', { machine: 1 }), start('lb')];
    await advance(1_000);
    if (own === 'stop') await store.clock.until(web.reporter.close());
    else web.connection.cut();
    if (other === 'stop') await store.clock.until(lb.reporter.close());
    const restarted = start('web', { machine: 1 });
    expect(await writesWithin(4_500)).toBe(writesAtOnce);
    await advance(1_500);
    expect(restarted.reporter.reportedAs).toBe('web');
  });
});

test.each([
  ['permissionDenied', 'needs the permission readwrite /_confetd/ --prefix'],
  ['noSpace', 'database space exceeded'],
] as const)('a host says once that the store rejects its records: %s', async (error, text) => {
  let isRejected = true;
  const host = start('web', {
    api: (api) => ({ txn: (request) => (isRejected ? Promise.reject(etcdError(error)) : api.txn(request)) }),
  });
  await advance(120_000);
  expect(host.warnings).toEqual([expect.stringContaining(text)]);
  expect(host.reporter.warning).toBe(host.warnings[0]);
  isRejected = false;
  await advance(7_000);
  expect([host.reporter.warning, (await records()).presence]).toEqual([undefined, ['web running']]);
});
