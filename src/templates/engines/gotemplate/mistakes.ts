// What Go accepts and confd renders, but nobody means. See `FunctionContext.reportMistake`.

import { didYouMean, truncated } from '../../../lib/text/index.ts';
import { isHelper, type TemplateFunction } from '../../function.ts';
import { type WrittenArgument, wrongOrder } from '../../functions/argument-order.ts';
import { isFalseWord } from '../../switches.ts';
import { isTruthy, realValue, type Value } from '../../values.ts';
import { untypedConstant } from './calls.ts';
import type { CompiledCommand } from './frame.ts';
import { type CommandNode, formatNode, type Node, type OperandNode } from './parse/nodes.ts';
import { type GoRun, MAX_MISTAKE_CODE } from './run.ts';

export const NO_DATA =
  'the top-level value has no field but .Env: read a key with getv, or use the field inside range or with';

/** Whether a condition holds. */
export function isTrue(run: GoRun, value: Value, node?: Node): boolean {
  if (isFalseWord(value)) run.reportFalseWord(node);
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

/** Makes a command report arguments in a wrong order. The `previous` command of a pipeline gives the last argument. */
export function checkingOrder(
  command: CompiledCommand,
  node: CommandNode,
  previous: CommandNode | undefined,
  functions: ReadonlyMap<string, TemplateFunction> | undefined,
): CompiledCommand {
  const [callee, ...operands] = node.operands;
  if (callee.type !== 'identifier' || isHelper(functions?.get(callee.name))) return command;
  const args = operands.map(writtenArgument);
  if (previous !== undefined) {
    const [piped] = previous.operands;
    const isCall = piped.type === 'identifier' || previous.operands.length > 1;
    args.push(isCall ? { text: '…', literal: undefined } : writtenArgument(piped));
  }
  const mistake = wrongOrder(callee.name, args, 'go');
  if (mistake === undefined) return command;
  return (frame, piped) => {
    frame.run.reportMistake(mistake, node);
    return command(frame, piped);
  };
}

function writtenArgument(node: OperandNode): WrittenArgument {
  const constant =
    (node.type === 'string' || node.type === 'number' || node.type === 'bool') && untypedConstant(node);
  return {
    literal: constant && 'value' in constant ? realValue(constant.value) : undefined,
    // Only a mistake needs it. Formatting each of many nested calls would take quadratic time.
    get text() {
      const code = truncated(formatNode(node), MAX_MISTAKE_CODE);
      return node.type === 'pipe' ? `(${code})` : code;
    },
  };
}
