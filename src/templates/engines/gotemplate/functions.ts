import {
  FunctionError,
  isHelper,
  type ParamType,
  type ResultType,
  type TemplateFunction,
} from '../../function.ts';
import { functions } from '../../functions/registry.ts';
import { phrase } from '../../phrase.ts';
import { isList, normalizeInt, typedList, type Value } from '../../values.ts';
import { collectionBuiltins } from './builtins/collections.ts';
import { compareBuiltins } from './builtins/compare.ts';
import { textBuiltins } from './builtins/text.ts';
import { type GoFunction, type GoType, goFunction } from './signature.ts';

const GO_PARAM_TYPES: Readonly<Record<ParamType, GoType>> = {
  string: 'string',
  int: 'int',
  bool: 'bool',
  list: 'list',
  map: 'map[string]interface {}',
  any: 'interface {}',
};

/** The parameter types of functions that take one of Go's typed slices, by function name. */
const GO_SIGNATURES: ReadonlyMap<string, readonly GoType[]> = new Map(
  Object.entries<readonly GoType[]>({
    join: ['[]string', 'string'],
    sortByLength: ['[]string'],
    sortKVByLength: ['[]memkv.KVPair'],
    explode: ['[]memkv.KVPair'],
    byKey: ['[]memkv.KVPair'],
    append: ['[]interface {}', 'interface {}'],
  }),
);

/** Go types of the lists that functions return. */
const GO_LIST_TYPES: Partial<Record<ResultType, string>> = {
  strings: '[]string',
  numbers: '[]int',
  pairs: '[]memkv.KVPair',
};
/** Functions whose list has a more specific type in Go, by function name. */
const GO_LIST_TYPE_OVERRIDES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    gets: 'memkv.KVPairs',
    validGets: 'memkv.KVPairs',
    lookupSRV: '[]*net.SRV',
  }),
);

/** Adapts a function of the registry. If Handlebars allows arguments to be omitted, Go allows any number of them. */
function toGoFunction(fn: TemplateFunction): GoFunction {
  const { name, arity, resultType, parsedTypes } = fn;
  const signature = isHelper(fn) ? undefined : GO_SIGNATURES.get(name);
  const typeAt = (index: number): GoType => signature?.[index] ?? GO_PARAM_TYPES[fn.param(index)];
  const goListType = isHelper(fn)
    ? undefined
    : (GO_LIST_TYPE_OVERRIDES.get(name) ?? GO_LIST_TYPES[resultType]);
  return {
    name,
    fixed: Array.from({ length: arity.min }, (_, index) => typeAt(index)),
    variadic: arity.max > arity.min ? typeAt(arity.min) : undefined,
    parsedTypes,
    isHelper: isHelper(fn),
    run: (run, args): Value => {
      const usedArgs = args.length > arity.max ? args.slice(0, arity.max) : args;
      const result = fn.run(
        run,
        usedArgs.some(isBigInt) ? usedArgs.map((arg, index) => clampToSafeInteger(fn, index, arg)) : usedArgs,
      );
      return goListType !== undefined && isList(result) ? typedList(goListType, result) : result;
    },
  };
}

function isBigInt(value: Value): boolean {
  return typeof value === 'bigint';
}

/** Limits counts to 2^53, beyond which the exact value makes no difference. */
function clampToSafeInteger(fn: TemplateFunction, index: number, value: Value): Value {
  if (typeof value !== 'bigint' || fn.param(index) !== 'int') return value;
  return value < 0 ? Number.MIN_SAFE_INTEGER : Number.MAX_SAFE_INTEGER;
}

/** Each operation has a fast version for safe integers and an exact version for the rest of the 64-bit range. */
const OPERATIONS: readonly [
  name: string,
  fast: (a: number, b: number) => number,
  exact: (a: bigint, b: bigint) => bigint,
][] = [
  ['add', (a, b) => a + b, (a, b) => a + b],
  ['sub', (a, b) => a - b, (a, b) => a - b],
  ['mul', (a, b) => a * b, (a, b) => a * b],
  ['div', (a, b) => Math.trunc(a / b), (a, b) => a / b],
  ['mod', (a, b) => a % b, (a, b) => a % b],
];

/** Like Go's int, results wrap around at 64 bits. */
const arithmeticBuiltins = OPERATIONS.map(([name, fast, exact]) =>
  goFunction(name, ['int', 'int'], (_, args) => {
    const [a, b] = args as readonly [number | bigint, number | bigint];
    if ((name === 'div' || name === 'mod') && (b === 0 || b === 0n))
      throw new FunctionError(phrase`runtime error: integer divide by zero`);
    if (typeof a === 'number' && typeof b === 'number') {
      const result = fast(a, b);
      // Adding 0 turns -0 into 0.
      if (Number.isSafeInteger(result)) return result + 0;
    }
    return normalizeInt(BigInt.asIntN(64, exact(BigInt(a), BigInt(b))));
  }),
);

/** Every function of Go templates: Go's own builtins, and those of the registry. */
export const goFunctions: ReadonlyMap<string, GoFunction> = new Map(
  [
    ...[...functions.values()].map(toGoFunction),
    ...arithmeticBuiltins,
    ...collectionBuiltins,
    ...compareBuiltins,
    ...textBuiltins,
  ].map((entry) => [entry.name, entry]),
);

/** Finds a function among those of `CompileOptions.functions`. A helper takes precedence. */
export function findFunction(name: string, available = functions): GoFunction | undefined {
  // Even a built-in name is looked up there: see `CompileOptions.functions`.
  const fn = available.get(name);
  const builtIn = isHelper(fn) ? undefined : goFunctions.get(name);
  return builtIn ?? (fn && toGoFunction(fn));
}
