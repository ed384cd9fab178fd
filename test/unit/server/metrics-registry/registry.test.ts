import { expect, test } from 'vitest';
import { Registry } from '../../../../src/server/metrics-registry/registry.ts';

const valueIn = (body: string, name: string) => Number(new RegExp(`^${name} (.*)$`, 'm').exec(body)?.[1]);

test('the first scrape has the processor time since the start, and the busy time of the event loop instead of its delay', async () => {
  const { user, system } = process.cpuUsage();
  const { active } = performance.eventLoopUtilization();
  const { body } = await new Registry().scrape();
  expect(valueIn(body, 'process_cpu_seconds_total')).toBeGreaterThanOrEqual((user + system) / 1e6);
  expect(valueIn(body, 'nodejs_eventloop_active_seconds_total')).toBeGreaterThanOrEqual(active / 1000);
  expect(body).not.toContain('nodejs_eventloop_lag');
});

test('each scrape reads the current series, also of a metric that is registered later', async () => {
  const registry = new Registry();
  let names = ['a', 'b'];
  registry.counter({ name: 'runs_total', help: 'Runs.', labelNames: ['name'] }, () =>
    names.map((name) => [2, { name }]),
  );
  expect((await registry.scrape()).body).toContain('runs_total{name="a"} 2\nruns_total{name="b"} 2\n');
  names = ['b'];
  registry.gauge({ name: 'late', help: 'Late.' }, () => [[-1]]);
  const { body } = await registry.scrape();
  expect(body).toContain('# TYPE runs_total counter\nruns_total{name="b"} 2\n');
  expect(valueIn(body, 'late')).toBe(-1);
});
