import { didYouMean } from '../../../../lib/text/index.js';
import type { TemplateFunction, Yields } from '../../function.js';
import { functions } from '../../functions/registry.js';
import { call, mustache, number, path, text } from './ast.js';
import { type Compiled, Expressions, isScoped, STATIC_TEXT } from './expressions.js';
import { partialName } from './partial-name.js';
import { Scope, type Static } from './scope.js';
import { failure, type Reference, type Sites } from './sites.js';

export interface Strict {
  readonly program: hbs.AST.Program;
  readonly references: readonly Reference[];
}

/**
 * Makes Handlebars strict: rejects whatever can be recognized as wrong before rendering, and rewrites the rest so that
 * Handlebars' own lookups are never used. Every mustache becomes a call of `print`, every function a call of its
 * checked wrapper, and every name a block parameter or an own field.
 */
export function makeStrict(program: hbs.AST.Program, file: string, sites: Sites, root: Static): Strict {
  const pass = new StrictPass(file, sites);
  return { program: pass.program(program, Scope.root(root)), references: pass.references };
}

/** Maximum nesting of blocks, which is safe for the call stack. */
const MAX_DEPTH = 100;

type Block = 'each' | 'if' | 'unless' | 'with';

class StrictPass {
  readonly references: Reference[] = [];
  readonly #expressions: Expressions;
  #blocks = 0;

  constructor(file: string, sites: Sites) {
    this.#expressions = new Expressions(file, sites, this.references);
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
        throw this.#fail(
          node,
          'partials with a block are not supported: pass values with {{> name key=value}}',
        );
      default:
        throw this.#fail(node, 'decorators and inline partials are not supported: use a separate file');
    }
  }

  #mustache(node: hbs.AST.MustacheStatement, scope: Scope): hbs.AST.Statement {
    const name = node.path as hbs.AST.PathExpression;
    if (name.type !== 'PathExpression') {
      throw this.#fail(node.path, 'a literal needs no {{ }}: write its text directly');
    }
    if (isBlock(name.original)) {
      throw this.#fail(
        name,
        `${name.original} is a block: write {{#${name.original} …}}…{{/${name.original}}}`,
      );
    }
    const value = this.#expressions.callOrPath(node, scope);
    const unprintable = UNPRINTABLE[value.type];
    if (unprintable !== undefined) throw this.#fail(name, `${value.text} is ${unprintable}`);
    // `@nl` is printed raw, because its line break is intended.
    const raw = !node.escaped || name.original === '@nl';
    return mustache(node, raw ? '#raw' : '#print', this.#expressions.site(name, value.text), value.node);
  }

  #block(node: hbs.AST.BlockStatement, scope: Scope): hbs.AST.Statement {
    if (scope.depth >= MAX_DEPTH) throw this.#fail(node, `blocks are nested more than ${MAX_DEPTH} deep`);
    const name = node.path as hbs.AST.PathExpression;
    const { block, value } = this.#subject(node, scope);
    const site = this.#expressions.site(name, value.text);
    const names = this.#paramNames(node, block);
    const inner = this.#inner(block, names, value.type, scope);
    const program = node.program ? { program: this.program(node.program, inner) } : {};
    const rewritten = {
      ...node,
      path: path(`#${block}`),
      params: [number(site), value.node],
      hash: undefined,
      ...program,
      ...(node.inverse ? { inverse: this.program(node.inverse, scope.aside()) } : {}),
    };
    return withoutLocation(rewritten);
  }

  /** Returns the value of a block: `{{#gets "/x/*"}}` is short for `{{#each (gets "/x/*")}}`. */
  #subject(node: hbs.AST.BlockStatement, scope: Scope): { block: Block; value: Compiled } {
    const name = node.path as hbs.AST.PathExpression;
    const word = name.original;
    if (name.type === 'PathExpression' && isBlock(word)) {
      if (node.hash) throw this.#fail(node.hash, `${word} takes no name=value arguments`);
      const [param, ...more] = node.params;
      if (param === undefined || more.length > 0) {
        throw this.#fail(
          name,
          `${word} takes 1 argument, not ${node.params.length}: put a call in parentheses, as in {{#${word} (gets "/x/*")}}`,
        );
      }
      const value = this.#expressions.expression(param, scope, true);
      if (word === 'each' && NOT_A_LIST.includes(value.type))
        throw this.#fail(
          param,
          `each needs a list or a map, and ${value.text} is ${STATIC_TEXT[value.type]}`,
        );
      return { block: word, value };
    }
    const known = this.#function(node, scope);
    const value = this.#expressions.callOrPath(node, scope);
    const block = BLOCK_OF[known.yields];
    if (block === undefined) {
      throw this.#fail(
        name,
        `${word} gives neither a list nor true or false, so it can't open a block: write {{#if (${word} …)}} or {{#with (${word} …)}}`,
      );
    }
    return { block, value };
  }

  #function(node: hbs.AST.BlockStatement, scope: Scope): TemplateFunction {
    const name = node.path as hbs.AST.PathExpression;
    const word = name.original;
    const parts = name.type === 'PathExpression' ? name.parts : undefined;
    const bare = parts?.length === 1 && !name.data && !isScoped(name) && scope.find(word) === undefined;
    const known = bare ? functions.get(word) : undefined;
    if (known !== undefined) return known;
    const unknown = `unknown block ${word}${bare ? didYouMean(word, [...BLOCKS, ...functions.keys()]) : ''}`;
    if (bare && node.params.length > 0) throw this.#fail(name, unknown);
    throw this.#fail(
      name,
      `${unknown}: for a value write {{#each ${word}}}, {{#if ${word}}} or {{#with ${word}}}`,
    );
  }

  #paramNames(node: hbs.AST.BlockStatement, block: Block): readonly string[] {
    const names = node.program?.blockParams ?? [];
    const most = block === 'each' ? 2 : block === 'with' ? 1 : 0;
    if (names.length > most) {
      throw this.#fail(
        node.path,
        `${block} gives ${most} block parameters, not the ${names.length} of |${names.join(' ')}|`,
      );
    }
    if ((node.inverse?.blockParams ?? []).length > 0)
      throw this.#fail(node.path, 'an else part has no block parameters');
    if (new Set(names).size < names.length)
      throw this.#fail(node.path, `|${names.join(' ')}| uses the same name twice`);
    return names;
  }

  #inner(block: Block, names: readonly string[], type: Static, scope: Scope): Scope {
    const id = this.#blocks++;
    switch (block) {
      case 'each':
        return scope.loop(id, names, ITEM[type] ?? 'unknown');
      case 'with':
        return scope.with(id, names, type);
      case 'if':
      case 'unless':
        return scope.aside();
    }
  }

  #partial(node: hbs.AST.PartialStatement, scope: Scope): hbs.AST.Statement {
    const { name: nameNode } = node;
    const name = partialName(nameNode);
    if (typeof name === 'object') throw this.#fail(nameNode, name.wrong);
    if (node.params.length > 1)
      throw this.#fail(nameNode, `{{> ${name}}} takes 1 value at most, not ${node.params.length}`);
    this.references.push({ name, site: this.#expressions.place(nameNode, name) });
    const [param] = node.params;
    const data =
      param === undefined ? this.#expressions.self(scope) : this.#expressions.expression(param, scope, false);
    const fields = (node.hash?.pairs ?? []).flatMap((pair) => [
      text(pair.key),
      this.#expressions.expression(pair.value, scope, false).node,
    ]);
    const site = this.#expressions.site(nameNode, `{{> ${name}}}`);
    return withoutLocation({
      ...node,
      name: path(name),
      params: [call('#enter', site, [data.node, ...fields])],
      hash: undefined,
    });
  }

  #fail(node: hbs.AST.Node, message: string): Error {
    return failure(this.#expressions.place(node, ''), message);
  }
}

const BLOCKS: readonly Block[] = ['each', 'if', 'unless', 'with'];

function isBlock(name: string): name is Block {
  return (BLOCKS as readonly string[]).includes(name);
}

/** See {@link bare} in ast.ts. */
function withoutLocation<T extends object>(node: T): hbs.AST.Statement {
  const { loc: _, ...rest } = node as T & { loc?: unknown };
  return rest as unknown as hbs.AST.Statement;
}

/** The block that a function opens, by its result. */
const BLOCK_OF: Partial<Record<Yields, Block>> = {
  pairs: 'each',
  texts: 'each',
  numbers: 'each',
  list: 'each',
  boolean: 'if',
  operand: 'if',
};

const ITEM: Partial<Record<Static, Static>> = { pairs: 'pair', texts: 'text', numbers: 'number' };

const NOT_A_LIST: readonly Static[] = ['pair', 'text', 'number', 'boolean'];

const UNPRINTABLE: Partial<Record<Static, string>> = {
  pair: 'a pair: print its .key or its .value',
  pairs: 'a list: loop over it with {{#each …}}',
  texts: 'a list: loop over it with {{#each …}}, or print (join … ",")',
  numbers: 'a list: loop over it with {{#each …}}, or print (join … ",")',
  root: 'no value: a template starts without data',
};
