// Every key is text, so `false`, `off`, `no` and `0` have to be false. But in `{{#if weight}}weight {{weight}}{{/if}}`,
// the author has only asked whether the value is set, and taking 0 for false loses a setting. That gets a note.

import { withoutFinalBreak } from '../../line-breaks.ts';
import { isFalseWord, isTrueOperand, isZeroWord } from '../../switches.ts';
import { Float64 } from '../../values.ts';
import { type Data, singleValue, toValue } from './data.ts';
import { isEmptyData } from './filtered-directory.ts';
import type { HandlebarsRun } from './run.ts';
import type { Expression } from './sites.ts';
import type { Usage } from './usage.ts';

/** What the two parts of a block use. */
export interface Branches {
  readonly whenTrue: Usage;
  readonly whenFalse: Usage;
}

/** The argument of `{{#if}}` or `{{#unless}}`. */
export class Condition {
  /** The expressions that `and`, `or` and `not` combine, or else the argument itself. */
  readonly operands: readonly Expression[];
  readonly #expression: Expression;
  readonly #branches: Branches;
  readonly #includeZero: boolean;

  constructor(expression: Expression, branches: Branches, includeZero = false) {
    this.operands = operandsOf(expression);
    this.#expression = expression;
    this.#branches = branches;
    this.#includeZero = includeZero;
  }

  /** `args` are the values of the operands. Reports if a false word skips the only part that prints it. */
  holds(run: HandlebarsRun, args: readonly Data[]): boolean {
    const { whenTrue, whenFalse } = this.#branches;
    const values = args.map((arg, index) => {
      const single = singleValue(arg);
      // In `{{#if hosts}}{{#each hosts}}`, the condition is about the group of variables that the loop gets.
      const isGroup = single === undefined && whenTrue.has('list', this.operands[index]?.known.id);
      return isGroup ? arg : withoutFinalBreak(single);
    });
    const result = this.#test(run, values);
    if (!values.some(isFalseWord)) return result;

    const [taken, skipped] = result ? [whenTrue, whenFalse] : [whenFalse, whenTrue];
    const isLost = (value: Data, index: number): boolean =>
      isFalseWord(value) &&
      (this.operands[index]?.sources ?? []).some((id) => skipped.has('print', id) && !taken.has('print', id));
    const ifTheyWereTrue = values.map((value, index) => isLost(value, index) || value);
    const lost = this.operands[values.findIndex(isLost)];
    if (lost !== undefined && this.#test(run, ifTheyWereTrue) !== result) run.reportFalseWord(lost.text);
    return result;
  }

  #test(run: HandlebarsRun, values: readonly Data[]): boolean {
    let next = 0;
    const evaluate = ({ operator }: Expression): Data => {
      if (operator === undefined) return values[next++];
      const args = operator.args.map((arg) => toValue(evaluate(arg), () => run.tick()));
      return operator.fn.run(run, args);
    };
    const data = evaluate(this.#expression);
    const value = data instanceof Float64 ? data.value : data;
    if (value === 0 || isZeroWord(value)) return this.#includeZero;
    return !isFalseWord(value) && !isEmptyData(value);
  }
}

function operandsOf(expression: Expression): readonly Expression[] {
  return expression.operator?.args.flatMap(operandsOf) ?? [expression];
}

/** For a call whose result is printed: reports if it drops a false word, as `or weight 1` would. */
export function checkPrintedChoice(
  run: HandlebarsRun,
  name: 'or' | 'ternary',
  args: readonly Expression[],
  values: readonly Data[],
): void {
  const check = (index: number): void => {
    if (isFalseWord(values[index])) run.reportFalseWord(args[index]?.text ?? name);
  };
  if (name === 'ternary') {
    const [whenTrue, whenFalse, condition] = args.map(({ sources }) => sources);
    if (condition?.some((id) => whenTrue?.includes(id) && !whenFalse?.includes(id))) check(2);
    return;
  }
  for (const [index, value] of values.slice(0, -1).entries()) {
    check(index);
    if (isTrueOperand(toValue(value, () => run.tick()))) return;
  }
}
