import { Histogram } from '../../lib/index.ts';
import type { RenderHistogram } from '../../proto/generated/render.ts';

/** In seconds. Most renders take less than 1 ms, most commands more than 10 ms. */
const RENDERS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** In a rollout, a change may wait minutes for its slot. */
const LATENCIES = [...RENDERS, 30, 60, 300, 1_800];
const COMMANDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];

const BOUNDS = { render: RENDERS, latency: LATENCIES, check: COMMANDS, verify: COMMANDS, reload: COMMANDS };

/** `render`: one run of a template, including lookups. `latency`: from a commit to the resulting swap. */
type Meter = keyof typeof BOUNDS;

/** Durations since startup. They aren't separated by file, since thousands of files would make too many series. */
export class Meters {
  readonly #histograms = new Map<string, Histogram>(
    Object.entries(BOUNDS).map(([name, bounds]) => [name, new Histogram(bounds)]),
  );

  observe(meter: Meter, durationMs: number): void {
    this.#histograms.get(meter)?.observe(Math.max(0, durationMs) / 1000);
  }

  snapshot(): RenderHistogram[] {
    return [...this.#histograms].map(([name, { bounds, counts, sum }]) => ({
      name,
      bounds: [...bounds],
      counts: [...counts],
      sum,
    }));
  }
}
