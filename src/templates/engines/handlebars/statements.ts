import { FunctionError, type TemplateFunction } from '../../function.ts';
import { phrase, plain } from '../../phrase.ts';
import { realValue } from '../../values.ts';
import { literalOf } from './arguments.ts';
import { type Block, eachBlock, section, withBlock } from './blocks.ts';
import { type Branches, Condition } from './conditions.ts';
import { Scope, type TracedData, WithArguments } from './data.ts';
import { Expressions, hasArguments } from './expressions.ts';
import { locate } from './locations.ts';
import { asPath } from './names.ts';
import type { Need } from './paths.ts';
import { print, textOf } from './print.ts';
import type { Evaluate } from './run.ts';
import { type Expression, pathNode, type Sites } from './sites.ts';
import { type Frame, type Known, ROOT, TRAITS, UNKNOWN } from './static-types.ts';
import { PARTIAL_CONTEXT, Usage } from './usage.ts';

/**
 * Adds strict checks to a syntax tree: every name and call becomes a call of a site, which fails instead of returning
 * nothing. The statements stay what they are, so white space, partials, block parameters, variables and
 * `../` are Handlebars' own work.
 *
 * @throws {ConfetdError} `template`, for a mistake that can be found without keys.
 */
export function addChecks(
  program: hbs.AST.Program,
  sites: Sites,
  functions: ReadonlyMap<string, TemplateFunction>,
  { isPartial, usage }: { readonly isPartial: boolean; readonly usage: Usage },
): hbs.AST.Program {
  const frame = { contexts: [isPartial ? IN_PARTIAL : ROOT], params: new Map(), usage, depth: 0 };
  return new Statements(sites, new Expressions(sites, functions)).program(program, frame);
}

/** Maximum nesting of blocks, which is safe for the call stack. */
const MAX_DEPTH = 100;

const IN_PARTIAL: Known = { type: 'any', id: PARTIAL_CONTEXT };

/** The block that `{{#function …}}` stands for, by the function's result type. */
const FUNCTION_BLOCKS: Partial<Record<Known['type'], 'each' | 'if'>> = {
  pairs: 'each',
  strings: 'each',
  numbers: 'each',
  list: 'each',
  boolean: 'if',
  operand: 'if',
};

/** The opening of a block, and what is known inside of it. */
interface Opening {
  readonly call: Pick<hbs.AST.SubExpression, 'path' | 'params' | 'hash'>;
  readonly contexts: Frame['contexts'];
  /** The block parameters that it provides. */
  readonly params: readonly Known[];
}

/** What a block uses before and after its `{{else}}`. */
interface Parts {
  readonly body: Usage;
  readonly inverse: Usage;
}

class Statements {
  readonly #sites: Sites;
  readonly #expressions: Expressions;

  constructor(sites: Sites, expressions: Expressions) {
    this.#sites = sites;
    this.#expressions = expressions;
  }

  program(program: hbs.AST.Program, frame: Frame): hbs.AST.Program {
    if (frame.depth > MAX_DEPTH) this.#sites.fail(program, `blocks are nested more than ${MAX_DEPTH} deep`);
    const body = program.body.map((node, index) => {
      const checked = this.#statement(node, frame);
      const lineBreak = breakRemovedAfterPartial(node, program.body[index + 1]);
      return lineBreak === undefined ? checked : this.#endingLine(node, checked, lineBreak);
    });
    return { ...program, body };
  }

  /** Wraps a partial in a block that ends its last line. Otherwise, a comment there would swallow the next line. */
  #endingLine(node: hbs.AST.Statement, checked: hbs.AST.Statement, lineBreak: string): hbs.AST.Statement {
    const evaluate: Evaluate = (run, _args, { fn }) => {
      const marked = fn(run.scope);
      const text = marked.endsWith('\0') ? run.marks.fill(marked) : marked;
      return text === '' || text.endsWith('\n') ? marked : marked + lineBreak;
    };
    return replaced(
      { ...node, type: 'BlockStatement' },
      {
        ...this.#sites.call({ node, text: '', params: [], evaluate }),
        program: { type: 'Program', body: [checked] },
        openStrip: {},
        closeStrip: {},
      },
    );
  }

  #statement(node: hbs.AST.Statement, frame: Frame): hbs.AST.Statement {
    switch (node.type) {
      case 'MustacheStatement':
        return replaced(node, this.#mustache(node as hbs.AST.MustacheStatement, frame));
      case 'BlockStatement':
        return replaced(node, this.#block(node as hbs.AST.BlockStatement, frame));
      case 'PartialStatement':
      case 'PartialBlockStatement':
        return replaced(node, this.#partial(node as hbs.AST.PartialBlockStatement, frame));
      case 'Decorator':
      case 'DecoratorBlock':
        return replaced(node, this.#inlinePartial(node as hbs.AST.DecoratorBlock, frame));
      default:
        return node;
    }
  }

  #mustache(node: hbs.AST.MustacheStatement, frame: Frame): object {
    const name = asPath(node.path);
    // Handlebars would write to standard output, which may be the rendered file, and values may be secrets.
    if (name.original === 'log' && hasArguments(node))
      return this.#sites.call({ node, text: 'log', params: [], evaluate: () => '' });
    const value = this.#expressions.statement(node, { ...frame, isLine: node.escaped }, 'value');
    const { text } = value;
    const unprintable = TRAITS[value.known.type]?.unprintable;
    if (unprintable !== undefined) this.#sites.fail(name, `${text} is ${unprintable}`);
    for (const id of value.sources ?? []) frame.usage.add('print', id);
    const { traced = value.evaluate } = value;
    const evaluate: Evaluate = (run, args, options) =>
      print(run, traced(run, args, options), value, !node.escaped);
    return this.#sites.call({ ...value, evaluate });
  }

  #block(node: hbs.AST.BlockStatement, frame: Frame): object {
    const parts = { body: new Usage(frame.usage), inverse: new Usage(frame.usage) };
    const { call, contexts, params } = this.#opening(node, frame, parts);
    const names = node.program?.blockParams ?? [];
    if (names.length > params.length)
      this.#sites.fail(node.path, `this block gives ${params.length} block parameters, not ${names.length}`);
    if (new Set(names).size < names.length)
      this.#sites.fail(node.path, `|${names.join(' ')}| uses the same name twice`);
    if (node.inverse?.blockParams) this.#sites.fail(node.path, 'an else part has no block parameters');
    const named = names.map((name, index) => [name, params[index] ?? UNKNOWN] as const);
    const depth = frame.depth + 1;
    const inner = { contexts, params: new Map([...frame.params, ...named]), usage: parts.body, depth };
    return {
      ...call,
      program: node.program && this.program(node.program, inner),
      inverse: node.inverse && this.program(node.inverse, { ...frame, usage: parts.inverse, depth }),
    };
  }

  #opening(node: hbs.AST.BlockStatement, frame: Frame, parts: Parts): Opening {
    const name = asPath(node.path);
    const block = name.original;
    if (block === 'each' || block === 'with' || block === 'if' || block === 'unless') {
      const [param] = node.params;
      if (param === undefined || node.params.length > 1) {
        const advice = `put a call in parentheses, as in {{#${block} ${exampleCall(node.params)}}}`;
        this.#sites.fail(name, `${block} takes 1 argument, not ${node.params.length}: ${advice}`);
      }
      const isCondition = block === 'if' || block === 'unless';
      for (const { key, value } of node.hash?.pairs ?? [])
        if (!isCondition || key !== 'includeZero' || value.type !== 'BooleanLiteral')
          this.#sites.fail(
            node.hash,
            `${block} takes no name=value arguments${isCondition ? ' but includeZero=true' : ''}`,
          );
      const need = needOfBlock(block, node);
      const argument = this.#expressions.argument(param, { ...frame, isLine: isCondition }, need);
      return this.#builtIn(block, argument, node, frame, parts);
    }
    if (block === 'helperMissing') this.#sites.fail(name, "helperMissing can't be called");
    const isParam = frame.params.has(block) && !hasArguments(node);
    if (!isParam && this.#expressions.functionOf(name)?.callPlain !== undefined) {
      const helper = this.#expressions.statement(node, frame, 'value');
      const call = this.#withBlock(
        (run, result) => run.print(textOf(realValue(result) ?? '', helper.text), result),
        helper,
      );
      return {
        call,
        contexts: [givenBy(node)],
        params: (node.program?.blockParams ?? []).map((param) => givenBy(node, param)),
      };
    }
    // Only a raw block, `{{{{name}}}}`, has no white space control. It prints its content.
    if (node.openStrip.open === undefined && !hasArguments(node))
      return this.#builtIn(
        'if',
        { node, text: block, known: UNKNOWN, params: [], evaluate: () => true },
        node,
        frame,
        parts,
      );
    const value = this.#expressions.statement(node, frame, 'condition');
    if (!hasArguments(node)) {
      const context = { ...UNKNOWN, id: value.known.id };
      const condition = new Condition(value, branchesOf('if', parts));
      const call = this.#withBlock(section(condition, parts.body, context.id), value);
      return { call, contexts: [context], params: [context, UNKNOWN] };
    }
    const meant = FUNCTION_BLOCKS[value.known.type];
    if (meant !== undefined) return this.#builtIn(meant, value, node, frame, parts);
    const advice = `write {{#if (${block} …)}} or {{#with (${block} …)}}`;
    return this.#sites.fail(
      name,
      `${block} gives neither a list nor true or false, so it can't open a block: ${advice}`,
    );
  }

  #builtIn(
    block: 'each' | 'with' | 'if' | 'unless',
    value: Expression,
    node: hbs.AST.BlockStatement,
    frame: Frame,
    parts: Parts,
  ): Opening {
    const known = { ...value.known, id: value.known.id ?? givenBy(node).id };
    if (block === 'with')
      return {
        call: this.#withBlock(withBlock(parts.body, known.id), value),
        contexts: [known, ...frame.contexts],
        params: [known],
      };
    if (block === 'each') {
      const traits = TRAITS[known.type];
      if (traits?.fits.some((type) => type === 'list' || type === 'map') === false)
        this.#sites.fail(
          value.node,
          `each needs a list or a map, and ${value.text} is ${traits.description}`,
        );
      const item = { ...givenBy(node), type: traits?.item ?? 'any' };
      frame.usage.add('list', known.id);
      frame.usage.add(node.inverse ? 'optional loop' : 'loop', known.id);
      const call = this.#withBlock(eachBlock(parts.body, item.id), node.inverse ? value : present(value));
      return { call, contexts: [item, ...frame.contexts], params: [item, UNKNOWN] };
    }
    const includeZero = literalOf(node.hash?.pairs.at(-1)?.value) === true;
    const condition = new Condition(value, branchesOf(block, parts), includeZero);
    const params = condition.operands.map((operand) => this.#sites.node(operand));
    const evaluate: Evaluate = (run, args, { fn, inverse }) =>
      (condition.holds(run, args) === (block === 'if') ? fn : inverse)(run.scope);
    const call = this.#sites.call({ node: value.node, text: value.text, params, evaluate });
    return { call, contexts: frame.contexts, params: [] };
  }

  #withBlock(block: Block, value: Expression): Opening['call'] {
    const { traced = value.evaluate } = value;
    const evaluate: Evaluate = (run, args, options) => block(run, traced(run, args, options), options);
    return this.#sites.call({ ...value, evaluate });
  }

  #partial(node: hbs.AST.PartialBlockStatement, frame: Frame): object {
    const [param, ...others] = node.params;
    if (others.length > 0)
      this.#sites.fail(node.name, `a partial takes 1 value at most, not ${node.params.length}`);
    const pairs = node.hash?.pairs ?? [];
    const values = [...(param ? [param] : []), ...pairs.map(({ value }) => value)];
    const ofPartial = new Usage(frame.usage);
    const needOfLoops: Frame['needOfLoops'] = (id) => {
      if (ofPartial.has('loop', id)) return 'list';
      return ofPartial.has('optional loop', id) ? 'optional list' : undefined;
    };
    // Passing a value on is no use of it: what counts is what the partial does with it.
    const passed = values.map((value) =>
      this.#expressions.argument(
        value,
        value.type === 'PathExpression' ? { ...frame, usage: new Usage(), needOfLoops } : frame,
        'data',
      ),
    );
    const params = passed.map((value) => this.#sites.tracedNode(value));
    const ids = passed.map(({ known }) => known.id);
    const context = param ? ids.shift() : frame.contexts[0]?.id;
    if (node.name.type === 'SubExpression') for (const id of [context, ...ids]) frame.usage.add('whole', id);
    else
      ofPartial.addCall({
        partial: this.#sites.analysis.usageOf(asPath(node.name).original),
        context,
        named: new Map(pairs.map(({ key }, index) => [key, ids[index]])),
      });
    const evaluate: Evaluate<Scope> = ({ scope }, args) => {
      if (args.length === 0) return scope;
      const data = param ? args.shift() : (scope.trace ?? scope.data);
      const named = pairs.map(({ key }, index) => [key, args[index]] as const);
      return new Scope(named.length === 0 ? data : new WithArguments(data, named));
    };
    return {
      name: this.#partialName(node, frame),
      params: [this.#sites.call({ node: node.name, text: '', params, evaluate })],
      hash: undefined,
      program: node.program && this.program(node.program, inOtherContext(frame, { ...UNKNOWN, id: context })),
    };
  }

  #partialName({ name, program }: hbs.AST.PartialBlockStatement, frame: Frame): hbs.AST.Expression {
    if (name.type !== 'SubExpression') {
      const { original } = asPath(name);
      if (original !== '@partial-block') this.#sites.addPartial(name, original, program !== undefined);
      return pathNode([original], original);
    }
    this.#sites.analysis.dynamicPartial ??= locate(this.#sites.file, name);
    const value = this.#expressions.argument(name, frame, 'value');
    const evaluate: Evaluate = (run, args, options) => textOf(value.evaluate(run, args, options), value.text);
    return this.#sites.call({ ...value, evaluate });
  }

  #inlinePartial(node: hbs.AST.DecoratorBlock, frame: Frame): object {
    const [name, ...others] = node.params;
    const isInline = asPath(node.path).original === 'inline' && node.program !== undefined && !node.hash;
    if (!isInline || name?.type !== 'StringLiteral' || others.length > 0)
      this.#sites.fail(node, 'the only decorator is {{#*inline "name"}}…{{/inline}}');
    const { value } = name as hbs.AST.StringLiteral;
    this.#sites.analysis.inlinePartials.add(value);
    const usage = this.#sites.analysis.usageOf(value);
    // Handlebars would look up the wrong block parameters here, so their names mean fields, as in a file.
    return {
      program: this.program(node.program, { ...inOtherContext(frame, IN_PARTIAL), params: new Map(), usage }),
    };
  }
}

/** The line break that Handlebars has removed because a partial stands alone on its line, unless a `~` asks for that. */
function breakRemovedAfterPartial(
  node: hbs.AST.Statement,
  next: hbs.AST.Statement | undefined,
): string | undefined {
  if (node.type !== 'PartialStatement' && node.type !== 'PartialBlockStatement') return undefined;
  const { strip, closeStrip = strip } = node as {
    strip?: hbs.AST.StripFlags;
    closeStrip?: hbs.AST.StripFlags;
  };
  const { rightStripped = false, original = '' } = (next ?? {}) as {
    rightStripped?: boolean;
    original?: string;
  };
  return rightStripped && !closeStrip?.close ? /^[ \t]*(\r?\n)/.exec(original)?.[1] : undefined;
}

/** Makes it an error if the list of a loop is absent. A name does that by itself, with better advice. */
function present(list: Expression): Expression {
  const traced: Evaluate<TracedData> = (run, args, options) => {
    const data = (list.traced ?? list.evaluate)(run, args, options);
    if (data !== undefined && data !== null) return data;
    throw new FunctionError(
      phrase`${plain(list.text)} is absent: add an {{else}} part if the list may be missing`,
    );
  };
  return { ...list, traced };
}

/** The frame of a program whose context is chosen elsewhere. */
function inOtherContext(frame: Frame, context: Known): Frame {
  return { ...frame, contexts: [context], depth: frame.depth + 1 };
}

/** A value that only this block provides, such as the item of a loop. */
function givenBy({ loc: { start } }: hbs.AST.BlockStatement, name = ''): Known {
  return { type: 'any', id: `${start.line}:${start.column}:${name}` };
}

function needOfBlock(block: string, { inverse }: hbs.AST.BlockStatement): Need {
  if (block === 'each') return inverse ? 'optional list' : 'list';
  return block === 'with' ? 'optional data' : 'condition';
}

function branchesOf(block: 'if' | 'unless', { body, inverse }: Parts): Branches {
  return block === 'if' ? { whenTrue: body, whenFalse: inverse } : { whenTrue: inverse, whenFalse: body };
}

/** Shows the form of the call that was probably meant by several arguments, such as `a and b`. */
function exampleCall(params: readonly hbs.AST.Expression[]): string {
  const names = params.map((param) => asPath(param).original);
  const operator = names.find((name) => /^(and|or|eq|ne|lt|le|gt|ge)$/.test(name));
  if (operator !== undefined) return `(${operator} a b)`;
  return names.includes('not') ? '(not a)' : '(gets "/x/*")';
}

/** Returns a statement of the same type, with the same white space control, but other parts. */
function replaced(node: hbs.AST.Statement, parts: object): hbs.AST.Statement {
  return { ...node, loc: undefined, ...parts, type: node.type } as unknown as hbs.AST.Statement;
}
