import { expect, onTestFinished, test, vi } from 'vitest';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import { keyLease } from '../../../../src/fleet/list-syncs/key-lease.ts';
import { forgetFollowed } from '../../../../src/fleet/list-syncs/records.ts';
import { ListSyncReporter } from '../../../../src/fleet/list-syncs/reporter.ts';
import { StaleLists } from '../../../../src/fleet/list-syncs/stale-lists.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';

async function setup() {
  const store = await fleetStore();
  const { clock } = store;
  const onChange = vi.fn();
  let host = 0;
  async function daemon() {
    const lists = new StaleLists({
      store: { open: async () => store },
      clock,
      storeFlags: [],
      mayBeDenied: false,
      onChange,
    });
    onTestFinished(() => lists.close());
    void lists.start();
    await clock.advance(100);
    return lists;
  }
  async function listSync(problem?: string, lease = 0n) {
    const state = { problem };
    const connection = store.connect();
    const leases = new ProcessLeases({ host: ++host, pid: 1, isRunning: () => true }, new Prng(1));
    const reporter = new ListSyncReporter(
      { by: `ci@lb${host}`, prefix: '/web', prunes: true },
      { api: connection.api, leases, clock, keyLease: lease, problem: () => state.problem },
    );
    await clock.until(reporter.start());
    return {
      state,
      reporter,
      kill: () => connection.cut(),
      stop: (isClean = true) => clock.until(reporter.close({ isClean })),
    };
  }
  const lists = await daemon();
  async function codesAfter(ms: number) {
    await clock.advance(ms);
    return lists.list().map(({ reason }) => reason?.code);
  }
  return { ...store, onChange, daemon, listSync, lists, codesAfter };
}

test('a working list sync and a failing one cause no problem, and no revisions', async () => {
  const { listSync, codesAfter, clock, member, onChange } = await setup();
  await listSync('broken');
  await listSync();
  const revision = async () => (await clock.until(member.put(put('/a', '')))).header?.revision ?? 0;
  const before = await revision();
  expect(await codesAfter(60_000)).toEqual([]);
  expect(await revision()).toBe(before + 1);
  expect(onChange).not.toHaveBeenCalled();
});

test('a list is stale after 30 s without a source, also for a new daemon, until the source works', async () => {
  const { listSync, codesAfter, lists, daemon, onChange } = await setup();
  const { state, reporter } = await listSync();
  state.problem = 'list: exit 7';
  expect(await codesAfter(29_000)).toEqual([]);
  expect(await codesAfter(3_000)).toEqual(['ListSyncFailing']);
  await codesAfter(90_000);
  expect(onChange).toHaveBeenCalledTimes(4);
  expect(lists.list()[0]?.reason?.message).toBe(
    'the list at /web/ is stale, and at least 2 minutes old: list sync ci@lb1: list: exit 7',
  );
  expect((await daemon()).list()).toMatchObject([{ prefix: '/web/', ageSeconds: 30 }]);
  state.problem = undefined;
  reporter.changed();
  expect(await codesAfter(100)).toEqual([]);
});

test('only the clean stop of the last list sync ends the need for one', async () => {
  const { listSync, codesAfter } = await setup();
  const [working, failing] = [await listSync(), await listSync('broken')];
  await working.stop();
  expect(await codesAfter(32_000)).toEqual(['ListSyncFailing']);
  await failing.stop(false);
  expect(await codesAfter(100)).toEqual(['ListSyncGone']);
  const restarted = await listSync('broken');
  expect(await codesAfter(100)).toEqual(['ListSyncFailing']);
  await restarted.stop();
  expect(await codesAfter(40_000)).toEqual([]);
});

test.each([0, 60_000])(
  'a dead list sync with a TTL of %d ms is reported until it is forgotten or expires',
  async (ttlMs) => {
    const { listSync, codesAfter, api, clock } = await setup();
    const keys = keyLease(api, '/web', ttlMs, vi.fn());
    await clock.until(keys.renew());
    (await listSync(undefined, keys.lease)).kill();
    expect(await codesAfter(32_000)).toEqual(['ListSyncGone']);
    if (ttlMs === 0) await clock.until(forgetFollowed(api, '/web/'));
    expect(await codesAfter(30_000)).toEqual([]);
  },
);

test('records are not trusted', async () => {
  const { listSync, codesAfter, clock, member, lists } = await setup();
  await clock.until(member.put(put('/_confetd/followers/a/followed', '{')));
  await clock.until(
    member.put(put('/_confetd/followers/b/followed', '{"by":"x","prefix":"/c","prunes":true}')),
  );
  await listSync(`\x1b[2J\n${'x'.repeat(5_000)}`);
  await clock.until(member.put(put('/_confetd/followers/web/current', 'a copy without a lease')));
  expect(await codesAfter(100)).toEqual(['ListSyncFailing']);
  expect(lists.list()[0]?.reason?.message).toMatch(/^\P{Cc}{300,500}$/u);
});
