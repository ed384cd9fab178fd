import { isHelper, type PlainCall, type TemplateFunction } from '../../function.ts';
import { wrongOrder } from '../../functions/argument-order.ts';
import { bracesInKey, keyArgument } from '../../functions/key-arguments.ts';
import { RESERVED_NAMES } from '../../functions/reserved-names.ts';
import { suggestFunction } from '../../functions/suggestions.ts';
import { useField } from '../../key-copies.ts';
import { withoutFinalBreak } from '../../line-breaks.ts';
import { tracing } from '../../syntax/tracing.ts';
import { itemOf, realValue, Traced } from '../../values.ts';
import {
  argumentsInResult,
  IS_OPERATOR,
  idOfCall,
  ignoresFinalBreak,
  literalOf,
  needOfArgument,
  READS_VARIABLE,
} from './arguments.ts';
import { callFunction, PARAM_DESCRIPTIONS, rejectAmbiguousName } from './calls.ts';
import { checkPrintedChoice } from './conditions.ts';
import { holderOf, type TracedData } from './data.ts';
import { ESCAPE_ADVICE, isGoVariable } from './foreign-tags.ts';
import { asPath, isBare } from './names.ts';
import { callHelper } from './own-helpers.ts';
import { elseAdvice } from './parse.ts';
import { PathCompiler } from './path-compiler.ts';
import { acceptsGroup, follow, isRequired, type Need } from './paths.ts';
import { textOf } from './print.ts';
import type { Evaluate, HandlebarsRun } from './run.ts';
import type { Expression, Sites } from './sites.ts';
import { type Frame, ROOT, TRAITS, UNKNOWN } from './static-types.ts';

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

const GO_WORD = /^(range|end|define|template|block|\$.*)$/;
/** Functions in whose arguments `\n` is surely meant as a line break. */
const TAKES_SEPARATORS = /^(join|split|splitList|print|printf|println)$/;

/** Compiles the expressions of one file: decides what each name means, and checks calls. */
export class Expressions {
  readonly #sites: Sites;
  readonly #functions: ReadonlyMap<string, TemplateFunction>;
  readonly #paths: PathCompiler;
  #depth = 0;

  constructor(sites: Sites, functions: ReadonlyMap<string, TemplateFunction>) {
    this.#sites = sites;
    this.#functions = functions;
    this.#paths = new PathCompiler(sites);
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
    const own = typeof value === 'string' ? Traced.own(value) : undefined;
    return {
      node,
      text: JSON.stringify(value ?? null),
      known,
      literal: node,
      params: [],
      evaluate: () => value,
      traced: own && (() => own),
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
    const literalTraces = written.map(({ literal }) =>
      typeof literal === 'string' ? Traced.own(literal) : undefined,
    );
    const call = {
      fn,
      call: tracing<HandlebarsRun>(fn.name, (run, values) => fn.run(run, values)),
      literals,
      literalTraces,
      lines,
    };
    const traced: Evaluate<TracedData> = (run, values) => {
      if ((fn.name === 'or' || fn.name === 'ternary') && frame.usage.has('print', id))
        checkPrintedChoice(run, fn.name, args, values.map(realValue));
      return callFunction(run, call, values);
    };
    return {
      node: name,
      text: callText(fn.name, args),
      known: { type: fn.resultType, id },
      sources: [id, ...argumentsInResult(fn, args).flatMap(({ sources = [] }) => sources)],
      hasOwnBreak: /^print(f|ln)?$/.test(fn.name),
      ...(IS_OPERATOR.test(fn.name) && { operator: { fn, args } }),
      params: args.map((arg) => arg.literal ?? this.#sites.tracedNode(arg)),
      ...withAndWithoutTrace(traced),
    };
  }

  #helper(name: string, call: PlainCall, node: CallNode, frame: Frame): Expression {
    const args = node.params.map((param) => this.argument(param, frame, 'data'));
    const pairs = node.hash?.pairs.map((pair) => ({
      ...pair,
      value: this.#sites.tracedNode(this.argument(pair.value, frame, 'data')),
    }));
    const id = idOfCall(name, args);
    const isBlock = node.type === 'BlockStatement';
    return {
      node: node.path,
      text: callText(name, args),
      known: { type: 'any', id },
      sources: [id, ...args.flatMap(({ sources = [] }) => sources)],
      params: args.map((arg) => this.#sites.tracedNode(arg)),
      hash: node.hash && pairs && { ...node.hash, pairs },
      ...withAndWithoutTrace((run, values, options) =>
        callHelper(run, { name, call }, values, options, isBlock),
      ),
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
    if (type === 'list' || type === 'map' || (fn.name === 'where' && index === 2))
      frame.usage.add('list', arg.known.id);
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
    if (fn === undefined || givesWayToData(fn) || TRAITS[context.type]?.fields?.includes(fn.name))
      return this.#paths.compile(name, frame, need);
    if (needsArguments(fn)) {
      if (context.key !== '') return this.#paths.compile(name, frame, need);
      this.#sites.fail(
        name,
        `${fn.name} is a function that needs arguments: for the key write this.${fn.name}`,
      );
    }
    const call = this.call(node, frame, need);
    const traced: Evaluate<TracedData> = (run, args, options) => {
      rejectAmbiguousName(run, fn.name);
      return (call.traced ?? call.evaluate)(run, args, options);
    };
    return { ...call, ...withAndWithoutTrace(traced) };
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
      params: args.map((arg, index) => (index === 0 ? this.#sites.tracedNode(arg) : this.#sites.node(arg))),
      ...withAndWithoutTrace((run, [data, name]) => {
        const field = withoutFinalBreak(textOf(name, 'the name'));
        useField(holderOf(realValue(data), field), field);
        return itemOf(
          data,
          field,
          follow(run, realValue(data), { text, fields: [field], start: 'lookup', need }),
        );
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

function withAndWithoutTrace(traced: Evaluate<TracedData>): Pick<Expression, 'evaluate' | 'traced'> {
  return { traced, evaluate: (run, args, options) => realValue(traced(run, args, options)) };
}

export function hasArguments({ params, hash }: CallNode): boolean {
  return params.length > 0 || Boolean(hash);
}

/** Whether a function's name means data wherever it has neither arguments nor parentheses. */
function givesWayToData(fn: TemplateFunction): boolean {
  return !isHelper(fn) && !RESERVED_NAMES.has(fn.name);
}

/**
 * Whether a call without arguments is impossible or, as for `list`, pointless. Inside a block, such a name can only
 * mean a field.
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

function callText(name: string, args: readonly Expression[]): string {
  const text = args.length === 0 ? name : `(${name} ${args.map((arg) => arg.text).join(' ')})`;
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH - 1)}…` : text;
}

function describeArity({ arity: { min, max } }: TemplateFunction): string {
  const minimum = min === 1 ? '1 argument' : `${min} arguments`;
  if (min === max) return minimum;
  return max === Number.POSITIVE_INFINITY ? `${minimum} or more` : `${min} or ${max} arguments`;
}
