import { goQuote, unquote } from '../../../../lib/text/index.ts';
import { suggestFunction } from '../../../functions/suggestions.ts';
import { looksLikeVariable } from '../../../variable-names.ts';
import { findFunction, goFunctions } from '../functions.ts';
import { VariableScope } from '../scope.ts';
import { type CommandNode, formatNode, type OperandNode, type PipeNode, type VariableNode } from './nodes.ts';
import { parseNumber } from './numbers.ts';
import { MAX_NESTING, type TokenStream } from './token-stream.ts';
import type { Token, TokenType } from './tokens.ts';

/**
 * Parses pipelines, which consist of declarations, commands and operands, and keeps track of the variables in scope.
 */
export class PipelineParser {
  readonly #tokens: TokenStream;
  readonly scope = new VariableScope();
  #parenDepth = 0;

  constructor(tokens: TokenStream) {
    this.#tokens = tokens;
  }

  /** Parses a pipeline such as `$a, $b := command | command`, up to `end`. */
  pipeline(context: string, end: TokenType = 'right delimiter'): PipeNode {
    const tokens = this.#tokens;
    const { offset } = tokens.peekNonSpace();
    const variables: VariableNode[] = [];
    const assigns = this.#declarations(variables, context);
    const commands: CommandNode[] = [];
    while (!tokens.accept(end)) commands.push(this.#command(context));
    if (commands.length === 0) tokens.fail(`missing value for ${context}`);
    for (const [index, command] of commands.entries()) {
      if (index > 0 && ['bool', 'dot', 'nil', 'number', 'string'].includes(command.operands[0].type)) {
        tokens.fail(`non executable command in pipeline stage ${index + 1}`);
      }
    }
    return { type: 'pipe', offset, assigns, variables, commands };
  }

  /** Parses the declared variables. Returns whether they are assigned (`=`) instead of declared. */
  #declarations(variables: VariableNode[], context: string): boolean {
    const tokens = this.#tokens;
    for (;;) {
      const variable = tokens.peekNonSpace();
      if (variable.type !== 'variable') return false;
      tokens.next();
      // `$x foo` is an operand followed by another one, so all tokens that were read, including the space, are put
      // back.
      const after = tokens.peek();
      const next = tokens.peekNonSpace();
      if (next.type === 'assign' || next.type === 'declare') {
        tokens.nextNonSpace();
        this.#declare(variables, variable);
        return next.type === 'assign';
      }
      if (next.type !== 'char' || next.value !== ',') {
        tokens.pushBack(...(after.type === 'space' ? [variable, after] : [variable]));
        return false;
      }
      tokens.nextNonSpace();
      this.#declare(variables, variable);
      if (context !== 'range' || variables.length >= 2) tokens.fail(`too many declarations in ${context}`);
      const nextType = tokens.peekNonSpace().type;
      if (nextType !== 'variable' && nextType !== 'right delimiter' && nextType !== 'right paren') {
        tokens.fail('range can only initialize variables');
      }
    }
  }

  #declare(variables: VariableNode[], { offset, value }: Token): void {
    variables.push({ type: 'variable', offset, name: value, fields: [] });
    this.scope.declare(value);
  }

  /** Parses operands up to a pipe, which is consumed, or to the pipeline's end, which isn't. */
  #command(context: string): CommandNode {
    const tokens = this.#tokens;
    const { offset } = tokens.peekNonSpace();
    const first = this.#operand() ?? tokens.unexpected(tokens.next(), context);
    const rest: OperandNode[] = [];
    while (tokens.peek().type === 'space') {
      const operand = this.#operand();
      if (operand !== undefined) rest.push(operand);
    }
    const next = tokens.peek();
    const isLast = next.type === 'right delimiter' || next.type === 'right paren';
    if (!isLast && !tokens.accept('pipe')) tokens.unexpected(next, 'operand');
    return { type: 'command', offset, operands: [first, ...rest] };
  }

  /**
   * Parses a term and the fields that follow it without a space. Returns undefined if the next token doesn't begin a
   * term.
   */
  #operand(): OperandNode | undefined {
    const tokens = this.#tokens;
    const node = this.#term();
    if (node === undefined) return undefined;
    const { offset, type } = tokens.peek();
    if (type !== 'field') return node;
    const fields: string[] = [];
    while (tokens.peek().type === 'field') fields.push(tokens.next().value.slice(1));
    if (node.type === 'field') return { type: 'field', offset, fields: [...node.fields, ...fields] };
    if (node.type === 'variable') {
      return { type: 'variable', offset, name: node.name, fields: [...node.fields, ...fields] };
    }
    if (node.type === 'identifier' || node.type === 'pipe') return { type: 'chain', offset, node, fields };
    return tokens.fail(`unexpected . after term ${goQuote(formatNode(node))}`);
  }

  #term(): OperandNode | undefined {
    const tokens = this.#tokens;
    const token = tokens.nextNonSpace();
    const { offset, value } = token;
    const type: string = token.type;
    switch (type) {
      case 'identifier': {
        const { functions } = tokens.source;
        if (findFunction(value, functions) !== undefined) return { type: 'identifier', offset, name: value };
        const advice = looksLikeVariable(value)
          ? `: for a variable write (getenv "${value}"), or give the file the extension .hbs for Handlebars`
          : suggestFunction(value, (functions ?? goFunctions).keys());
        return tokens.fail(`function ${goQuote(value)} not defined${advice}`);
      }
      case '.':
        return { type: 'dot', offset };
      case 'nil':
        return { type: 'nil', offset };
      case 'variable':
        if (this.scope.findSlot(value) === undefined) tokens.fail(`undefined variable ${goQuote(value)}`);
        return { type: 'variable', offset, name: value, fields: [] };
      case 'field':
        return { type: 'field', offset, fields: [value.slice(1)] };
      case 'bool':
        return { type: 'bool', offset, value: value === 'true' };
      case 'char constant':
      case 'complex':
      case 'number': {
        const number = parseNumber(value, type);
        if (typeof number === 'string') return tokens.fail(number);
        return { type: 'number', offset, text: value, number };
      }
      case 'left paren': {
        if (++this.#parenDepth > MAX_NESTING) tokens.fail(`more than ${MAX_NESTING} nested parentheses`);
        const pipe = this.pipeline('parenthesized pipeline', 'right paren');
        this.#parenDepth--;
        return pipe;
      }
      case 'string':
      case 'raw string': {
        const text = unquote(value);
        if (text === undefined) return tokens.fail('invalid syntax');
        return { type: 'string', offset, quoted: value, text };
      }
    }
    tokens.pushBack(token);
    return undefined;
  }
}
