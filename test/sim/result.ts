import type { Violation } from './check/violations.ts';

/** How often things have happened, by the name under which the summary lists them. */
export type Counts = Readonly<Record<string, number>>;

/** The result of a seed. */
export interface Result {
  readonly seed: number;
  readonly profile: string;
  readonly violation: Violation | undefined;
  /** Hash of the trace; equal runs have equal hashes. */
  readonly hash: string;
  readonly virtualMs: number;
  readonly totals: Counts;
  /** The operations of clients, by their outcome. */
  readonly operations: Counts;
  readonly faults: Counts;
  /** How often each invariant of the renderer was checked. */
  readonly checks?: Counts;
  /** How often each exemption of the renderer's model has excused a violation. */
  readonly exemptions?: Counts;
  /** The end of the trace, if there was a violation. */
  readonly tail: readonly string[];
}
