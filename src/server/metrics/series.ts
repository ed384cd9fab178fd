import { type Counter, type Gauge, Histogram, type Registry } from 'prom-client';
import type { Histogram as LocalHistogram } from '../../lib/index.js';

/* Helpers for metrics whose values are kept elsewhere, possibly in another thread, and are read at each scrape. */

interface Description {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
}

/** Returns the value and the labels of each series. Series that it no longer returns are removed. */
type Read<Value> = () => readonly Sample<Value>[] | Promise<readonly Sample<Value>[]>;
type Sample<Value> = readonly [value: Value, labels?: Readonly<Record<string, string>>];
type Buckets = Pick<LocalHistogram, 'bounds' | 'counts' | 'sum'>;

export function registerSeries(
  registry: Registry,
  Metric: typeof Gauge | typeof Counter,
  description: Description,
  read: Read<number>,
): void {
  new Metric({
    ...description,
    registers: [registry],
    async collect(this: Gauge | Counter) {
      const samples = await read();
      this.reset();
      for (const [value, labels = {}] of samples) this.inc(labels, value);
    },
  });
}

export function registerHistogram(registry: Registry, description: Description, read: Read<Buckets>): void {
  const { name, help } = description;
  Object.assign(new Histogram({ ...description, registers: [registry] }), {
    // The registry calls this for the text format, although its types don't declare it.
    async getForPromString() {
      const values = (await read()).flatMap((sample) => histogramLines(name, sample));
      return { name, help, type: 'histogram', aggregator: 'sum', values };
    },
  });
}

function histogramLines(name: string, [{ bounds, counts, sum }, sharedLabels = {}]: Sample<Buckets>) {
  const line = (suffix: string, value: number, le?: number | string) => ({
    metricName: `${name}_${suffix}`,
    labels: le === undefined ? {} : { le },
    sharedLabels,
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
