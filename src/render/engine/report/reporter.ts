import { Histogram } from '../../../lib/index.js';
import type { RenderHistogram } from '../../../proto/generated/render.js';
import { DEFAULT_PASS, type PassOptions } from '../pass/context.js';
import { numberOfLines } from '../pass/count-lines.js';
import type { Activity, Fact, Swapped } from '../pass/facts.js';
import { unifiedDiff } from '../status/diff.js';
import type { RenderEvent } from '../status/events.js';

export interface ReporterOptions {
  /** Must not throw. */
  readonly onEvent?: ((event: RenderEvent) => void) | undefined;
  /** Must not throw. */
  readonly onActivity?: ((activity: Activity) => void) | undefined;
  /** Says whether `written` events have diffs, and their lines of context. */
  readonly pass?: Partial<PassOptions> | undefined;
}

/** Turns reported facts into events, metrics and progress. */
export class Reporter {
  readonly meters = new Meters();
  readonly emit: (event: RenderEvent) => void;
  readonly #options: ReporterOptions;

  constructor(options: ReporterOptions = {}) {
    this.#options = options;
    this.emit = options.onEvent ?? (() => {});
  }

  readonly report = (fact: Fact): void => {
    const { type } = fact;
    if (type === 'swapped') this.#swapped(fact);
    else if (type === 'rendered') this.meters.observe('render', fact.durationMs);
    else if (type === 'command ended') this.meters.observe(fact.kind, fact.durationMs);
    else if (type === 'files' || type === 'rendering' || type === 'command') this.#options.onActivity?.(fact);
    else this.emit(fact);
  };

  #swapped({ target, due, revision, before, after, isSensitive, drift, atMs, service }: Swapped): void {
    const { name: resource, dest } = target.resource;
    const { committedAtMs, first, cause } = due;
    const latencyMs = committedAtMs === undefined ? undefined : atMs - committedAtMs;
    if (latencyMs !== undefined) this.meters.observe('latency', latencyMs);
    if (after === undefined) {
      this.emit({ type: 'pruned', resource, dest, revision });
      return;
    }
    const { diffs = false, diffContext: context = DEFAULT_PASS.diffContext } = this.#options.pass ?? {};
    this.emit({
      type: 'written',
      resource,
      dest,
      revision,
      latencyMs,
      causes: first,
      causeCount: cause?.count ?? 0,
      drift,
      createdLines: before === undefined ? numberOfLines(after) : undefined,
      service,
      diff:
        diffs && !isSensitive && before !== undefined
          ? unifiedDiff(dest, before, after, { context })
          : undefined,
    });
  }
}

/** In seconds. Most renders take less than 1 ms, most commands more than 10 ms. */
const RENDERS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** In a rollout, a change may wait minutes for its turn. */
const LATENCIES = [...RENDERS, 30, 60, 300, 1_800];
const COMMANDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];

const BOUNDS = { render: RENDERS, latency: LATENCIES, check: COMMANDS, verify: COMMANDS, reload: COMMANDS };

/** `render`: one run of a template, including lookups. `latency`: from a commit to the resulting swap. */
type Meter = keyof typeof BOUNDS;

/** Durations since startup. They aren't separated by file, since thousands of files would make too many series. */
class Meters {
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
