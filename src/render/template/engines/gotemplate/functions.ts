import type { ParamType, TemplateFunction, Yields } from '../../function.js';
import { functions } from '../../functions/registry.js';
import { isList, typedList, type Value } from '../../values.js';
import { arithmeticBuiltins } from './builtins/arithmetic.js';
import { collectionBuiltins } from './builtins/collections.js';
import { compareBuiltins } from './builtins/compare.js';
import type { GoFunction } from './builtins/go-function.js';
import { textBuiltins } from './builtins/text.js';
import type { GoType } from './go-types.js';

const PARAMS: Readonly<Record<ParamType, GoType>> = {
  text: 'string',
  int: 'int',
  bool: 'bool',
  list: 'list',
  map: 'map[string]interface {}',
  any: 'interface {}',
};

/** Parameters that are typed slices in Go. */
const TYPED: Readonly<Record<string, readonly GoType[]>> = {
  join: ['[]string', 'string'],
  sortByLength: ['[]string'],
  sortKVByLength: ['[]memkv.KVPair'],
  explode: ['[]memkv.KVPair'],
  byKey: ['[]memkv.KVPair'],
  append: ['[]interface {}', 'interface {}'],
};

/** Go types of the lists that functions return. */
const YIELDS: Partial<Record<Yields, string>> = {
  texts: '[]string',
  numbers: '[]int',
  pairs: '[]memkv.KVPair',
};
const LISTS: Readonly<Record<string, string>> = {
  gets: 'memkv.KVPairs',
  validGets: 'memkv.KVPairs',
  lookupSRV: '[]*net.SRV',
};

/** Adapts a function of the registry. If Handlebars allows arguments to be omitted, Go allows any number of them. */
function adapted(known: TemplateFunction): GoFunction {
  const { name, arity, yields } = known;
  const typeAt = (index: number): GoType => TYPED[name]?.[index] ?? PARAMS[known.param(index)];
  const list = LISTS[name] ?? YIELDS[yields];
  return {
    name,
    fixed: Array.from({ length: arity.min }, (_, index) => typeAt(index)),
    variadic: arity.max > arity.min ? typeAt(arity.min) : undefined,
    run: (run, args): Value => {
      const given = args.length > arity.max ? args.slice(0, arity.max) : args;
      const result = known.run(
        run,
        given.some(isHuge) ? given.map((arg, index) => small(known, index, arg)) : given,
      );
      return list !== undefined && isList(result) ? typedList(list, result) : result;
    },
  };
}

function isHuge(value: Value): boolean {
  return typeof value === 'bigint';
}

/** Limits counts to 2^53, beyond which the exact value makes no difference. */
function small(known: TemplateFunction, index: number, value: Value): Value {
  if (typeof value !== 'bigint' || known.param(index) !== 'int') return value;
  return value < 0 ? Number.MIN_SAFE_INTEGER : Number.MAX_SAFE_INTEGER;
}

/** Every function of Go templates: Go's own builtins, confd's, its fork's and consul-template's. */
export const goFunctions: ReadonlyMap<string, GoFunction> = new Map(
  [
    ...[...functions.values()].map(adapted),
    ...arithmeticBuiltins,
    ...collectionBuiltins,
    ...compareBuiltins,
    ...textBuiltins,
  ].map((entry) => [entry.name, entry]),
);

export function isFunction(name: string): boolean {
  return goFunctions.has(name) || name === 'and' || name === 'or';
}
