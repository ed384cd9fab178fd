import type { PlainCall, TemplateFunction } from '../../function.js';
import { wrongOrder } from '../../functions/argument-order.js';
import { bracesInKey, keyArgument } from '../../functions/key-arguments.js';
import { suggestFunction } from '../../functions/suggestions.js';
import { withoutFinalBreak } from '../../line-breaks.js';
import { looksLikeVariable } from '../../variable-names.js';
import {
  argumentsInResult,
  IS_OPERATOR,
  idOfCall,
  ignoresFinalBreak,
  literalOf,
  needOfArgument,
  READS_VARIABLE,
} from './arguments.js';
import { callFunction, PARAM_DESCRIPTIONS, rejectAmbiguousName } from './calls.js';
import { checkPrintedChoice } from './conditions.js';
import { type Data, Scope } from './data.js';
import { ESCAPE_ADVICE, isGoVariable } from './foreign-tags.js';
import { callHelper } from './own-helpers.js';
import { elseAdvice } from './parse.js';
import { acceptsGroup, follow, isRequired, type Need, type Path } from './paths.js';
import { textOf } from './print.js';
import type { Evaluate, Program } from './run.js';
import { type Expression, pathNode, type Sites } from './sites.js';
import { type Frame, knownField, ROOT, TRAITS, UNKNOWN } from './static-types.js';

/** A name with its arguments: a mustache, the opening of a block, or a subexpression. */
export interface CallNode {
  readonly type: string;
  readonly path: hbs.AST.Expression;
  readonly params: readonly hbs.AST.Expression[];
  readonly hash?: hbs.AST.Hash | undefined;
}

/** Maximum nesting of calls, which is safe for the call stack. */
const MAX_DEPTH = 100;
const MAX_TEXT_LENGTH = 60;

const VARIABLES = 'root revision src dest item name nl tab index key first last partial-block'.split(' ');
const GO_WORD = /^(range|end|define|template|block|\$.*)$/;
/** Functions in whose arguments `\n` is surely meant as a line break. */
const TAKES_SEPARATORS = /^(join|split|splitList|print|printf|println)$/;

/** Compiles the expressions of one file: decides what each name means, and checks calls. */
export class Expressions {
  readonly #sites: Sites;
  readonly #functions: ReadonlyMap<string, TemplateFunction>;
  /** The names that were read from outside their block, each after the ID of that block's context. */
  readonly #outerNames = new Set<string>();
  #depth = 0;

  constructor(sites: Sites, functions: ReadonlyMap<string, TemplateFunction>) {
    this.#sites = sites;
    this.#functions = functions;
  }

  argument(node: hbs.AST.Expression, frame: Frame, need: Need): Expression {
    if (node.type === 'PathExpression')
      return this.#name({ type: node.type, path: node, params: [] }, frame, need);
    if (node.type === 'SubExpression') {
      if (++this.#depth > MAX_DEPTH) this.#sites.fail(node, `calls are nested more than ${MAX_DEPTH} deep`);
      const call = this.call(node as hbs.AST.SubExpression, frame, need);
      this.#depth--;
      return call;
    }
    const { value } = node as Partial<hbs.AST.StringLiteral | hbs.AST.NumberLiteral | hbs.AST.BooleanLiteral>;
    if (Number.isInteger(value) && !Number.isSafeInteger(value))
      this.#sites.fail(node, `the number ${value} exceeds 2^53 and would lose precision`);
    const isAbsent = value === undefined || value === null;
    if (isAbsent && isRequired(need)) this.#sites.fail(node, 'null and undefined are absent values');
    const known = isAbsent ? UNKNOWN : { type: typeof value as 'string' | 'number' | 'boolean' };
    return {
      node,
      text: JSON.stringify(value ?? null),
      known,
      literal: node,
      params: [],
      evaluate: () => value,
    };
  }

  /** The contents of `{{…}}`: a call if it has arguments, and otherwise a name. */
  statement(node: CallNode, frame: Frame, need: Need): Expression {
    return hasArguments(node) ? this.call(node, frame, need) : this.#name(node, frame, need);
  }

  /** Returns the function that a name can mean. */
  functionOf(name: hbs.AST.PathExpression): TemplateFunction | undefined {
    return isBare(name) ? this.#functions.get(name.original) : undefined;
  }

  call(node: CallNode, frame: Frame, need: Need): Expression {
    const name = asPath(node.path);
    const fn = this.functionOf(name);
    if (fn === undefined && name.original === 'lookup') return this.#lookup(node, frame, need);
    if (fn === undefined) return this.#sites.fail(name, this.#unknownFunction(name.original, node.params));
    if (fn.callPlain !== undefined)
      return this.#helper(fn.name, fn.callPlain, node, { ...frame, isLine: false });
    if (node.hash) this.#sites.fail(node.hash, `${fn.name} takes no name=value arguments`);
    const { min, max } = fn.arity;
    if (node.params.length < min || node.params.length > max)
      this.#sites.fail(name, `${fn.name} takes ${describeArity(fn)}, not ${node.params.length}`);
    const args = node.params.map((param, index) => {
      const inner = { ...frame, isLine: ignoresFinalBreak(fn, index, frame.isLine) };
      return this.#argumentOf(fn, index, param, inner, needOfArgument(fn, index, node.params, need));
    });
    const lines = args.map(
      ({ hasOwnBreak }, index) => !hasOwnBreak && ignoresFinalBreak(fn, index, frame.isLine),
    );
    const written = args.map(({ text, literal }) => ({ text, literal: literalOf(literal) }));
    const mistake = wrongOrder(fn.name, written, 'handlebars');
    if (mistake !== undefined) this.#sites.fail(name, mistake);
    if (fn.name === 'include') {
      this.#sites.addInclude(node.params[0] ?? name);
      const partial = this.#sites.analysis.usageOf(String(literalOf(node.params[0])));
      frame.usage.addCall({ partial, context: (args[1]?.known ?? ROOT).id, named: new Map() });
    }
    const id = idOfCall(fn.name, args);
    const literals = node.params.flatMap((param) =>
      param.type === 'StringLiteral' ? (param as hbs.AST.StringLiteral).value : [],
    );
    return {
      node: name,
      text: callText(fn.name, args),
      known: { type: fn.resultType, id },
      sources: [id, ...argumentsInResult(fn, args).flatMap(({ sources = [] }) => sources)],
      hasOwnBreak: /^print(f|ln)?$/.test(fn.name),
      ...(IS_OPERATOR.test(fn.name) && { operator: { fn, args } }),
      params: args.map((arg) => this.#sites.node(arg)),
      evaluate: (run, values) => {
        if ((fn.name === 'or' || fn.name === 'ternary') && frame.usage.has('print', id))
          checkPrintedChoice(run, fn.name, args, values);
        return callFunction(run, fn, values, literals, lines);
      },
    };
  }

  #helper(name: string, call: PlainCall, node: CallNode, frame: Frame): Expression {
    const args = node.params.map((param) => this.argument(param, frame, 'data'));
    const pairs = node.hash?.pairs.map((pair) => ({
      ...pair,
      value: this.#sites.node(this.argument(pair.value, frame, 'data')),
    }));
    const id = idOfCall(name, args);
    const isBlock = node.type === 'BlockStatement';
    return {
      node: node.path,
      text: callText(name, args),
      known: { type: 'any', id },
      sources: [id, ...args.flatMap(({ sources = [] }) => sources)],
      params: args.map((arg) => this.#sites.node(arg)),
      hash: node.hash && pairs && { ...node.hash, pairs },
      evaluate: (run, values, options) => callHelper(run, { name, call }, values, options, isBlock),
    };
  }

  #argumentOf(
    fn: TemplateFunction,
    index: number,
    node: hbs.AST.Expression,
    frame: Frame,
    need: Need,
  ): Expression {
    const arg = this.argument(node, frame, need);
    const type = fn.param(index);
    if (type === 'list' || type === 'map') frame.usage.add('list', arg.known.id);
    const traits = TRAITS[arg.known.type];
    const accepted = [type, ...(fn.parsedTypes ?? [])];
    if (type !== 'any' && traits !== undefined && !accepted.some((one) => traits.fits.includes(one))) {
      const hint =
        fn.name === 'concat' && arg.known.type === 'string' ? ': to join texts write (print …)' : '';
      const problem = `must be ${PARAM_DESCRIPTIONS[type]}, and ${arg.text} is ${traits.description}${hint}`;
      this.#sites.fail(node, `argument ${index + 1} of ${fn.name} ${problem}`);
    }
    const mistake =
      node.type === 'StringLiteral' && mistakeIn((node as hbs.AST.StringLiteral).value, fn, index);
    return mistake ? this.#sites.fail(node, mistake) : arg;
  }

  /** A name without arguments is a block parameter, a function or a field. */
  #name(node: CallNode, frame: Frame, need: Need): Expression {
    const name = asPath(node.path);
    const fn = frame.params.has(name.original) ? undefined : this.functionOf(name);
    const [context = UNKNOWN] = frame.contexts;
    if (fn === undefined || TRAITS[context.type]?.fields?.includes(fn.name))
      return this.#path(name, frame, need);
    if (needsArguments(fn)) {
      if (context.key !== '') return this.#path(name, frame, need);
      this.#sites.fail(
        name,
        `${fn.name} is a function that needs arguments: for the key write this.${fn.name}`,
      );
    }
    const call = this.call(node, frame, need);
    const evaluate: Evaluate = (run, args, options) => {
      rejectAmbiguousName(run, fn.name);
      return call.evaluate(run, args, options);
    };
    return { ...call, evaluate };
  }

  #path(name: hbs.AST.PathExpression, frame: Frame, need: Need): Expression {
    const { original: text, parts, depth } = name;
    const [first = '', ...rest] = parts;
    const isImplicit = !name.data && !isScoped(name);
    if (isImplicit && keyArgument(first) !== undefined && text.startsWith(`${first}/`))
      this.#sites.fail(name, `put the key in quotes, as in {{${first} "${text.slice(first.length)}"}}`);
    if (name.data && !VARIABLES.includes(first))
      this.#sites.fail(name, `unknown @${first}: there are @${VARIABLES.join(' @')}`);
    if (
      name.data &&
      /^(index|key|first|last)$/.test(first) &&
      frame.contexts.every(({ key }) => key !== undefined)
    )
      this.#sites.fail(name, `${text} is absent here: it exists only inside {{#each}}`);
    const param = isImplicit ? frame.params.get(first) : undefined;
    const shellMistake = param === undefined && shellSyntaxIn(text);
    if (shellMistake) this.#sites.fail(name, shellMistake);
    const isNamed = name.data || param !== undefined;
    const fields = isNamed ? rest : parts;
    if (!isNamed && depth >= frame.contexts.length && frame.contexts.at(-1) === ROOT)
      this.#sites.fail(name, `${text} leaves the template: only {{#each}} and {{#with}} add a level`);

    let known = name.data ? (first === 'root' ? ROOT : UNKNOWN) : (param ?? frame.contexts[depth] ?? UNKNOWN);
    let { key, id } = known;
    for (const field of fields) {
      frame.usage.add('field', id);
      if (id !== undefined) id += `/${field}`;
      const next = knownField(known, field);
      known = typeof next === 'string' ? this.#sites.fail(name, next + adviceForName(name, frame)) : next;
      key = known.key ?? key;
    }
    if (key && fields.length > 0) this.#sites.addKey(name, key);
    frame.usage.add(acceptsGroup(need) ? 'whole' : 'single', id);
    const overridesOuter = this.#watchPlacement(name, fields, isNamed, frame);

    const alternatives = (): string[] => [
      ...frame.params.keys(),
      ...VARIABLES.map((variable) => `@${variable}`),
    ];
    const start = isNamed ? 'named' : isImplicit ? 'implicit' : 'this';
    const path: Path = {
      text,
      fields,
      start,
      need,
      alternatives,
      isLiteralKey: known.key !== undefined,
      needsEntries: () => frame.usage.has('list', id) || frame.usage.has('field', id),
      needOfLoops: () => frame.needOfLoops?.(id),
      ...(!isRequired(need) && { overridesOuter, isUnusedOutside: () => isUnusedOutside(first, frame) }),
    };
    const expression = { node: name, text, known: { ...known, id }, sources: id === undefined ? [] : [id] };
    if (!isNamed && depth === 0)
      return { ...expression, params: [], evaluate: (run) => follow(run, run.scope.data, path) };
    // Handlebars resolves the start. It would take `@item` for a block parameter `item`, unless it begins with a dot.
    const head = { ...pathNode(isNamed ? [first] : [], param ? 'param' : '.'), data: name.data, depth };
    const evaluate: Evaluate = (run, [data]) => follow(run, startOf(data), path);
    return { ...expression, params: [head], evaluate, hasOwnBreak: name.data && first === 'nl' };
  }

  /** Returns `Path.overridesOuter`, or undefined if the name leaves no doubt about where it is looked up. */
  #watchPlacement(
    name: hbs.AST.PathExpression,
    fields: readonly string[],
    isNamed: boolean,
    { contexts }: Frame,
  ): Path['overridesOuter'] {
    const entry = `${contexts[0]?.id} ${fields.join('/')}`;
    if (isNamed || name.depth > 0) this.#outerNames.add(entry);
    if (isNamed || fields.length === 0 || contexts[name.depth] === ROOT) return undefined;
    if (name.depth > 0) return () => false;
    return isScoped(name) ? undefined : () => this.#outerNames.has(entry);
  }

  #lookup(node: CallNode, frame: Frame, need: Need): Expression {
    if (node.params.length !== 2 || node.hash) this.#sites.fail(node.path, 'lookup takes a value and a name');
    const holderNeed = isRequired(need) ? 'data' : 'optional data';
    const args = node.params.map((param, index) =>
      this.argument(param, frame, index === 0 ? holderNeed : 'value'),
    );
    const text = callText('lookup', args);
    const id = idOfCall('lookup', args);
    frame.usage.add(acceptsGroup(need) ? 'whole' : 'single', id);
    return {
      node: node.path,
      text,
      known: { type: 'any', id },
      sources: [id],
      params: args.map((arg) => this.#sites.node(arg)),
      evaluate: (run, [data, name]) =>
        follow(run, data, {
          text,
          fields: [withoutFinalBreak(textOf(name, 'the name'))],
          start: 'lookup',
          need,
        }),
    };
  }

  #unknownFunction(name: string, params: CallNode['params']): string {
    if (name === 'if' || name === 'unless')
      return `${name} is a block: write {{#${name} …}}, or (ternary whenTrue whenFalse condition)`;
    if (name === 'each' || name === 'with') return `${name} is a block: write {{#${name} …}}`;
    if (GO_WORD.test(name))
      return `unknown function ${name}: this looks like a Go template: give it the extension .tmpl${ESCAPE_ADVICE}`;
    const known = [...this.#functions.keys(), 'each', 'if', 'unless', 'with', 'lookup'];
    const isForeign = params.some(
      (one) => one.type === 'PathExpression' && isGoVariable(asPath(one).original),
    );
    const advice = suggestFunction(name, known) + (isForeign ? ESCAPE_ADVICE : '');
    return elseAdvice(name) ?? `unknown function ${name}${advice}`;
  }
}

export function hasArguments({ params, hash }: CallNode): boolean {
  return params.length > 0 || Boolean(hash);
}

/** In Handlebars, a literal in the place of a name is a name, as in `{{"a b"}}`. */
export function asPath(node: hbs.AST.Expression): hbs.AST.PathExpression {
  if (node.type === 'PathExpression') return node as hbs.AST.PathExpression;
  const name = String((node as hbs.AST.StringLiteral).original);
  return { ...pathNode([name], name), loc: node.loc };
}

/** Whether a name begins with `this`, `.` or `..`, and so means data. In `[this]`, the word is a field. */
function isScoped({ original, parts }: hbs.AST.PathExpression): boolean {
  return original.length > parts.join('.').length;
}

/** `..` is a scope. `@partial-block` is a function, which Handlebars' `if` would call. */
function startOf(resolved: Data | Scope | Program): Data {
  if (resolved instanceof Scope) return resolved.data;
  return typeof resolved === 'function' || resolved;
}

function isBare(name: hbs.AST.PathExpression): boolean {
  return name.parts.length === 1 && !isScoped(name);
}

/**
 * Whether a call without arguments is impossible or, as for `list`, pointless. Inside a block, such a name can only
 * mean a field, so a new function never takes a name such as `title` away from a template.
 */
function needsArguments({ arity, callPlain }: TemplateFunction): boolean {
  return arity.min > 0 || (arity.max === Number.POSITIVE_INFINITY && callPlain === undefined);
}

/** Returns the error for a literal argument that surely doesn't do what was meant. */
function mistakeIn(literal: string, { name }: TemplateFunction, index: number): string | undefined {
  if (name === 'executeTemplate')
    return 'executeTemplate runs what a Go template defines: for another file write {{> name}}, or include "name.hbs"';
  if (index === 0 && keyArgument(name) !== undefined) return bracesInKey(literal);
  if (index === 0 && READS_VARIABLE.test(name) && /^[$/]/.test(literal))
    return `${name} takes the name of a variable, such as "APP_PORT", without $ or /`;
  if (!TAKES_SEPARATORS.test(name) || !/(?<!\\)\\[nt]/.test(literal)) return undefined;
  return 'quotes have no escapes, so \\n and \\t would stay as they are: write @nl or @tab, as in {{{join list @nl}}}; for the two characters write (replace … @nl "\\n" -1)';
}

/** Whether there are enclosing contexts, and the file reads this field of none of them. */
function isUnusedOutside(field: string, { contexts: [, ...outer], usage }: Frame): boolean {
  const isUsed = (id: string) => usage.ofFile.has('single', id) || usage.ofFile.has('whole', id);
  return outer.length > 0 && !outer.some(({ id }) => isUsed(`${id}/${field}`));
}

/** Returns the error for a name such as `$PORT` or `PORT:-80`. */
function shellSyntaxIn(text: string): string | undefined {
  const [, variable = '', fallback] = /^\$?(\w+)(?::-(.*))?$/.exec(text) ?? [];
  if (variable === text || !looksLikeVariable(variable)) return undefined;
  const form = fallback === undefined ? variable : `{{default "${fallback}" ${variable}}}`;
  return `${text} is the syntax of a shell: write ${form}`;
}

/** Returns the advice for a name that the current block lacks, such as where to find it, or ''. */
function adviceForName(name: hbs.AST.PathExpression, { contexts, params }: Frame): string {
  const [first = ''] = name.parts;
  if (isGoVariable(name.original)) return ESCAPE_ADVICE;
  if (isScoped(name) || params.has(first)) return '';
  const levels = contexts.findIndex(({ type }) => TRAITS[type]?.fields?.includes(first));
  if (levels > 0) return `: for that of the enclosing block write ${'../'.repeat(levels)}${name.original}`;
  return levels < 0 && (name.parts.length > 1 || looksLikeVariable(first))
    ? `: for a key write @root.${name.original}`
    : '';
}

function callText(name: string, args: readonly Expression[]): string {
  const text = args.length === 0 ? name : `(${name} ${args.map((arg) => arg.text).join(' ')})`;
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH - 1)}…` : text;
}

function describeArity({ arity: { min, max } }: TemplateFunction): string {
  const minimum = min === 1 ? '1 argument' : `${min} arguments`;
  if (min === max) return minimum;
  return max === Number.POSITIVE_INFINITY ? `${minimum} or more` : `${min} or ${max} arguments`;
}
