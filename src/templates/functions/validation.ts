import { compareBytes } from '../../lib/text/index.ts';
import { describeKey } from '../error-keys.ts';
import { define, type FunctionContext, FunctionError } from '../function.ts';
import { numbersFirst } from '../key-order.ts';
import { plain } from '../phrase.ts';
import { NAME, type OnNearMiss, parseDataType, parseValueType } from '../value-types.ts';
import { isList, KvPair, type Value } from '../values.ts';
import { escapeGlob, fieldDirectories } from './field-directories.ts';
import { globPairs, missingKeyError } from './store.ts';

/**
 * Functions that read the store like `gets`, `getv`, `ls` and `lsdir`, but skip or refuse what isn't safe to print.
 * @section Validation
 */
export const validationFunctions = [
  /**
   * `validGets PATTERN TYPE`: The pairs whose keys match the pattern and whose values have the type, sorted by key. A
   * key is also skipped unless each part that a wildcard matches has the type `name`; the last part may be longer,
   * and contain colons. A type with fields also matches a directory, whose keys become a JSON object.
   * @example validGets "/services/api/*" "ip:port"
   */
  define('validGets', ['string', 'string'], 'pairs', (context, pattern, type) => {
    const check = parseValueType(type, context.literals.includes(type));
    const literals = pattern.split('/').map((part) => (/[*?[\\]/.test(part) ? undefined : part));
    const checkPair = (value: string, key: string, onNearMiss?: OnNearMiss) =>
      validateKey(key, literals) ?? check(value, onNearMiss);
    const pairs: KvPair[] = [];
    const all = globPairs(context, pattern);
    for (const { key, value } of all) {
      context.tick();
      const error = checkPair(value, key, nearMissesOf(context, key));
      if (error === undefined) pairs.push(new KvPair(key, value.trim()));
      else context.skipped.add(key, error);
    }
    const validKeys = pairs.map(({ key }) => key);
    let size = all.length;
    const directories = fieldDirectories(context, pattern, type, (key) => nearMissesOf(context, key));
    for (const { key, value, keys, errors, isIncomplete } of directories) {
      const nameError = validateKey(key, literals);
      if (!isIncomplete) size++;
      if (nameError !== undefined) context.skipped.add(`${key}/`, nameError);
      for (const error of errors) context.skipped.add(error.key, error.message);
      if (nameError !== undefined || errors.length > 0) continue;
      pairs.push(new KvPair(key, value));
      for (const field of keys) validKeys.push(field);
    }
    if (directories.length > 0) pairs.sort((a, b) => compareBytes(a.key, b.key));
    context.skipped.addList(pattern, size, pairs.length);
    context.keys.onValidation?.({ kind: 'glob', path: pattern, type, check: checkPair });
    context.keys.onValid?.(pattern, validKeys);
    return numbersFirst(pairs, ({ key }) => key);
  }),
  /**
   * `validGetv KEY TYPE DEFAULT`: The key's value. Fails if the value doesn't have the type. For a missing key or an
   * empty environment variable, returns the default, or fails if there is no default.
   * @example validGetv "/app/port" "port" "80"
   */
  define('validGetv', ['string', 'string', 'string?'], 'string', (context, key, type, fallback) => {
    const check = parseValueType(type, context.literals.includes(type));
    const { keys } = context;
    keys.onValidation?.({ kind: 'key', path: key, type, check: (value) => check(value) });
    const value = keys.get(key)?.value.trim();
    if (value === undefined || (value === '' && keys.variableOf?.(key) !== undefined)) {
      const [directory] = fieldDirectories(context, escapeGlob(key), type, () => nearMissesOf(context, key));
      const [error] = directory?.errors ?? [];
      if (directory !== undefined && error === undefined) return directory.value;
      if (error !== undefined && !directory?.isIncomplete)
        throw new FunctionError(plain(`invalid key ${describeKey(keys, error.key)}: ${error.message}`));
      if (fallback === undefined) throw missingKeyError(context, error?.key ?? key);
      if (error !== undefined) context.skipped.add(error.key, error.message);
      return fallback;
    }
    const error = check(value, nearMissesOf(context, key));
    if (error === undefined) return value;
    throw new FunctionError(plain(`invalid key ${describeKey(keys, key)}: ${error}`));
  }),
  /**
   * `valid VALUE TYPE`: Returns the value if it has the type, and fails otherwise. Use it for computed values, such
   * as a result of `parseYAML` or `split`.
   * @example valid (parseYAML "[db1, db2]") "[host]"
   */
  define('valid', ['any', 'string'], 'any', (context, data, type) => {
    const value = trimmed(data);
    const check = parseDataType(type, context.literals.includes(type));
    const error = check(value, 'the argument', nearMissesOf(context));
    if (error === undefined) return value;
    throw new FunctionError(plain(`invalid value: ${error}`));
  }),
  /**
   * `validLs DIRECTORY`: Like `ls`, but skips names that don't have the type `name`, and duplicates that differ only
   * in upper and lower case.
   * @example validLs "/nodes"
   */
  define('validLs', ['string'], 'strings', (context, path) =>
    validNames(context, path, context.keys.ls(path)),
  ),
  /**
   * `validLsdir DIRECTORY`: Like `validLs`, but only directories.
   * @example validLsdir "/services"
   */
  define('validLsdir', ['string'], 'strings', (context, path) =>
    validNames(context, path, context.keys.lsdir(path)),
  ),
];

function nearMissesOf({ keys }: FunctionContext, key?: string): OnNearMiss {
  return (found, declared) =>
    keys.onMisspelledField?.({ found, declared, ...(key !== undefined && { key }) });
}

/** Removes the white space around a text, or around each item of a list. */
function trimmed(value: Value): Value {
  if (isList(value)) return value.map(trimmed);
  return typeof value === 'string' ? value.trim() : value;
}

const NOT_A_NAME = `each part of the key must be ${NAME.expected}`;

/**
 * Checks the parts of a key that a wildcard has matched. The last one may have any length and contain colons, because
 * programs name instances after their host, container and port.
 */
function validateKey(key: string, literals: readonly (string | undefined)[]): string | undefined {
  const parts = key.split('/');
  const last = parts.pop() ?? '';
  if (!parts.every((part, index) => part === literals[index] || NAME.accepts(part))) return NOT_A_NAME;
  return last === literals[parts.length] || /^\w[\w.:-]*$/.test(last)
    ? undefined
    : 'the last part of the key must consist of letters, digits, "_", ".", "-" and ":", and begin with a letter, a digit or "_"';
}

/**
 * Returns the names that are valid, and records the others as skipped. Of names that differ only in case, which nginx
 * rejects as duplicate upstreams, one is kept: the lower-case name if there is one, otherwise the first.
 */
function validNames(context: FunctionContext, path: string, names: readonly string[]): readonly string[] {
  const { keys, skipped } = context;
  const directory = path.replace(/\/*$/, '/');
  const canonicalNames = new Map<string, string>();
  for (const name of names) {
    const lower = name.toLowerCase();
    if (NAME.accepts(name) && (name === lower || !canonicalNames.has(lower))) canonicalNames.set(lower, name);
  }
  skipped.addList(directory, names.length, canonicalNames.size);
  return numbersFirst(names).filter((name) => {
    context.tick();
    const canonical = NAME.accepts(name) ? canonicalNames.get(name.toLowerCase()) : undefined;
    if (canonical === name) return true;
    const key = directory + name;
    skipped.add(
      keys.get(key) === undefined ? `${key}/` : key,
      canonical === undefined ? NOT_A_NAME : `its name differs from ${canonical} only in case`,
    );
    return false;
  });
}
