import { median } from '../report.ts';

export type Metric =
  | 'replace'
  | 'replaceFromEtcd'
  | 'create'
  | 'put'
  | 'idleCpu'
  | 'idleWakeUps'
  | 'idleMemory'
  | 'idlePrivateMemory'
  | 'idleThreads'
  | 'renderOnlyMemory'
  | 'renderOnlyPrivateMemory'
  | 'start';

/** A distribution, the empty Node.js of one, or whichever of confd, etcd and etcdctl does the same work. */
export type Subject =
  'executable' | 'npm package' | `Node.js of the ${'executable' | 'npm package'}` | 'peer';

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

  /** The subject's value divided by the peer's in the same round, as the median of all rounds. */
  ratio(metric: Metric, subject: Subject): number | undefined {
    const others = this.of(metric, 'peer');
    const results = this.of(metric, subject).flatMap((value, round) => {
      const other = others[round];
      return other === undefined ? [] : [value / other];
    });
    return results.length > 0 ? median(results) : undefined;
  }
}
