import { messageOf } from '../src/lib/errors.ts';
import { closedLoop, type Load } from './closed-loop.ts';
import { type GoLoad, reportRate, runGoLoad } from './go-load.ts';
import { type Failure, type Figure, Report, type Row, type TextTable } from './report.ts';
import type { Server, ServerKind } from './servers.ts';

const WARM_UP = { calls: 12_000, stepMs: 500, maxSteps: 20 };

export interface BenchResults {
  readonly quick: boolean;
  readonly medians: readonly Row[];
  readonly tables: readonly TextTable[];
  /** All values by figure, program and round. */
  readonly values: Readonly<Record<string, Record<string, Record<string, number>>>>;
  readonly failures: readonly Failure[];
}

export interface Options {
  /** Servers to measure, if they are installed. */
  readonly kinds: readonly ServerKind[];
  /** Pairs of short measurements. */
  readonly rounds: number;
  /** Repetitions of measurements that take minutes. */
  readonly longRounds: number;
  /** Uses smaller loads: less exact, but much faster. */
  readonly quick: boolean;
  /** Requests before the first measurement. */
  readonly warmUpCalls?: number;
  /** Figures to measure, as far as they can be measured separately; by default all. */
  readonly wants?: (figure: Pick<Figure, 'name' | 'isMain'>) => boolean;
}

type Requests = Omit<Load, 'warmUpMs' | 'measureMs'> & { readonly client: { close(): void } };

/** One measurement of a program, whose values it adds to the report. */
export interface Measurement<K, S> {
  readonly figure: Figure;
  readonly run: (subject: S, kind: K) => Promise<void>;
  /** For slow measurements: limits the number of rounds, and skips the warm-up round. */
  readonly maxRounds?: number;
}

function p99Of({ name }: Figure): Figure {
  return { name: `${name}: p99`, unit: 'ms', better: 'lower' };
}

/** The options of a run, and the report that its scenarios write to. */
export class Bench {
  readonly report = new Report();
  readonly kinds: readonly ServerKind[];
  readonly quick: boolean;
  readonly rounds: number;
  readonly longRounds: number;
  readonly wants: NonNullable<Options['wants']>;
  readonly #warmUpCalls: number;

  constructor({
    kinds,
    quick,
    rounds,
    longRounds,
    wants = () => true,
    warmUpCalls = WARM_UP.calls,
  }: Options) {
    this.kinds = kinds;
    this.quick = quick;
    this.longRounds = longRounds;
    this.wants = wants;
    this.rounds = rounds;
    this.#warmUpCalls = warmUpCalls;
  }

  /**
   * Starts all programs, and then alternates between short measurements of each, so that background noise affects them
   * alike. The first round isn't counted: it warms them up.
   */
  async paired<K extends string, S extends { remove(): Promise<void> }>(
    kinds: readonly K[],
    start: (kind: K) => Promise<S>,
    measurements: readonly Measurement<K, S>[],
  ): Promise<void> {
    const wanted = measurements.filter(({ figure }) => this.wants(figure));
    const subjects: [K, S][] = [];
    try {
      const add = (kind: K) => async () => void subjects.push([kind, await start(kind)]);
      if (wanted.length > 0) await Promise.all(kinds.map((kind) => this.attempt('start', kind, add(kind))));
      for (const { figure, run, maxRounds } of wanted) {
        const began = performance.now();
        const rounds = Math.min(this.rounds, maxRounds ?? this.rounds);
        for (let round = maxRounds === undefined ? 0 : 1; round <= rounds; round++) {
          this.report.round = round;
          for (const [kind, subject] of subjects.reverse())
            await this.attempt(figure.name, kind, () => run(subject, kind));
        }
        process.stderr.write(`${figure.name}: ${((performance.now() - began) / 1000).toFixed(1)} s\n`);
      }
    } finally {
      await Promise.all(subjects.map(([, subject]) => subject.remove()));
    }
  }

  /** Runs a measurement that takes minutes on one server after the other. */
  async interleaved(part: string, run: (kind: ServerKind) => Promise<void>): Promise<void> {
    for (let round = 1; round <= this.longRounds; round++) {
      this.report.round = round;
      for (const kind of round % 2 === 1 ? this.kinds : [...this.kinds].reverse()) {
        const began = performance.now();
        await this.attempt(part, kind, () => run(kind));
        const seconds = ((performance.now() - began) / 1000).toFixed(1);
        process.stderr.write(`${part}: round ${round} of ${this.longRounds}, ${kind}, ${seconds} s\n`);
      }
    }
  }

  /** Spreads repetitions of the same step over the long rounds: together they make at least `total`. */
  perLongRound(total: number, min: number): number {
    return Math.max(min, Math.ceil(total / this.longRounds));
  }

  /** How long a short measurement runs. */
  get timing(): Pick<GoLoad, 'length' | 'warmUpMs'> {
    return this.quick ? { warmUpMs: 50, length: { ms: 250 } } : { warmUpMs: 250, length: { ms: 1500 } };
  }

  /** Reports the requests per second of etcd's Go client, what they cost, and the 99th percentile of their latency. */
  async goRate(rate: Figure, kind: string, load: Omit<GoLoad, 'length'>): Promise<void> {
    const result = await runGoLoad({ ...load, ...this.timing });
    reportRate(this.report, rate, kind, result);
    this.report.add(p99Of(rate), kind, result.p99Ms);
  }

  /** Lets V8 optimize the paths of a put. */
  async warmUpWithPuts(
    servers: readonly Server[],
    endpoints = servers.map(({ endpoint }) => endpoint),
  ): Promise<void> {
    const length = { requests: this.#warmUpCalls };
    await runGoLoad({ workload: 'put', servers, endpoints, clients: 100, connections: 12, length });
  }

  /** Reports the requests per second of another client, and the 99th percentile of their latency. */
  async rate(figure: Figure, kind: string, load: Requests): Promise<void> {
    const measureMs = this.quick ? 120 : 1000;
    // Even a quick run has the full warm-up, so that it doesn't measure how the server accepts the connections.
    const result = await closedLoop({ ...load, warmUpMs: 200, measureMs }).finally(() => load.client.close());
    this.report.add(figure, kind, result.perSecond);
    this.report.add(p99Of(figure), kind, result.p99Ms);
  }

  /** Lets V8 optimize the hot paths. That takes a number of requests rather than a fixed time. */
  async warmUp(load: Requests): Promise<void> {
    try {
      for (let calls = 0, step = 0; calls < this.#warmUpCalls && step < WARM_UP.maxSteps; step++)
        calls += (await closedLoop({ ...load, warmUpMs: 0, measureMs: WARM_UP.stepMs })).calls;
    } finally {
      load.client.close();
    }
  }

  results(): BenchResults {
    const { report, quick } = this;
    const { tables, failures } = report;
    return { quick, medians: report.rows(), tables, values: report.rounds(), failures };
  }

  /** Runs one measurement. If it fails, the failure is reported and the others continue. */
  async attempt(name: string, kind: string, run: () => Promise<void>): Promise<void> {
    try {
      await run();
    } catch (error) {
      this.report.failed(name, kind, messageOf(error));
    }
  }
}
