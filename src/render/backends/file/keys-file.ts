/**
 * Reads a keys file, which is YAML or JSON in one of two forms (docs/reference/key-files.md):
 *
 * - Nested: a map at the top, whose paths are the keys, as confd reads it.
 * - Flat: a list at the top, of `{key, value}`. With `key_base64` and `value_base64` it can hold any bytes.
 */

import { messageOf } from '../../../lib/index.js';
import { byteText, goQuote, isRecord } from '../../../lib/text/index.js';
import { flatten, formatScalar } from '../flatten.js';
import { cleanKey } from '../subtree.js';
import type { KeysAndLists } from './lists.js';
import { parseText } from './parse.js';

/** The limit for a file that is parsed strictly. The parser needs about 100 times the size of a file in memory. */
export const MAX_STRICT_BYTES = 16 << 20;
export const TOO_LARGE = `larger than ${MAX_STRICT_BYTES >> 20} MiB: split it into several files`;

export interface KeysFileOptions {
  /** The name of the file, for messages. */
  readonly name: string;
  readonly isJson: boolean;
  /**
   * Rejects what confd accepts but is probably a mistake: a duplicate, a second YAML document, and in the nested form, a
   * value beside children and a name that would lose a slash. Values keep their text, where confd would turn `1.10` into `1.1`.
   */
  readonly strict?: boolean;
  /**
   * Whether the caller takes the text for a whole list, and may delete the keys that it lacks. A text without keys must
   * then be `{}` or `[]`, because a failed command leaves nothing in a pipe, and jq prints `null` for a missing field.
   */
  readonly isList?: boolean;
  /** Whether each list in the nested form is one value, even an empty one. Otherwise the result has no `lists`. */
  readonly wholeLists?: boolean;
  /**
   * For names that others have chosen, of which one must not invalidate the rest. Gets each name or key as it is written,
   * and returns false to skip the entry. The rules of `strict` for the nested form then don't apply.
   */
  readonly acceptsName?: (name: string) => boolean;
}

export type KeysFile =
  | (KeysAndLists & {
      /** The keys whose values differ from their unquoted text in YAML; undefined if there are none. */
      readonly converted?: ReadonlySet<string>;
      /** The text has no key, and doesn't say so with `[]` or `{}`. A failed generator leaves nothing, or `web:`. */
      readonly isBlank: boolean;
      readonly error?: never;
    })
  | {
      readonly keys?: never;
      readonly lists?: never;
      readonly converted?: never;
      readonly isBlank?: never;
      readonly error: string;
    };

/** Never throws. An error has the form `name:line:column: message` or `name: message`, and never quotes a value. */
export async function parseKeysFile(
  text: string,
  { name, isJson, strict = false, isList = false, wholeLists = false, acceptsName }: KeysFileOptions,
): Promise<KeysFile> {
  const { value: root, literal, error } = await parseText(text, isJson, strict);
  if (error !== undefined)
    return { error: `${name}${error.line === 0 ? '' : `:${error.line}:${error.column}`}: ${error.message}` };
  try {
    const lists = new Map<string, number>();
    const keys = keysOf(root, strict, acceptsName, wholeLists ? lists : undefined);
    if (isList && keys.size + lists.size === 0 && !isEmptyCollection(root)) {
      if (keysOf(root, false).size > 0) return { error: `${name} has no entry with a valid name` };
      return { error: `${name} has no values: if you mean no keys, write {}` };
    }
    const isBlank = keys.size === 0 && !hasOnlyCollections(root);
    if (literal === undefined) return { keys, lists, isBlank };
    const written = keysOf(literal, strict);
    const converted = new Set([...keys.keys()].filter((key) => written.get(key) !== keys.get(key)));
    return { keys, lists, converted, isBlank };
  } catch (error) {
    return { error: `${name}: ${messageOf(error)}` };
  }
}

function keysOf(
  root: unknown,
  strict: boolean,
  acceptsName?: KeysFileOptions['acceptsName'],
  lists?: Map<string, number>,
): ReadonlyMap<string, string> {
  const keys = new Map<string, string>();
  const set = (key: string, value: string): void => {
    if (strict && keys.has(key)) throw new Error(`the key ${goQuote(key)} occurs twice: remove one`);
    keys.set(key, value);
  };
  if (Array.isArray(root)) {
    for (const [index, item] of root.entries()) {
      const [key, value] = flatEntry(item, `item ${index + 1} of the list`);
      if (acceptsName?.(key) !== false) set(key, value);
    }
  } else {
    const checksNames = strict && acceptsName === undefined;
    flatten(root, {
      set,
      acceptsName,
      checkNestedName: checksNames ? rejectLostSlash : undefined,
      setList: (list, length) => lists?.set(list, length),
    });
    if (checksNames) rejectValueBesideChildren(keys);
  }
  return keys;
}

function isEmptyCollection(value: unknown): boolean {
  if (value instanceof Map) return value.size === 0;
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}

/** True for `{}` and `{deny: []}`, but not for `{web: null}`. */
function hasOnlyCollections(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return (value instanceof Map ? [...value.values()] : Object.values(value)).every(hasOnlyCollections);
}

const FLAT_FIELDS: readonly unknown[] = ['key', 'key_base64', 'value', 'value_base64'];

function flatEntry(item: unknown, where: string): [key: string, value: string] {
  const fields = item instanceof Map ? item : new Map(isRecord(item) ? Object.entries(item) : []);
  if (fields.size === 0 || [...fields.keys()].some((name) => !FLAT_FIELDS.includes(name)))
    throw new Error(`${where}: expected the fields key and value, or a map of keys at the top`);
  const key = flatField(fields, 'key', where);
  if (key === '') throw new Error(`${where}: the key is empty`);
  return [key, flatField(fields, 'value', `the key ${goQuote(key)}`)];
}

function flatField(fields: ReadonlyMap<unknown, unknown>, name: 'key' | 'value', where: string): string {
  const encodedName = `${name}_base64`;
  const isEncoded = fields.has(encodedName);
  if (isEncoded === fields.has(name)) throw new Error(`${where}: expected either ${name} or ${encodedName}`);
  const text = formatScalar(fields.get(isEncoded ? encodedName : name));
  if (text === undefined) throw new Error(`${where}: the ${name} must be text: put it in quotes`);
  if (!isEncoded) return text;
  // Node.js skips whatever isn't base64, so the result is encoded again and compared.
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') !== text.replace(/\s/g, ''))
    throw new Error(`${where}: ${encodedName} is not base64 with padding`);
  return byteText(bytes);
}

/** Joining a name to its parent's key drops each part of the name that is empty, `.` or `..`, together with its slash. */
function rejectLostSlash(name: string, parent: string): void {
  if (name.includes('/') && name.split('/').some((part) => /^\.{0,2}$/.test(part)))
    throw new Error(
      `the name ${goQuote(name)} in ${goQuote(cleanKey(parent))} would lose a slash, because slashes separate the parts of a key: leave that slash out, or make the name a value, as in [{name: ${goQuote(name)}, value: …}]`,
    );
}

function rejectValueBesideChildren(keys: ReadonlyMap<string, string>): void {
  for (const key of keys.keys()) {
    const parent = ancestorIn(keys, key);
    if (parent !== undefined)
      throw new Error(
        `the key ${goQuote(parent)} has both a value and children, such as ${goQuote(key)}: remove one, or write the file as a list of {key, value}`,
      );
  }
}

/** Returns a key of `keys` that is a directory of `key`. */
export function ancestorIn(keys: ReadonlyMap<string, string>, key: string): string | undefined {
  if (key !== '/' && keys.has('/')) return '/';
  for (let slash = key.indexOf('/', 1); slash !== -1; slash = key.indexOf('/', slash + 1)) {
    if (keys.has(key.slice(0, slash))) return key.slice(0, slash);
  }
  return undefined;
}
