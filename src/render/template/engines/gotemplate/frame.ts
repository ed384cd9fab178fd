import type { Value } from '../../values.js';
import type { Run } from './run.js';

/** Marks a variable that hasn't been declared yet. */
export const UNSET = Symbol('not declared');

/** The state of one template call: its dot and its variables. */
export class Frame {
  readonly run: Run;
  dot: Value;
  /**
   * Whether the dot came directly from a list or map, which makes it an `interface {}` in Go. Only affects error
   * messages.
   */
  dotBoxed = false;
  readonly variables: (Value | typeof UNSET)[];
  /** The same flag for variables that loops declare. */
  readonly boxed: boolean[] = [];

  constructor(run: Run, dot: Value, variables: number) {
    this.run = run;
    this.dot = dot;
    this.variables = [dot];
    while (this.variables.length < variables) this.variables.push(UNSET);
  }
}

/** How a statement ended. */
export type Signal = typeof NEXT | typeof BREAK | typeof CONTINUE;
export const NEXT = 0;
export const BREAK = 1;
export const CONTINUE = 2;

/** A compiled statement. */
export type Step = (frame: Frame) => Signal;
/** A compiled expression. `undefined` means no value; `null` is Go's nil in an `interface {}`. */
export type Evaluate = (frame: Frame) => Value;
/** A compiled command of a pipeline; `final` is the value of the previous command. */
export type Command = (frame: Frame, final: Value) => Value;
