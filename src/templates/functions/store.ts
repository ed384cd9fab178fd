import type { Pair } from '../../backends/index.ts';
import { compileGlob, messageOf } from '../../lib/index.ts';
import { sortAsBytes } from '../../lib/text/index.ts';
import { variableAdvice, variableToSet } from '../error-keys.ts';
import { argument, define, type FunctionContext, FunctionError, hint } from '../function.ts';
import { numbersFirst } from '../key-order.ts';
import { phrase, plain } from '../phrase.ts';
import { KvPair } from '../values.ts';
import { outsideKeys } from './key-arguments.ts';

/**
 * Functions that read the store. `context.keys` records each lookup as a dependency, including those that find nothing.
 * @section Keys
 */
export const storeFunctions = [
  /**
   * `exists KEY`: Whether the key exists; a directory isn't a key.
   * @example exists "/app"
   */
  define('exists', ['string'], 'boolean', ({ keys }, key) => keys.get(key) !== undefined),
  /**
   * `get KEY`: Returns the key and its value as a pair. The fields are `key` and `value` in Handlebars, and `.Key`
   * and `.Value` in Go. For Sprig's `get`, use `index`.
   * @example get "/app/name"
   */
  define('get', ['string'], 'pair', (context, key) => {
    const { keys } = context;
    const pair = keys.get(key);
    if (pair !== undefined) return new KvPair(pair.key, pair.value);
    if (keys.missingKey !== 'zero') throw missingKeyError(context, key);
    return new KvPair(key, '');
  }),
  /**
   * `gets PATTERN`: The pairs whose keys match the pattern. They are sorted by key, with
   * whole numbers first and in their order. In Go, `gets`, `ls` and `lsdir` sort as confd does, so `10` precedes `2`.
   * @example gets "/services/api/*"
   */
  define('gets', ['string'], 'pairs', (context, pattern) => {
    const pairs = inLanguageOrder(context, globPairs(context, pattern), ({ key }) => key);
    return pairs.map((pair) => new KvPair(pair.key, pair.value));
  }),
  /**
   * `getv KEY DEFAULT`: The key's value. Without a default, a missing key is an error.
   * @example getv "/app/none" "x"
   */
  define('getv', ['string', 'string?'], 'string', (context, key, fallback) => {
    const { keys } = context;
    const value = keys.get(key)?.value ?? fallback ?? (keys.missingKey === 'zero' ? '' : undefined);
    if (value === undefined) throw missingKeyError(context, key);
    return value;
  }),
  /**
   * `getvs PATTERN`: The values of the keys that match the pattern, sorted by value.
   * @example getvs "/services/web/*"
   */
  define('getvs', ['string'], 'strings', (context, pattern) => {
    return sortAsBytes(globPairs(context, pattern).map((pair) => pair.value));
  }),
  // In confd, `ls ""`, `lsdir "/"` and `lsdir "/a//"` return nothing, and `ls "/"` returns only keys. Go templates keep
  // this behavior.
  /**
   * `ls DIRECTORY`: The names of the keys and directories directly below the directory, sorted.
   * @example ls "/services/web"
   */
  define('ls', ['string'], 'strings', (context, path) => {
    const { keys, language } = context;
    if (language === 'handlebars' || !/^\/*$/.test(path)) return inLanguageOrder(context, keys.ls(path));
    return path === '' ? [] : keys.ls('/').filter((name) => keys.get(`/${name}`) !== undefined);
  }),
  /**
   * `lsdir DIRECTORY`: Like `ls`, but only directories.
   * @example lsdir "/services"
   */
  define('lsdir', ['string'], 'strings', (context, path) => {
    if (context.language === 'go' && /^\/?$|\/\//.test(path)) return [];
    return inLanguageOrder(context, context.keys.lsdir(path));
  }),
];

/** In Go, confd's own functions keep confd's order. */
function inLanguageOrder<Item>(
  { language }: FunctionContext,
  items: readonly Item[],
  keyOf?: (item: Item) => string,
): readonly Item[] {
  return language === 'go' ? items : numbersFirst(items, keyOf);
}

/** Validates the pattern first, so that the error names the function. Go's error doesn't contain the pattern. */
export function globPairs(context: FunctionContext, pattern: string): readonly Pair[] {
  const { keys, language } = context;
  try {
    compileGlob(pattern);
  } catch (error) {
    throw new FunctionError(language === 'go' ? 'syntax error in pattern' : messageOf(error), {
      cause: error,
    });
  }
  return keys.glob(pattern);
}

export function missingKeyError(context: FunctionContext, key: string): FunctionError {
  context.keys.onMissing?.();
  const missingVariable = variableToSet(context.keys, key, context.literals.includes(key));
  const slash = key.startsWith('/') ? '' : hint(context, `a key begins with a slash, as in "/${key}"`);
  const outside =
    key.startsWith('/') && !context.keys.canExist(key, 'key') ? ` (hint: ${outsideKeys()})` : '';
  return new FunctionError(
    phrase`key does not exist: ${argument(context, key)}${{ text: slash, summary: '' }}${plain(outside)}${variableAdvice(missingVariable)}`,
    { missingVariable },
  );
}
