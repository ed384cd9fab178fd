// What the compiler knows about the arguments of the built-in functions, beyond their types.

import type { TemplateFunction } from '../../function.ts';
import { keyArgument } from '../../functions/key-arguments.ts';
import { isCompoundType } from '../../value-types.ts';
import { acceptsGroup, isRequired, type Need } from './paths.ts';
import type { Expression } from './sites.ts';

/** Functions whose untyped parameters are meant for lists and maps too. */
const TAKES_DATA = /^(to(Pretty)?Json|toYaml|len|index|slice|dig|sortBy|dict|map|list|append)$/i;
/** Functions that return one of their arguments. */
const CHOOSES = /^(default|ifAbsent|coalesce|ternary)$/;
export const IS_OPERATOR = /^(and|or|not)$/;
export const READS_VARIABLE = /^(getenv|env|mustEnv|envOrDefault)$/;
/** Functions that quote text, also inside lists and maps. */
export const QUOTES = /^((s|sh)?quote|to(Pretty)?Json|toYaml|toToml|html|js|urlquery)$/i;
/** Functions whose result must depend on each byte of their arguments. */
const NEEDS_BYTES = /^(sha256(sum|Hex)|md5sum|hmacSHA256Hex|base64Encode|b64enc|len|include)$/;

/**
 * Whether an argument loses the final line break of a text with one line. A function that only computes a text follows
 * the user of its result, `isLine`: in `(quote (print a b))` the line breaks go, and in `(b64enc (print a b))` they stay.
 */
export function ignoresFinalBreak(fn: TemplateFunction, index: number, isLine = false): boolean {
  if (NEEDS_BYTES.test(fn.name)) return false;
  if (isLine || QUOTES.test(fn.name) || (index === 0 && keyArgument(fn.name) !== undefined)) return true;
  return /^(boolean|numbers?)$/.test(fn.resultType) || /^(bool|int)$/.test(fn.param(index));
}

/** Returns undefined if the node is no literal. */
export function literalOf(node: hbs.AST.Expression | undefined): string | number | boolean | undefined {
  return (node as Partial<hbs.AST.StringLiteral> | undefined)?.value ?? undefined;
}

/** Returns what a function needs as an argument. `need` is what is needed of its result. */
export function needOfArgument(
  fn: TemplateFunction,
  index: number,
  params: readonly hbs.AST.Expression[],
  need: Need,
): Need {
  if (need === 'condition' && IS_OPERATOR.test(fn.name)) return need;
  if (fn.name === 'where') return index === 2 ? needOfItems(need) : 'value';
  const type = fn.param(index);
  const isData = type === 'list' || type === 'map' || (type === 'any' && takesData(fn.name, params, need));
  if (fn.acceptsAbsent) return isData ? 'optional data' : 'optional value';
  return isData ? 'data' : 'value';
}

/** A loop or a condition takes a directory without keys for empty, and a filter in between doesn't change that. */
function needOfItems(need: Need): Need {
  if (need === 'list' || need === 'optional list') return need;
  return isRequired(need) ? 'data' : 'optional list';
}

function takesData(name: string, params: readonly hbs.AST.Expression[], need: Need): boolean {
  if (name === 'valid') return isCompoundType(String(literalOf(params[1])));
  if (name === 'required' || name === 'typed') return acceptsGroup(need);
  // A literal fallback shows that a single value is expected.
  if (CHOOSES.test(name)) return acceptsGroup(need) && params.every((node) => literalOf(node) === undefined);
  return TAKES_DATA.test(name);
}

/** Returns the `Known.id` of a call's result. `getv "/a/b"` has that of `a.b`, and `getenv "A"` that of `A`. */
export function idOfCall(name: string, args: readonly Expression[]): string {
  const readsKey = /^(getv|validGetv|keyOrDefault)$/.test(name) || READS_VARIABLE.test(name);
  const ids = args.map(({ known, text }) => known.id ?? text);
  if (!readsKey) return `(${name} ${ids.join(' ')})`;
  const key = literalOf(args[0]?.literal);
  return typeof key === 'string' ? key.replace(/^\/?/, '/') : `(getv ${ids[0]})`;
}

/** Returns the arguments whose values can appear in a function's result. */
export function argumentsInResult(fn: TemplateFunction, args: readonly Expression[]): readonly Expression[] {
  if (fn.resultType === 'boolean') return [];
  return keyArgument(fn.name) ? args.slice(1) : args.filter((_, index) => fn.param(index) !== 'bool');
}
