import { goQuote } from '../../../../lib/text/index.ts';
import type { NumberLiteral } from './numbers.ts';

/** A node at which errors can be reported. `offset` counts UTF-16 code units from the start of the file. */
interface Positioned<Type extends string> {
  readonly type: Type;
  readonly offset: number;
}

export interface TextNode extends Positioned<'text'> {
  readonly text: string;
}
export interface ActionNode extends Positioned<'action'> {
  readonly pipe: PipeNode;
}
export interface BranchNode {
  readonly type: 'if' | 'with' | 'range';
  readonly pipe: PipeNode;
  readonly list: Statements;
  readonly elseList: Statements;
}
export interface TemplateNode extends Positioned<'template'> {
  readonly name: string;
  readonly pipe: PipeNode | undefined;
}
export interface JumpNode {
  readonly type: 'break' | 'continue';
}
export type StatementNode = TextNode | ActionNode | BranchNode | TemplateNode | JumpNode;
export type Statements = readonly StatementNode[];

export interface PipeNode extends Positioned<'pipe'> {
  readonly assigns: boolean;
  readonly variables: readonly VariableNode[];
  readonly commands: readonly CommandNode[];
}
export interface CommandNode extends Positioned<'command'> {
  readonly operands: readonly [OperandNode, ...OperandNode[]];
}
export interface IdentifierNode extends Positioned<'identifier'> {
  readonly name: string;
}
/** A variable with optional fields, such as `$x.Field`. */
export interface VariableNode extends Positioned<'variable'> {
  readonly name: string;
  readonly fields: readonly string[];
}
export interface FieldNode extends Positioned<'field'> {
  readonly fields: readonly string[];
}
/** Fields of another expression, such as `(…).Field` or `function.Field`. */
export interface ChainNode extends Positioned<'chain'> {
  readonly node: IdentifierNode | PipeNode;
  readonly fields: readonly string[];
}
export interface NumberNode extends Positioned<'number'> {
  readonly text: string;
  readonly number: NumberLiteral;
}
export interface StringNode extends Positioned<'string'> {
  readonly quoted: string;
  readonly text: string;
}
export interface BoolNode extends Positioned<'bool'> {
  readonly value: boolean;
}
export type OperandNode =
  | IdentifierNode
  | VariableNode
  | FieldNode
  | ChainNode
  | NumberNode
  | StringNode
  | BoolNode
  | Positioned<'dot' | 'nil'>
  | PipeNode;

/** A node to which an error can refer. */
export type Node = TextNode | ActionNode | TemplateNode | CommandNode | OperandNode;

/** Returns all nodes of the templates in source order. Branches and jumps are omitted, but their children aren't. */
export function allNodes(templates: Iterable<Statements>): readonly Node[] {
  const nodes: Node[] = [];
  const visit = (node: Node | StatementNode): void => {
    if ('offset' in node) nodes.push(node);
    childNodes(node).forEach(visit);
  };
  for (const statements of templates) statements.forEach(visit);
  return nodes;
}

/** Returns the direct children of a node. */
function childNodes(node: Node | StatementNode): readonly (Node | StatementNode)[] {
  if ('list' in node) return [node.pipe, ...node.list, ...node.elseList];
  if ('pipe' in node) return node.pipe === undefined ? [] : [node.pipe];
  if (node.type === 'pipe') return node.commands;
  if (node.type === 'command') return node.operands;
  return node.type === 'chain' ? [node.node] : [];
}

/** Formats a node as Go's error messages show it. */
export function formatNode(node: Node): string {
  switch (node.type) {
    case 'text':
      return node.text;
    case 'action':
      return `{{${formatNode(node.pipe)}}}`;
    case 'template':
      return `{{template ${goQuote(node.name)}${node.pipe === undefined ? '' : ` ${formatNode(node.pipe)}`}}}`;
    case 'pipe': {
      const variables = node.variables.map(formatNode).join(', ');
      const commands = node.commands.map(formatNode).join(' | ');
      return variables === '' ? commands : `${variables} := ${commands}`;
    }
    case 'command':
      return node.operands.map(formatOperand).join(' ');
    case 'identifier':
      return node.name;
    case 'variable':
      return [node.name, ...node.fields].join('.');
    case 'field':
      return node.fields.map((field) => `.${field}`).join('');
    case 'chain':
      return [formatOperand(node.node), ...node.fields].join('.');
    case 'number':
      return node.text;
    case 'string':
      return node.quoted;
    case 'bool':
      return String(node.value);
    case 'dot':
      return '.';
    case 'nil':
      return 'nil';
  }
}

function formatOperand(node: OperandNode): string {
  return node.type === 'pipe' ? `(${formatNode(node)})` : formatNode(node);
}
