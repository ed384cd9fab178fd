import { define, type FunctionContext, FunctionError } from '../function.js';
import { quotedKey } from '../skipped-keys.js';
import { NAME, parseValueType } from '../value-types.js';
import { KeyValue } from '../values.js';
import { matching, missing } from './store.js';

/** Functions that read the store like `gets`, `getv`, `ls` and `lsdir`, but skip what isn't safe to print. */
export const validationFunctions = [
  define('validGets', ['text', 'text'], 'pairs', (context, pattern, type) => {
    const check = parseValueType(type);
    const literals = pattern.split('/').map((part) => (/[*?[\\]/.test(part) ? undefined : part));
    const pairs: KeyValue[] = [];
    for (const { key, value } of matching(context, pattern)) {
      context.tick();
      const fault = keyFault(key, literals) ?? check(value);
      if (fault === undefined) pairs.push(new KeyValue(key, value));
      else context.skipped.add(key, fault);
    }
    return pairs;
  }),
  define('validGetv', ['text', 'text', 'text?'], 'text', (context, key, type, fallback) => {
    const check = parseValueType(type);
    const value = context.keys.get(key)?.value;
    const fault = value === undefined ? undefined : check(value);
    if (value !== undefined && fault === undefined) return value;
    if (fallback === undefined) {
      if (fault === undefined) throw missing(context, key);
      const message = `invalid key ${quotedKey(context.keys, key)}: ${fault}`;
      throw new FunctionError(message, { summary: message });
    }
    if (fault !== undefined) context.skipped.add(key, fault);
    return fallback;
  }),
  define('validLs', ['text'], 'texts', (context, path) => validNames(context, path, context.keys.ls(path))),
  define('validLsdir', ['text'], 'texts', (context, path) =>
    validNames(context, path, context.keys.lsdir(path)),
  ),
];

const NOT_A_NAME = `each part of the key must be ${NAME.expected}`;

/**
 * Checks the parts of a key that a wildcard has matched. The last one may also contain colons, because instances are
 * often named after their address.
 */
function keyFault(key: string, literals: readonly (string | undefined)[]): string | undefined {
  const parts = key.split('/');
  const isValid = (part: string, index: number): boolean =>
    part === literals[index] || NAME.accepts(index === parts.length - 1 ? part.replaceAll(':', '.') : part);
  return parts.every(isValid) ? undefined : NOT_A_NAME;
}

/** Also skips names that differ only in case, which nginx refuses for upstreams. Lower case wins, then the first. */
function validNames(context: FunctionContext, path: string, names: readonly string[]): readonly string[] {
  const { keys, skipped } = context;
  const directory = path.replace(/\/*$/, '/');
  const winners = new Map<string, string>();
  for (const name of names) {
    const lower = name.toLowerCase();
    if (NAME.accepts(name) && (name === lower || !winners.has(lower))) winners.set(lower, name);
  }
  return names.filter((name) => {
    context.tick();
    const winner = NAME.accepts(name) ? winners.get(name.toLowerCase()) : undefined;
    if (winner === name) return true;
    const key = directory + name;
    skipped.add(
      keys.get(key) === undefined ? `${key}/` : key,
      winner === undefined ? NOT_A_NAME : `its name differs from ${winner} only in case`,
    );
    return false;
  });
}
