import { expect, test } from 'vitest';
import { Problem, RenderStatusResponse } from '../../../../src/proto/generated/render.ts';
import type { BriefStatus } from '../../../../src/proto/index.ts';
import { StatusPoller } from '../../../../src/server/methods/render-status.ts';
import { registerProblemMetric } from '../../../../src/server/metrics/problems.ts';
import { Registry } from '../../../../src/server/metrics-registry/registry.ts';
import { problemOf } from '../../../../src/server/problems/reasons.ts';
import { VirtualClock } from '../../../sim/clock.ts';

function statusOf(failing: number): BriefStatus {
  const problems = Array.from({ length: failing }, (_, index) =>
    Problem.fromPartial({ subject: `/${index}`, reason: { code: 'CheckFailed', severity: 'warning' } }),
  );
  return { ...RenderStatusResponse.fromPartial({ problems }), notableFiles: [], fileCount: failing };
}

function setup(failing: number) {
  const clock = new VirtualClock();
  const registry = new Registry();
  const daemon = { own: [] as Problem[], briefStatus: async () => statusOf(failing) };
  const poller = new StatusPoller(daemon, clock);
  registerProblemMetric(
    registry,
    async () => daemon.own,
    () => poller,
  );
  const series = async () => {
    const read = Promise.resolve(registry.metrics[0]?.read());
    await clock.advance(1_000);
    return (await read)?.map(([value, labels = {}]) => `${Object.values(labels).join()} ${Number(value)}`);
  };
  return { clock, daemon, series };
}

test('5,000 failing files make few series, and hide no other reason', async () => {
  const { daemon, series } = setup(5_000);
  daemon.own = [problemOf('StoreFull', {})];
  const all = await series();
  expect(all).toHaveLength(22);
  expect([all?.[0], all?.at(-1)]).toEqual(['StoreFull,critical, 1', 'CheckFailed,warning,(others) 4980']);
});

test("a busy renderer keeps its entries and doesn't delay the member's; one that stays silent is an entry", async () => {
  const { clock, daemon, series } = setup(1);
  await series();
  daemon.briefStatus = () => new Promise(() => {});
  daemon.own = [problemOf('StoreFull', {})];
  expect(await series()).toEqual(['StoreFull,critical, 1', 'CheckFailed,warning,/0 1']);
  await clock.advance(30_000);
  expect(await series()).toContain('RendererDown,warning, 1');
});

test('a renderer that has stopped is an entry until it is back', async () => {
  const { daemon, series } = setup(0);
  daemon.briefStatus = () => Promise.reject(new Error('not running'));
  expect(await series()).toEqual(['RendererDown,warning, 1']);
  daemon.briefStatus = async () => statusOf(0);
  expect(await series()).toEqual([]);
});
