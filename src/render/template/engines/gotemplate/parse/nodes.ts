import { goQuote } from '../../../../../lib/text/index.js';
import type { NumberLiteral } from './numbers.js';

/** Position of a node: `at` is the offset to which errors refer. */
interface Place {
  readonly at: number;
}

export interface TextNode extends Place {
  readonly type: 'text';
  readonly text: string;
}
export interface ActionNode extends Place {
  readonly type: 'action';
  readonly pipe: PipeNode;
}
export interface BranchNode {
  readonly type: 'if' | 'with' | 'range';
  readonly pipe: PipeNode;
  readonly list: Statements;
  readonly elseList: Statements;
}
export interface TemplateNode extends Place {
  readonly type: 'template';
  readonly name: string;
  readonly pipe: PipeNode | undefined;
}
export interface JumpNode {
  readonly type: 'break' | 'continue';
}
export type StatementNode = TextNode | ActionNode | BranchNode | TemplateNode | JumpNode;
export type Statements = readonly StatementNode[];

export interface PipeNode extends Place {
  readonly type: 'pipe';
  readonly assigns: boolean;
  readonly variables: readonly VariableNode[];
  readonly commands: readonly CommandNode[];
}
export interface CommandNode extends Place {
  readonly type: 'command';
  readonly operands: readonly [OperandNode, ...OperandNode[]];
}
export interface IdentifierNode extends Place {
  readonly type: 'identifier';
  readonly name: string;
}
/** A variable with optional fields, such as `$x.Field`. */
export interface VariableNode extends Place {
  readonly type: 'variable';
  readonly name: string;
  readonly fields: readonly string[];
}
export interface FieldNode extends Place {
  readonly type: 'field';
  readonly fields: readonly string[];
}
/** Fields of another expression, such as `(…).Field` or `function.Field`. */
export interface ChainNode extends Place {
  readonly type: 'chain';
  readonly node: IdentifierNode | PipeNode;
  readonly fields: readonly string[];
}
export interface NumberNode extends Place {
  readonly type: 'number';
  readonly text: string;
  readonly number: NumberLiteral;
}
export interface StringNode extends Place {
  readonly type: 'string';
  readonly quoted: string;
  readonly text: string;
}
export interface BoolNode extends Place {
  readonly type: 'bool';
  readonly value: boolean;
}
export interface PlainNode extends Place {
  readonly type: 'dot' | 'nil';
}
export type OperandNode =
  | IdentifierNode
  | VariableNode
  | FieldNode
  | ChainNode
  | NumberNode
  | StringNode
  | BoolNode
  | PlainNode
  | PipeNode;

/** A node to which an error can refer. */
export type Node = TextNode | ActionNode | TemplateNode | CommandNode | OperandNode;

/** Returns all nodes of some templates in the order of the text, except for branches and jumps. */
export function allNodes(templates: Iterable<Statements>): readonly Node[] {
  const found: Node[] = [];
  const visit = (node: Node | StatementNode): void => {
    if ('at' in node) found.push(node);
    partsOf(node).forEach(visit);
  };
  for (const statements of templates) statements.forEach(visit);
  return found;
}

/** Returns the direct children of a node. */
function partsOf(node: Node | StatementNode): readonly (Node | StatementNode)[] {
  if ('list' in node) return [node.pipe, ...node.list, ...node.elseList];
  if ('pipe' in node) return node.pipe === undefined ? [] : [node.pipe];
  if (node.type === 'pipe') return node.commands;
  if (node.type === 'command') return node.operands;
  return node.type === 'chain' ? [node.node] : [];
}

/** Formats a node as Go's error messages show it. */
export function showNode(node: Node): string {
  switch (node.type) {
    case 'text':
      return node.text;
    case 'action':
      return `{{${showNode(node.pipe)}}}`;
    case 'template':
      return `{{template ${goQuote(node.name)}${node.pipe === undefined ? '' : ` ${showNode(node.pipe)}`}}}`;
    case 'pipe': {
      const variables = node.variables.map(showNode).join(', ');
      const commands = node.commands.map(showNode).join(' | ');
      return variables === '' ? commands : `${variables} := ${commands}`;
    }
    case 'command':
      return node.operands.map(inParens).join(' ');
    case 'identifier':
      return node.name;
    case 'variable':
      return [node.name, ...node.fields].join('.');
    case 'field':
      return node.fields.map((field) => `.${field}`).join('');
    case 'chain':
      return [inParens(node.node), ...node.fields].join('.');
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

function inParens(node: OperandNode): string {
  return node.type === 'pipe' ? `(${showNode(node)})` : showNode(node);
}
