// What Go accepts and confd renders, but nobody means. See `FunctionContext.reportMistake`.

import { didYouMean } from '../../../../lib/text/index.js';
import { isFalseWord } from '../../switches.js';
import { isTruthy, type Value } from '../../values.js';
import type { Node, OperandNode } from './parse/nodes.js';
import type { GoRun } from './run.js';

export const NO_DATA =
  'the top-level value has no field but .Env: read a key with getv, or use the field inside range or with';

/** Whether a condition holds. */
export function isTrue(run: GoRun, value: Value, node?: Node): boolean {
  if (isFalseWord(value))
    run.reportMistake(
      'a text such as "false", "off" or "0" counts as true: use parseBool, or compare it with eq or ne',
      node,
    );
  return isTruthy(value);
}

/** Must be called when an action prints an absent value. */
export function reportNoValue(run: GoRun, node: Node): void {
  run.reportMistake(() => {
    const { name, map } = run.missingField ?? {};
    if (name === undefined || map === undefined) return 'this prints "<no value>": give it a default';
    if (map === run.variables)
      return `this prints "<no value>": set the variable ${name}, or use getenv with a default`;
    // The names of a map's fields may come from a value.
    const meant = run.isSensitive ? '' : didYouMean(name, Object.keys(map));
    return `this prints "<no value>": there is no field ${name}${meant}`;
  }, node);
}

/** Whether a call has the order of dockerize, as in `default .Env.PORT "80"`, which here always gives the literal. */
export function isReversedDefault(name: string, [first, second, ...more]: readonly OperandNode[]): boolean {
  const isLiteral = (node?: OperandNode): boolean => node?.type === 'string' || node?.type === 'number';
  return name === 'default' && more.length === 0 && !isLiteral(first) && isLiteral(second);
}
