/**
 * Reads a keys file, which is YAML or JSON in one of two forms (docs/reference/key-files.md):
 *
 * - Nested: a map at the top, whose paths are the keys, as confd reads it.
 * - Flat: a list at the top, of `{key, value}`. With `key_base64` and `value_base64` it can hold any bytes.
 */

import { type Data, DocumentError, readJson, readYaml, Unquoted } from '../../lib/documents/index.ts';
import { messageOf } from '../../lib/index.ts';
import { byteText, goQuote } from '../../lib/text/index.ts';
import { flatten, isEmptyCollection } from '../flatten.ts';
import { cleanKey } from '../subtree.ts';
import type { FileContents } from './lists.ts';
import { plainScalar } from './scalars.ts';

/** Each key repeats the names of its directories, so a small file with a long name could otherwise fill the memory. */
const MAX_TOTAL_KEY_LENGTH = 256 << 20;

export interface KeysFileOptions {
  /** The name of the file, for messages. */
  readonly name: string;
  /** By default, the extension of the name decides, or without a known one, whether the text begins like JSON. */
  readonly isJson?: boolean;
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
  /** With `isList`: whether an empty list or a null counts as a value, because it deletes stored items or other files' keys. */
  readonly mayRemove?: boolean;
  /**
   * For names that others have chosen, of which one must not invalidate the rest. Gets each name or key as it is written,
   * and returns false to skip the entry. The rules of `strict` for the nested form then don't apply.
   */
  readonly acceptsName?: (name: string) => boolean;
}

export interface ParsedKeysFile extends FileContents {
  /** The keys whose values differ from their unquoted text. */
  readonly converted: ReadonlySet<string>;
  /** Without `strict`: the place of the first content that gives no key, and the remedy. */
  readonly ignored: string | undefined;
  /** The text has no key, and doesn't say so with `[]` or `{}`. A failed generator leaves nothing, or `web:`. */
  readonly isBlank: boolean;
  /** See `Snapshot.emptyDirectories`. */
  readonly emptyDirectories: readonly string[];
}

export type KeysFile =
  | (ParsedKeysFile & { readonly error?: never })
  | ({ readonly [Field in keyof ParsedKeysFile]?: never } & { readonly error: string });

/** Never throws. An error has the form `name:line:column: message` or `name: message`, and never quotes a value. */
export async function parseKeysFile(text: string, options: KeysFileOptions): Promise<KeysFile> {
  const {
    name,
    isJson = looksLikeJson(name, text),
    strict = false,
    isList = false,
    mayRemove = false,
  } = options;
  const describe = (error: unknown): string => {
    const position = error instanceof DocumentError ? error.position : undefined;
    return `${name}${position ? `:${position.line}:${position.column}` : ''}: ${messageOf(error)}`;
  };
  try {
    const document = isJson ? readJson(text) : readYaml(text);
    if (strict && document.ignored !== undefined) throw document.ignored;
    const { root } = document;
    const { repeated, ...contents } = contentsOf(root, options);
    const { keys, lists, nulls } = contents;
    if (strict && repeated !== undefined) throw repeated;
    if (strict && options.acceptsName === undefined && root instanceof Map) rejectValueBesideChildren(keys);
    if (isList && keys.size + (mayRemove ? lists.size + nulls.size : 0) === 0 && !isEmptyCollection(root)) {
      if (contentsOf(root, {}).keys.size > 0) return { error: `${name} has no entry with a valid name` };
      return { error: hasNoValues(name) };
    }
    const ignored = document.ignored ?? repeated;
    const isBlank = keys.size === 0 && !hasOnlyCollections(root);
    return { name, ...contents, ignored: ignored && describe(ignored), isBlank };
  } catch (error) {
    return { error: describe(error) };
  }
}

export function hasNoValues(name: string): string {
  return `${name} has no values: if you mean no keys, write {}`;
}

function looksLikeJson(name: string, text: string): boolean {
  return /\.json$/i.test(name) || (!/\.ya?ml$/i.test(name) && /^\s*(?:\[\s*)?\{\s*"/.test(text));
}

/** `repeated` is about the first key that the document gives twice, under names that are written differently. */
function contentsOf(
  root: Data,
  { strict, acceptsName }: Pick<KeysFileOptions, 'strict' | 'acceptsName'>,
): Omit<ParsedKeysFile, 'name' | 'ignored' | 'isBlank'> & { readonly repeated: Error | undefined } {
  const keys = new Map<string, string>();
  const lists = new Map<string, number>();
  const nulls = new Set<string>();
  const converted = new Set<string>();
  const emptyDirectories: string[] = [];
  let repeated: Error | undefined;
  let totalLength = 0;
  const textOf = (value: string | Unquoted): string => {
    if (typeof value === 'string') return value;
    return strict ? value.text : (plainScalar(value.text) ?? '');
  };
  const set = (key: string, value: string | Unquoted): void => {
    if (keys.has(key)) repeated ??= new Error(`the key ${goQuote(key)} occurs twice: remove one`);
    const text = textOf(value);
    keys.set(key, text);
    if (value instanceof Unquoted && value.text !== text) converted.add(key);
    else converted.delete(key);
  };
  if (isEmptyCollection(root)) emptyDirectories.push('');
  else if (Array.isArray(root)) {
    for (const [index, item] of root.entries()) {
      const [key, value] = flatEntry(item, `item ${index + 1} of the list`);
      if (acceptsName?.(key) !== false) set(key, value);
    }
  } else if (root instanceof Map) {
    flatten(root, {
      set,
      setUnquoted(key, value) {
        if (!value.isNull) set(key, value);
        else if (value.text !== '') nulls.add(key);
      },
      setList: (list, length) => lists.set(list, length),
      setEmpty: (key) => emptyDirectories.push(key),
      acceptsName,
      checkName(name, parent) {
        totalLength += (parent?.length ?? 0) + name.length;
        if (totalLength > MAX_TOTAL_KEY_LENGTH)
          throw new Error(
            `the keys' paths add up to more than ${MAX_TOTAL_KEY_LENGTH >> 20} MiB: shorten the names`,
          );
        if (name.startsWith('// '))
          throw new Error('a name begins with "// ", but JSON has no comments: remove it');
        if (strict && acceptsName === undefined && parent !== undefined) rejectLostSlash(name, parent);
      },
    });
  } else if (!(root instanceof Unquoted && root.isNull))
    throw new Error('expected a map of keys at the top, in YAML or JSON');
  return { keys, lists, nulls, converted, emptyDirectories, repeated };
}

/** True for `{}` and `{deny: []}`, but not for `{web: null}`. */
function hasOnlyCollections(data: Data): boolean {
  return (data instanceof Map || Array.isArray(data)) && data.values().every(hasOnlyCollections);
}

const FLAT_FIELDS: readonly string[] = ['key', 'key_base64', 'value', 'value_base64'];

function flatEntry(item: Data, where: string): [key: string, value: string | Unquoted] {
  if (!(item instanceof Map) || item.size === 0 || item.keys().some((name) => !FLAT_FIELDS.includes(name)))
    throw new Error(`${where}: expected the fields key and value, or a map of keys at the top`);
  const key = writtenText(flatField(item, 'key', where));
  if (key === '') throw new Error(`${where}: the key is empty`);
  return [key, flatField(item, 'value', `the key ${goQuote(key)}`)];
}

function flatField(
  fields: ReadonlyMap<string, Data>,
  name: 'key' | 'value',
  where: string,
): string | Unquoted {
  const encodedName = `${name}_base64`;
  const isEncoded = fields.has(encodedName);
  if (isEncoded === fields.has(name)) throw new Error(`${where}: expected either ${name} or ${encodedName}`);
  const value = fields.get(isEncoded ? encodedName : name);
  if (typeof value !== 'string' && (!(value instanceof Unquoted) || value.isNull))
    throw new Error(`${where}: the ${name} must be text: put it in quotes`);
  if (!isEncoded) return value;
  // Node.js skips whatever isn't base64, so the result is encoded again and compared.
  const text = writtenText(value);
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') !== text.replace(/\s/g, ''))
    throw new Error(`${where}: ${encodedName} is not base64 with padding`);
  return byteText(bytes);
}

function writtenText(value: string | Unquoted): string {
  return typeof value === 'string' ? value : value.text;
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
