import { Histogram, type HistogramConfiguration } from 'prom-client';
import type { Histogram as Counted } from '../../base/histogram.js';

/** Observations that were counted elsewhere, and their labels. */
export interface Tally {
  readonly labels: Readonly<Record<string, string>>;
  readonly histogram: Pick<Counted, 'bounds' | 'counts' | 'sum'>;
}

interface Sample {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly sharedLabels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** A histogram whose observations are counted elsewhere, also in another thread, and requested at each scrape. */
export class TalliedHistogram extends Histogram {
  readonly #config: HistogramConfiguration<string>;
  readonly #tallies: () => readonly Tally[] | Promise<readonly Tally[]>;

  constructor(
    config: HistogramConfiguration<string>,
    tallies: () => readonly Tally[] | Promise<readonly Tally[]>,
  ) {
    super(config);
    this.#config = config;
    this.#tallies = tallies;
  }

  /** The registry calls this for the text format, although its types don't declare it. */
  async getForPromString() {
    const { name, help } = this.#config;
    const tallies = await this.#tallies();
    return {
      name,
      help,
      type: 'histogram',
      aggregator: 'sum',
      values: tallies.flatMap((tally) => samplesOf(name, tally)),
    };
  }
}

function samplesOf(name: string, { labels, histogram }: Tally): Sample[] {
  const { bounds, counts, sum } = histogram;
  const sample = (suffix: string, value: number, le?: number | string): Sample => ({
    metricName: `${name}_${suffix}`,
    labels: le === undefined ? {} : { le },
    sharedLabels: labels,
    value,
  });
  let upTo = 0;
  const buckets = bounds.map((bound, at) => {
    upTo += counts[at] ?? 0;
    return sample('bucket', upTo, bound);
  });
  const count = counts.reduce((total, one) => total + one, 0);
  return [...buckets, sample('bucket', count, '+Inf'), sample('sum', sum), sample('count', count)];
}
