/** One line of /metrics. */
export interface Sample {
  /** The metric's name, for histograms with its suffix. */
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export interface Metrics {
  readonly samples: readonly Sample[];
  /** The type of each metric, by name: `counter`, `gauge`, `histogram` or `summary`. */
  readonly types: ReadonlyMap<string, string>;
}

/** Reads /metrics of any program at `HOST:PORT`. */
export async function scrape(endpoint: string): Promise<Metrics> {
  const response = await fetch(`http://${endpoint}/metrics`, { signal: AbortSignal.timeout(10_000) });
  const types = new Map<string, string>();
  const samples: Sample[] = [];
  for (const line of (await response.text()).split('\n')) {
    const [, metric, type] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? [];
    if (metric !== undefined && type !== undefined) types.set(metric, type);
    if (line === '' || line.startsWith('#')) continue;
    const [, name, labels = '', value] = /^(\w+)(?:\{(.*)\})? (\S+)$/.exec(line) ?? [];
    if (name === undefined) throw new Error(`not a line of /metrics: ${line}`);
    const pairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, key, text]) => [key, text]);
    samples.push({ name, labels: Object.fromEntries(pairs), value: Number(value) });
  }
  return { samples, types };
}

/** The samples of one metric, or of one part of a histogram. */
export function samplesOf({ samples }: Metrics, name: string): readonly Sample[] {
  return samples.filter((sample) => sample.name === name);
}

export function total(metrics: Metrics, name: string): number {
  return samplesOf(metrics, name).reduce((sum, { value }) => sum + value, 0);
}

/** The problems that a daemon exports, sorted, each as `SEVERITY REASON SUBJECT`. A subject may be missing. */
export async function exportedProblems(endpoint: string): Promise<readonly string[]> {
  return samplesOf(await scrape(endpoint), 'confetd_problem')
    .map(({ labels: { severity, reason, subject = '' } }) => `${severity} ${reason} ${subject}`.trimEnd())
    .sort();
}
