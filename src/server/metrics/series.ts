import { type Counter, type Gauge, Histogram, type Registry } from 'prom-client';
import type { Histogram as Counted } from '../../lib/index.js';

/* Metrics whose values are kept elsewhere, also in another thread, and read at each scrape. */

interface Description {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
}

/** Returns the value and the labels of each series. Series that are gone disappear. */
type Read<Value> = () => readonly Sample<Value>[] | Promise<readonly Sample<Value>[]>;
type Sample<Value> = readonly [value: Value, labels?: Readonly<Record<string, string>>];
type Buckets = Pick<Counted, 'bounds' | 'counts' | 'sum'>;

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
      const values = (await read()).flatMap((sample) => linesOf(name, sample));
      return { name, help, type: 'histogram', aggregator: 'sum', values };
    },
  });
}

function linesOf(name: string, [{ bounds, counts, sum }, sharedLabels = {}]: Sample<Buckets>) {
  const line = (suffix: string, value: number, le?: number | string) => ({
    metricName: `${name}_${suffix}`,
    labels: le === undefined ? {} : { le },
    sharedLabels,
    value,
  });
  let upTo = 0;
  const buckets = bounds.map((bound, at) => {
    upTo += counts[at] ?? 0;
    return line('bucket', upTo, bound);
  });
  const count = counts.reduce((total, one) => total + one, 0);
  return [...buckets, line('bucket', count, '+Inf'), line('sum', sum), line('count', count)];
}
