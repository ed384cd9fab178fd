import type { ResultType, TemplateFunction } from '../../function.js';
import { functions } from '../../functions/registry.js';
import { suggestFunction } from '../../functions/suggestions.js';
import { call, mustache, numberLiteral, path, stringLiteral, withoutLocation } from './ast.js';
import {
  type CompiledExpression,
  ExpressionCompiler,
  isField,
  isScoped,
  TYPE_DESCRIPTIONS,
} from './expressions.js';
import { type LocationTable, type PartialReference, templateError } from './locations.js';
import { partialName } from './partial-name.js';
import { Scope, type StaticType } from './scope.js';

export interface StrictProgram {
  readonly program: hbs.AST.Program;
  readonly references: readonly PartialReference[];
}

/**
 * Makes Handlebars strict: rejects every mistake that can be detected before rendering, and rewrites the rest so that
 * Handlebars' own lookups are never used. Every mustache becomes a call of `#print` or `#raw`, every function a call of
 * its checked wrapper, and every name a block parameter or an own field.
 *
 * @throws {ConfetdError} `template`, with the position of the mistake.
 */
export function makeStrict(
  program: hbs.AST.Program,
  file: string,
  locations: LocationTable,
  root: StaticType,
): StrictProgram {
  const rewriter = new StrictRewriter(file, locations);
  return { program: rewriter.program(program, Scope.root(root)), references: rewriter.references };
}

/** Maximum nesting of blocks, which is safe for the call stack. */
const MAX_DEPTH = 100;

type Block = 'each' | 'if' | 'unless' | 'with';

class StrictRewriter {
  readonly references: PartialReference[] = [];
  readonly #expressions: ExpressionCompiler;
  #nextBlockId = 0;

  constructor(file: string, locations: LocationTable) {
    this.#expressions = new ExpressionCompiler(file, locations, this.references);
  }

  program(program: hbs.AST.Program, scope: Scope): hbs.AST.Program {
    const body = program.body.map((statement) => this.#statement(statement, scope));
    return { ...program, body, blockParams: scope.params() };
  }

  #statement(node: hbs.AST.Statement, scope: Scope): hbs.AST.Statement {
    switch (node.type) {
      case 'MustacheStatement':
        return this.#mustache(node as hbs.AST.MustacheStatement, scope);
      case 'BlockStatement':
        return this.#block(node as hbs.AST.BlockStatement, scope);
      case 'PartialStatement':
        return this.#partial(node as hbs.AST.PartialStatement, scope);
      case 'ContentStatement':
      case 'CommentStatement':
        return node;
      case 'PartialBlockStatement':
        throw this.#error(
          node,
          'partials with a block are not supported: pass values with {{> name key=value}}',
        );
      default:
        throw this.#error(node, 'decorators and inline partials are not supported: use a separate file');
    }
  }

  #mustache(node: hbs.AST.MustacheStatement, scope: Scope): hbs.AST.Statement {
    const name = node.path as hbs.AST.PathExpression;
    if (name.type !== 'PathExpression') {
      throw this.#error(node.path, 'a literal needs no {{ }}: write its text directly');
    }
    if (isBlock(name.original)) {
      throw this.#error(
        name,
        `${name.original} is a block: write {{#${name.original} …}}…{{/${name.original}}}`,
      );
    }
    const value = this.#expressions.callOrPath(node, scope);
    const unprintable = UNPRINTABLE[value.type];
    if (unprintable !== undefined) throw this.#error(name, `${value.text} is ${unprintable}`);
    // `@nl` is printed raw, because its line break is intended.
    const raw = !node.escaped || name.original === '@nl';
    return mustache(
      node,
      raw ? '#raw' : '#print',
      this.#expressions.addLocation(name, value.text, [value]),
      value.node,
    );
  }

  #block(node: hbs.AST.BlockStatement, scope: Scope): hbs.AST.Statement {
    if (scope.depth >= MAX_DEPTH) throw this.#error(node, `blocks are nested more than ${MAX_DEPTH} deep`);
    const name = node.path as hbs.AST.PathExpression;
    const { block, value } = this.#blockOperand(node, scope);
    const locationId = this.#expressions.addLocation(name, value.text);
    const names = this.#paramNames(node, block);
    const inner = this.#innerScope(block, names, value.type, scope);
    const program = node.program ? { program: this.program(node.program, inner) } : {};
    const rewritten = {
      ...node,
      path: path(`#${block}`),
      params: [numberLiteral(locationId), value.node],
      hash: undefined,
      ...program,
      ...(node.inverse ? { inverse: this.program(node.inverse, scope.branch()) } : {}),
    };
    return removeLocation(rewritten);
  }

  /** Returns the value of a block: `{{#gets "/x/*"}}` is short for `{{#each (gets "/x/*")}}`. */
  #blockOperand(node: hbs.AST.BlockStatement, scope: Scope): { block: Block; value: CompiledExpression } {
    const name = node.path as hbs.AST.PathExpression;
    const blockName = name.original;
    if (name.type === 'PathExpression' && isBlock(blockName)) {
      if (node.hash) throw this.#error(node.hash, `${blockName} takes no name=value arguments`);
      const [param, ...extraParams] = node.params;
      if (param === undefined || extraParams.length > 0) {
        throw this.#error(
          name,
          `${blockName} takes 1 argument, not ${node.params.length}: put a call in parentheses, as in {{#${blockName} (gets "/x/*")}}`,
        );
      }
      const value = this.#expressions.expression(param, scope, true);
      if (blockName === 'each' && NON_ITERABLE_TYPES.includes(value.type))
        throw this.#error(
          param,
          `each needs a list or a map, and ${value.text} is ${TYPE_DESCRIPTIONS[value.type]}`,
        );
      return { block: blockName, value };
    }
    const fn = this.#function(node, scope);
    const value = this.#expressions.callOrPath(node, scope);
    const block = BLOCK_BY_RESULT_TYPE[fn.resultType];
    if (block === undefined) {
      throw this.#error(
        name,
        `${blockName} gives neither a list nor true or false, so it can't open a block: write {{#if (${blockName} …)}} or {{#with (${blockName} …)}}`,
      );
    }
    return { block, value };
  }

  #function(node: hbs.AST.BlockStatement, scope: Scope): TemplateFunction {
    const name = node.path as hbs.AST.PathExpression;
    const blockName = name.original;
    const parts = name.type === 'PathExpression' ? name.parts : undefined;
    const isBare =
      parts?.length === 1 && !name.data && !isScoped(name) && scope.find(blockName) === undefined;
    const fn = isBare ? functions.get(blockName) : undefined;
    if (fn !== undefined && (node.params.length > 0 || !isField(fn, scope))) return fn;
    const unknown = `unknown block ${blockName}${isBare && fn === undefined ? suggestFunction(blockName, [...BLOCKS, ...functions.keys()]) : ''}`;
    if (isBare && node.params.length > 0) throw this.#error(name, unknown);
    throw this.#error(
      name,
      `${unknown}: for a value write {{#each ${blockName}}}, {{#if ${blockName}}} or {{#with ${blockName}}}`,
    );
  }

  #paramNames(node: hbs.AST.BlockStatement, block: Block): readonly string[] {
    const names = node.program?.blockParams ?? [];
    const maxParams = block === 'each' ? 2 : block === 'with' ? 1 : 0;
    if (names.length > maxParams) {
      throw this.#error(
        node.path,
        `${block} gives ${maxParams} block parameters, not the ${names.length} of |${names.join(' ')}|`,
      );
    }
    if ((node.inverse?.blockParams ?? []).length > 0)
      throw this.#error(node.path, 'an else part has no block parameters');
    if (new Set(names).size < names.length)
      throw this.#error(node.path, `|${names.join(' ')}| uses the same name twice`);
    return names;
  }

  #innerScope(block: Block, names: readonly string[], type: StaticType, scope: Scope): Scope {
    const id = this.#nextBlockId++;
    switch (block) {
      case 'each':
        return scope.loop(id, names, ITEM_TYPES[type] ?? 'unknown');
      case 'with':
        return scope.with(id, names, type);
      case 'if':
      case 'unless':
        return scope.branch();
    }
  }

  #partial(node: hbs.AST.PartialStatement, scope: Scope): hbs.AST.Statement {
    const { name: nameNode } = node;
    const name = partialName(nameNode);
    if (typeof name === 'object') throw this.#error(nameNode, name.error);
    if (node.params.length > 1)
      throw this.#error(nameNode, `{{> ${name}}} takes 1 value at most, not ${node.params.length}`);
    this.references.push({ name, location: this.#expressions.position(nameNode, name) });
    const [param] = node.params;
    const data =
      param === undefined ? this.#expressions.self(scope) : this.#expressions.expression(param, scope, false);
    const fields = (node.hash?.pairs ?? []).flatMap((pair) => [
      stringLiteral(pair.key),
      this.#expressions.expression(pair.value, scope, false).node,
    ]);
    const locationId = this.#expressions.addLocation(nameNode, `{{> ${name}}}`);
    return removeLocation({
      ...node,
      name: path(name),
      params: [call('#enter', locationId, [data.node, ...fields])],
      hash: undefined,
    });
  }

  #error(node: hbs.AST.Node, message: string): Error {
    return templateError(this.#expressions.position(node, ''), message);
  }
}

const BLOCKS: readonly Block[] = ['each', 'if', 'unless', 'with'];

function isBlock(name: string): name is Block {
  return (BLOCKS as readonly string[]).includes(name);
}

/** Removes a node's location, for the reason given in ast.ts. */
function removeLocation<T extends hbs.AST.Statement>(node: T): hbs.AST.Statement {
  const { loc: _, ...fields } = node;
  return { ...fields, ...withoutLocation(fields.type) };
}

/** The block that `{{#function …}}` stands for, by the function's result type. */
const BLOCK_BY_RESULT_TYPE: Partial<Record<ResultType, Block>> = {
  pairs: 'each',
  strings: 'each',
  numbers: 'each',
  list: 'each',
  boolean: 'if',
  operand: 'if',
};

const ITEM_TYPES: Partial<Record<StaticType, StaticType>> = {
  pairs: 'pair',
  strings: 'string',
  numbers: 'number',
};

const NON_ITERABLE_TYPES: readonly StaticType[] = ['pair', 'string', 'number', 'boolean'];

const UNPRINTABLE: Partial<Record<StaticType, string>> = {
  pair: 'a pair: print its .key or its .value',
  url: 'a map: print a field of it, such as .host',
  pairs: 'a list: loop over it with {{#each …}}',
  strings: 'a list: loop over it with {{#each …}}, or print (join … ",")',
  numbers: 'a list: loop over it with {{#each …}}, or print (join … ",")',
  root: 'no value: a template starts without data',
};
