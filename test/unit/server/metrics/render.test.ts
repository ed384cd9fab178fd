import { expect, test } from 'vitest';
import { RenderStatusResponse, ResourceStatus, type Status } from '../../../../src/proto/generated/render.ts';
import { registerRenderMetrics } from '../../../../src/server/metrics/render.ts';
import { Registry } from '../../../../src/server/metrics-registry/registry.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { blocked, upToDate } from '../../../support/file-status.ts';

/** `unlisted`: the number of files that the renderer only counts. */
function setup(unlisted = 0) {
  const clock = new VirtualClock();
  const registry = new Registry();
  let status: () => Promise<RenderStatusResponse> = () => Promise.reject(new Error('gone'));
  let requests = 0;
  registerRenderMetrics(
    registry,
    {
      status: () => Promise.reject(new Error('not used')),
      briefStatus: async (files) => {
        requests++;
        expect(files).toBe('monitored');
        const { resources, ...rest } = await status();
        return {
          ...rest,
          notableFiles: resources,
          counters: resources,
          fileCount: resources.length + unlisted,
        };
      },
      why: () => Promise.reject(new Error('not used')),
      wait: () => Promise.reject(new Error('not used')),
      pause: () => Promise.reject(new Error('not used')),
      resume: () => Promise.reject(new Error('not used')),
      accept: () => Promise.reject(new Error('not used')),
      refresh: async () => ({ revision: 0, beganAt: 0 }),
      turn: async () => ({ isHeld: false, isWaiting: false }),
      validate: async () => [],
      retry: () => Promise.reject(new Error('not used')),
      host: () => Promise.reject(new Error('not used')),
      origins: () => Promise.reject(new Error('not used')),
      describeChange: () => Promise.reject(new Error('not used')),
    },
    clock,
  );
  return {
    clock,
    requests: () => requests,
    setStatus: (next: () => Promise<RenderStatusResponse>) => {
      status = next;
    },
    async scrape(): Promise<Record<string, number>> {
      const text = (await registry.scrape()).body;
      const lines = text.split('\n').filter((line) => line.startsWith('confetd_'));
      return Object.fromEntries(
        lines.map((line) => {
          const [name = '', value] = line.split(' ');
          return [name.replace('confetd_render_', ''), Number(value)];
        }),
      );
    },
  };
}

const resource = (status: Status) => ResourceStatus.fromPartial({ status });

test('one status request per scrape yields the metrics of the source and the resources', async () => {
  const harness = setup(10);
  const { clock } = harness;
  const status = (more: Partial<RenderStatusResponse>) => () =>
    Promise.resolve(
      RenderStatusResponse.fromPartial({
        sourceRevision: 57,
        sourceRevisionAt: clock.wallMs() - 90_000,
        sourceSince: clock.wallMs() - 30_000,
        resources: [resource(upToDate()), resource(upToDate()), resource(blocked())],
        ...more,
      }),
    );
  harness.setStatus(status({ sourceState: 'connected' }));
  const scraped = await harness.scrape();
  expect(
    Object.fromEntries(Object.entries(scraped).filter(([name]) => !name.startsWith('resource_'))),
  ).toEqual({
    source_lost_seconds: 0,
    source_revision: 57,
    source_last_change_seconds: 90,
    'resources{state="up_to_date"}': 12,
    'resources{state="pending"}': 0,
    'resources{state="failed"}': 0,
    'resources{state="blocked"}': 1,
    'resources{state="paused"}': 0,
  });
  expect(harness.requests()).toBe(1);
  harness.setStatus(status({ sourceState: 'lost', sourceError: 'cut off from the leader' }));
  expect(await harness.scrape()).toMatchObject({ source_lost_seconds: 30 });
  harness.setStatus(status({ sourceState: 'idle' }));
  expect(await harness.scrape()).toMatchObject({ source_lost_seconds: 0 });
});

test('each file has its own series, which disappear with the file', async () => {
  const harness = setup();
  const webFile = ResourceStatus.fromPartial({
    name: 'web',
    dest: '/etc/a',
    status: upToDate({ appliedRevision: 9 }),
    renders: 4,
    swaps: 3,
    drifts: 2,
    reloads: 1,
    failedReloads: 5,
    swappedAt: 1_700_000_000_500,
    failures: 6,
    succeededAt: 1_700_000_001_500,
    renderMs: 250,
  });
  const dbFile = ResourceStatus.fromPartial({ name: 'db', dest: '/etc/b', status: blocked() });
  const statusWith = (resources: readonly ResourceStatus[]) => () =>
    Promise.resolve(RenderStatusResponse.fromPartial({ resources: [...resources] }));
  harness.setStatus(statusWith([webFile, dbFile]));
  const first = await harness.scrape();
  const of = (name: string, labels: string) => first[`resource_${name}{${labels}}`];
  const web = 'resource="web",dest="/etc/a"';
  const names = ['ready', 'applied_revision', 'last_swap_timestamp_seconds'];
  expect(names.map((name) => of(name, web))).toEqual([1, 9, 1_700_000_000.5]);
  expect(of('last_success_timestamp_seconds', web)).toBe(1_700_000_001.5);
  const counters = ['renders', 'swaps', 'drifts', 'reloads', 'failed_reloads', 'failures', 'render_seconds'];
  expect(counters.map((name) => of(`${name}_total`, web))).toEqual([4, 3, 2, 1, 5, 6, 0.25]);
  const db = 'resource="db",dest="/etc/b"';
  expect(of('ready', db)).toBe(0);
  harness.setStatus(statusWith([{ ...webFile, swaps: 7 }]));
  const second = await harness.scrape();
  expect(second[`resource_swaps_total{${web}}`]).toBe(7);
  expect(Object.keys(second).filter((name) => name.includes('/etc/b'))).toEqual([]);
});

test('durations are histograms of all files together, as the renderer has counted them', async () => {
  const harness = setup();
  const histogram = (name: string) => ({ name, bounds: [0.001, 0.5], counts: [3, 2, 1], sum: 4.5 });
  const names = ['render', 'latency', 'check', 'verify', 'reload'];
  harness.setStatus(() =>
    Promise.resolve(RenderStatusResponse.fromPartial({ histograms: names.map(histogram) })),
  );
  const scraped = await harness.scrape();
  for (const name of ['duration', 'latency'])
    expect(scraped).toMatchObject({
      [`${name}_seconds_bucket{le="0.001"}`]: 3,
      [`${name}_seconds_bucket{le="0.5"}`]: 5,
      [`${name}_seconds_bucket{le="+Inf"}`]: 6,
      [`${name}_seconds_sum`]: 4.5,
      [`${name}_seconds_count`]: 6,
    });
  for (const command of ['check', 'verify', 'reload'])
    expect(scraped).toMatchObject({
      [`command_duration_seconds_bucket{le="0.5",command="${command}"}`]: 5,
      [`command_duration_seconds_count{command="${command}"}`]: 6,
    });
  expect(harness.requests()).toBe(1);
});

test('a busy renderer delays a scrape by at most a second, and a stopped one counts as disconnected', async () => {
  const harness = setup();
  const status = { sourceState: 'connected', sourceRevision: 5, sourceSince: harness.clock.wallMs() };
  harness.setStatus(() => Promise.resolve(RenderStatusResponse.fromPartial(status)));
  await harness.scrape();
  let fail = (_error: Error): void => {};
  harness.setStatus(
    () =>
      new Promise((_resolve, reject) => {
        fail = reject;
      }),
  );
  const startMs = harness.clock.monotonicMs();
  expect(await harness.clock.until(harness.scrape())).toMatchObject({
    source_lost_seconds: 0,
    source_revision: 5,
  });
  expect(harness.clock.monotonicMs() - startMs).toBe(1_000);
  await harness.clock.until(harness.scrape());
  expect(harness.requests()).toBe(2);
  fail(new Error('gone'));
  await harness.clock.until(harness.clock.yield());
  harness.setStatus(() => Promise.reject(new Error('gone')));
  expect(await harness.scrape()).toMatchObject({ source_lost_seconds: 2, source_revision: 5 });
});
