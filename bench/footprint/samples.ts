import { median } from '../report.js';

export type Metric =
  | 'replace'
  | 'replaceFromEtcd'
  | 'create'
  | 'put'
  | 'idleCpu'
  | 'idleWakeUps'
  | 'idleMemory'
  | 'idleThreads'
  | 'renderOnlyMemory'
  | 'start';

/** A distribution, the empty Node.js of one, or whichever of confd, etcd and etcdctl does the same work. */
export type Subject =
  | 'executable'
  | 'npm package'
  | `Node.js of the ${'executable' | 'npm package'}`
  | 'peer';

/** One value for each round, by metric and subject. */
export class Samples {
  readonly values: Partial<Record<`${Metric}, ${Subject}`, number[]>> = {};

  add(metric: Metric, subject: Subject, value: number): void {
    this.values[`${metric}, ${subject}`] = [...this.of(metric, subject), value];
  }

  of(metric: Metric, subject: Subject): readonly number[] {
    return this.values[`${metric}, ${subject}`] ?? [];
  }

  median(metric: Metric, subject: Subject): number | undefined {
    const values = this.of(metric, subject);
    return values.length > 0 ? median(values) : undefined;
  }

  /** The median result of combining the values that two subjects had in the same round. */
  paired(
    metric: Metric,
    first: Subject,
    second: Subject,
    combine: (first: number, second: number) => number,
  ): number | undefined {
    const others = this.of(metric, second);
    const results = this.of(metric, first).flatMap((value, round) => {
      const other = others[round];
      return other === undefined ? [] : [combine(value, other)];
    });
    return results.length > 0 ? median(results) : undefined;
  }
}
