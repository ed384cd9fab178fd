// The only module that imports prom-client. It is loaded at the first scrape.
import {
  AggregatorRegistry,
  Counter,
  collectDefaultMetrics,
  type PrometheusContentType,
  Registry,
} from 'prom-client';
import type { Buckets, Metric, Sample } from './metric.ts';

/** prom-client's sampling of the event loop would wake an idle daemon. It can't be turned off, but can get this interval. */
const NEVER_MS = 2 ** 31 - 1;

/** All listeners share it, so that the collectors are started only once. */
let processRegistry: Registry | undefined;

export async function scrape(metrics: readonly Metric[]): Promise<{ contentType: string; body: string }> {
  const ofProcess = processMetrics();
  // Only `aggregate` accepts a histogram that was counted elsewhere.
  const own = AggregatorRegistry.aggregate<PrometheusContentType>([await Promise.all(metrics.map(read))]);
  const registry = Registry.merge([ofProcess, own]);
  return { contentType: registry.contentType, body: await registry.metrics() };
}

/** Reads one of the process's own gauges; undefined where the system doesn't have it. */
export async function readProcessGauge(name: string): Promise<number | undefined> {
  return (await processMetrics().getSingleMetric(name)?.get())?.values[0]?.value;
}

function processMetrics(): Registry {
  processRegistry ??= startProcessMetrics();
  return processRegistry;
}

function startProcessMetrics(): Registry {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: NEVER_MS });
  for (const { name } of registry.getMetricsAsArray())
    if (name.startsWith('nodejs_eventloop_lag_')) registry.removeSingleMetric(name);
  new Counter({
    name: 'nodejs_eventloop_active_seconds_total',
    help: 'Time during which the main thread was busy.',
    registers: [registry],
    collect() {
      this.reset();
      this.inc(performance.eventLoopUtilization().active / 1000);
    },
  });
  // prom-client counts processor time only from its own start.
  const { user, system } = process.cpuUsage();
  for (const [name, microseconds] of [
    ['process_cpu_user_seconds_total', user],
    ['process_cpu_system_seconds_total', system],
    ['process_cpu_seconds_total', user + system],
  ] as const)
    (registry.getSingleMetric(name) as Counter).inc(microseconds / 1e6);
  return registry;
}

/** Reads a metric, in the format of prom-client's `getMetricsAsJSON`. */
async function read(metric: Metric): Promise<object> {
  const { name, help, type, labelNames = [] } = metric;
  const description = { name, help, type, aggregator: 'sum' };
  if (metric.type === 'histogram')
    return {
      ...description,
      values: (await metric.read()).flatMap((sample) => histogramLines(name, sample)),
    };
  const values = (await metric.read()).map(([value, labels = {}]) => ({ value, labels }));
  // A metric without labels always has its one series.
  if (values.length === 0 && labelNames.length === 0) values.push({ value: 0, labels: {} });
  return { ...description, values };
}

function histogramLines(name: string, [{ bounds, counts, sum }, labels = {}]: Sample<Buckets>) {
  const line = (suffix: string, value: number, le?: number | string) => ({
    metricName: `${name}_${suffix}`,
    labels: le === undefined ? labels : { le, ...labels },
    value,
  });
  let cumulative = 0;
  const buckets = bounds.map((bound, at) => {
    cumulative += counts[at] ?? 0;
    return line('bucket', cumulative, bound);
  });
  const count = counts.reduce((total, value) => total + value, 0);
  return [...buckets, line('bucket', count, '+Inf'), line('sum', sum), line('count', count)];
}
