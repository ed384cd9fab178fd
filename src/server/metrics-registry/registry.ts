import type { Buckets, Description, Metric, Read } from './metric.ts';

/**
 * The metrics of a daemon. Their values are kept elsewhere, possibly in another thread, and are read at each scrape. So
 * prom-client costs nothing until the first one.
 */
export class Registry {
  readonly #metrics: Metric[] = [];

  /** The source of docs/reference/metrics.md. */
  get metrics(): readonly Metric[] {
    return this.#metrics;
  }

  gauge(description: Description, read: Read<number>): void {
    this.#metrics.push({ ...description, type: 'gauge', read });
  }

  counter(description: Description, read: Read<number>): void {
    this.#metrics.push({ ...description, type: 'counter', read });
  }

  histogram(description: Description, read: Read<Buckets>): void {
    this.#metrics.push({ ...description, type: 'histogram', read });
  }

  /** These metrics and those of the process, in Prometheus's text format. */
  async scrape(): Promise<{ readonly contentType: string; readonly body: string }> {
    const { scrape } = await import('./prometheus.ts');
    return await scrape(this.#metrics);
  }
}
