// In Go, a text such as `0` or `off` is true. That is a mistake in `{{if getenv "TLS"}}ssl on;{{end}}`. But a block that
// goes on to use the value, as in `{{if getenv "N"}}n={{getenv "N"}}{{end}}`, has only asked whether it is set.

import { isFalseWord } from '../../switches.ts';
import type { Value } from '../../values.ts';
import { allNodes, type BranchNode, formatNode, type Node, type OperandNode } from './parse/nodes.ts';

/** Whether the value of an operand is a word such as `off`, which the block uses if it is set. */
export type IsUsedWord = (value: Value) => boolean;

/** Returns the operands that `and`, `or` and `not` combine in the condition of an `if`, or else the condition itself. */
export function testedOperands({ pipe, list, elseList }: BranchNode): ReadonlyMap<OperandNode, IsUsedWord> {
  const tested = new Map<OperandNode, IsUsedWord>();
  const visit = (node: OperandNode, isNegated: boolean): void => {
    const [first, ...args] = soleCommand(node) ?? [];
    if (first?.type === 'identifier' && ['and', 'or', 'not'].includes(first.name)) {
      for (const arg of args) visit(arg, isNegated !== (first.name === 'not'));
      return;
    }
    // Few values are such words, and searching each of many nested blocks would take quadratic time.
    let isUsed: boolean | undefined;
    tested.set(node, (value) => {
      if (!isFalseWord(value)) return false;
      isUsed ??= isAmong(node, allNodes([isNegated ? elseList : list]));
      return isUsed;
    });
  };
  visit(pipe, false);
  return tested;
}

/** The operands of a pipeline that has one command, and whose value isn't kept in a variable. */
function soleCommand(node: OperandNode): readonly OperandNode[] | undefined {
  return node.type === 'pipe' && node.variables.length === 0 && node.commands.length === 1
    ? node.commands[0]?.operands
    : undefined;
}

function isAmong(operand: OperandNode, nodes: readonly Node[]): boolean {
  const variables = operand.type === 'pipe' ? operand.variables : [];
  const sources = new Set([operand, ...variables].map(sourceOf));
  return nodes.some((node) => node.type !== 'text' && sources.has(sourceOf(node)));
}

/** The code of an expression, in one form for all ways to read a key or a variable, with or without a default. */
function sourceOf(node: Node): string {
  if (node.type === 'pipe' && node.commands.length === 1) return sourceOf(node.commands[0] as Node);
  if (node.type === 'command') {
    const [first, name] = node.operands;
    if (name === undefined) return sourceOf(first);
    if (first.type === 'identifier' && ['getv', 'getenv'].includes(first.name))
      return `${first.name} ${formatNode(name)}`;
  }
  if ('fields' in node && node.fields.length === 2 && node.fields[0] === 'Env')
    return `getenv "${node.fields[1]}"`;
  return formatNode(node);
}
