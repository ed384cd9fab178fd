import type { Operand } from '../../values.ts';
import type { GoRun } from './run.ts';

/** Marks a variable that hasn't been declared yet. */
export const UNSET = Symbol('not declared');

/** The state of one template call: its dot (the value of `.`) and its variables. */
export class Frame {
  readonly run: GoRun;
  dot: Operand;
  /**
   * Whether the dot came directly from a list or map, which makes it an `interface {}` in Go. Only affects error
   * messages.
   */
  dotBoxed = false;
  readonly variables: (Operand | typeof UNSET)[];
  /** Like {@link dotBoxed}, for the variable in each slot. Only variables that `range` declares can be boxed. */
  readonly boxed: boolean[] = [];

  constructor(run: GoRun, dot: Operand, slotCount: number) {
    this.run = run;
    this.dot = dot;
    this.variables = [dot];
    while (this.variables.length < slotCount) this.variables.push(UNSET);
  }
}

/** What follows a statement: the next statement, or a `break` or `continue` of the enclosing `range`. */
export type ControlFlow = typeof NEXT | typeof BREAK | typeof CONTINUE;
export const NEXT = 0;
export const BREAK = 1;
export const CONTINUE = 2;

/** A compiled statement. */
export type CompiledStatement = (frame: Frame) => ControlFlow;
/** A compiled expression. `undefined` means no value; `null` is Go's nil in an `interface {}`. */
export type Evaluate = (frame: Frame) => Operand;
/** A compiled command of a pipeline; `piped` is the value of the previous command. */
export type CompiledCommand = (frame: Frame, piped: Operand) => Operand;
