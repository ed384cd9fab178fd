import type { Histogram } from '../../lib/index.ts';

export interface Description {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
}

export type Sample<Value> = readonly [value: Value, labels?: Readonly<Record<string, string>>];
/** Returns the value and the labels of each series. Series that it no longer returns are removed. */
export type Read<Value> = () => readonly Sample<Value>[] | Promise<readonly Sample<Value>[]>;
export type Buckets = Pick<Histogram, 'bounds' | 'counts' | 'sum'>;

export type Metric = Description &
  (
    | { readonly type: 'gauge' | 'counter'; readonly read: Read<number> }
    | { readonly type: 'histogram'; readonly read: Read<Buckets> }
  );
