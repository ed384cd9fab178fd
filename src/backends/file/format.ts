import { bytesOf, goQuote, hasLoneBytes, printable, printableJson } from '../../lib/text/index.ts';
import { itemsOfList } from '../numbered-entries.ts';
import { ancestorIn } from './keys-file.ts';
import { plainScalar } from './scalars.ts';

/** Well below the depth that the parser accepts. */
const MAX_NESTED_SEGMENTS = 64;
const NUMBER = /^(?:0|[1-9]\d*)$/;
const CHUNK_LENGTH = 64 * 1024;
/** In YAML, a longer name must follow a question mark. */
const MAX_IMPLICIT_NAME = 1_024;

export interface FormattedKeys {
  /** The text, created on demand. Contains no control characters but line feeds and tabs, so it is safe for a terminal. */
  readonly chunks: Iterable<string>;
  /** Why the file has the flat form; undefined if it is nested. */
  readonly flatBecause: string | undefined;
}

/**
 * Writes a keys file from which `parseKeysFile` reads exactly these keys and values. It has the nested form if that can
 * hold them.
 */
export function formatKeysFile(keys: ReadonlyMap<string, string>, format: 'yaml' | 'json'): FormattedKeys {
  const flatBecause = whyNotNested(keys);
  const root = flatBecause === undefined ? nestedForm(keys) : flatForm(keys);
  const syntax = format === 'json' ? jsonParts : yamlParts;
  return { chunks: inChunks(keys.size === 0 ? ['{}'] : syntax(root, '\n')), flatBecause };
}

function* inChunks(parts: Iterable<string>): Generator<string, void> {
  let chunk = '';
  for (const part of parts) {
    // Control characters occur only in double quotes, where YAML has the escapes of JSON.
    chunk += printableJson(part);
    if (chunk.length < CHUNK_LENGTH) continue;
    yield chunk;
    chunk = '';
  }
  yield `${chunk}\n`;
}

function whyNotNested(keys: ReadonlyMap<string, string>): string | undefined {
  for (const [key, value] of keys) {
    const [root, ...segments] = key.split('/');
    if (root !== '') return `the key ${goQuote(key)} doesn't begin with a slash`;
    if (hasLoneBytes(key)) return `the key ${goQuote(key)} isn't UTF-8`;
    if (hasLoneBytes(value)) return `the value of ${goQuote(key)} isn't UTF-8`;
    if (segments.length > MAX_NESTED_SEGMENTS || segments.some((segment) => /^\.{0,2}$/.test(segment)))
      return `the key ${goQuote(key)} isn't a plain path`;
    const parent = ancestorIn(keys, key);
    if (parent !== undefined) return `the key ${goQuote(parent)} has both a value and children`;
  }
  return undefined;
}

/** A list or a map that isn't empty. Its entries are created on demand, because a tree of all keys would double the memory. */
type Collection = () => { readonly isList: boolean; readonly entries: Iterable<Entry> };
/** The name means nothing in a list. */
type Entry = readonly [name: string, value: Collection | string];

function nestedForm(keys: ReadonlyMap<string, string>): Collection {
  const sorted = [...keys.keys()].sort();

  /** The entries of the sorted keys from `start` up to `end`, whose first `offset` characters name their directory. */
  function* entriesOf(start: number, end: number, offset: number): Generator<Entry, void> {
    for (let at = start; at < end;) {
      const first = at++;
      const key = sorted[first] ?? '';
      const path = key.slice(0, key.indexOf('/', offset) + 1);
      if (path === '') {
        yield [key.slice(offset), keys.get(key) ?? ''];
        continue;
      }
      while (sorted[at]?.startsWith(path)) at++;
      yield [path.slice(offset, -1), directory(first, at, path.length)];
    }
  }

  /** Numbered entries come first, in the order of their numbers. */
  function directory(start: number, end: number, offset: number): Collection {
    return () => {
      const numbered: Record<string, Entry> = {};
      let hasNames = false;
      for (const entry of entriesOf(start, end, offset)) {
        if (NUMBER.test(entry[0])) numbered[entry[0]] = entry;
        else hasNames = true;
      }
      function* entries(): Generator<Entry, void> {
        yield* Object.values(numbered);
        for (const entry of entriesOf(start, end, offset)) if (!NUMBER.test(entry[0])) yield entry;
      }
      // A list at the top would be the flat form.
      return { isList: offset > 1 && !hasNames && itemsOfList(numbered) !== undefined, entries: entries() };
    };
  }

  return directory(0, sorted.length, 1);
}

function flatForm(keys: ReadonlyMap<string, string>): Collection {
  const field = (name: string, text: string): Entry =>
    hasLoneBytes(text) ? [`${name}_base64`, bytesOf(text).toString('base64')] : [name, text];
  function* entries(): Generator<Entry, void> {
    for (const [key, value] of keys)
      yield ['', () => ({ isList: false, entries: [field('key', key), field('value', value)] })];
  }
  return () => ({ isList: true, entries: entries() });
}

/** `newline` is a line break with the indentation of the collection. */
function* jsonParts(collection: Collection, newline: string): Generator<string, void> {
  const { isList, entries } = collection();
  const [open, close] = isList ? '[]' : '{}';
  const inner = `${newline}  `;
  let separator = open;
  for (const [name, entry] of entries) {
    yield `${separator}${inner}${isList ? '' : `${JSON.stringify(name)}: `}`;
    if (typeof entry === 'string') yield JSON.stringify(entry);
    else yield* jsonParts(entry, inner);
    separator = ',';
  }
  yield `${newline}${close}`;
}

/** Like {@link jsonParts}. The library for YAML can only write a whole document, for which it needs ten times its size. */
function* yamlParts(collection: Collection, newline: string): Generator<string, void> {
  const inner = `${newline}  `;
  const { isList, entries } = collection();
  let separator = '';
  for (const [name, entry] of entries) {
    const text = yamlText(name);
    if (isList) yield `${separator}- `;
    else if (text.length > MAX_IMPLICIT_NAME) yield `${separator}? ${text}${newline}: `;
    else yield `${separator}${text}:${typeof entry === 'string' ? ' ' : inner}`;
    if (typeof entry !== 'string') yield* yamlParts(entry, inner);
    else yield isBlock(entry) ? yamlBlock(entry, inner) : yamlText(entry);
    separator = newline;
  }
}

function yamlText(text: string): string {
  return isPlain(text) ? text : JSON.stringify(text);
}

function yamlBlock(text: string, newline: string): string {
  const lines = text.trimEnd().split('\n');
  return `${text.endsWith('\n') ? '|' : '|-'}${lines.map((line) => (line === '' ? '\n' : newline + line)).join('')}`;
}

/** Whether a text means the same without quotes, also to other parsers. `yes`, `0777` and `22:22` don't. */
function isPlain(text: string): boolean {
  return /^(?:0|[1-9]\d{0,14}|[a-z/](?:[\w./:@-]*[\w/])?)$/i.test(text) && plainScalar(text) === text;
}

/** Whether a text has several lines that a block shows faithfully: none has invisible characters or ends with a space. */
function isBlock(text: string): boolean {
  return (
    /^\S.*\n/.test(text) && !/[^\S\n]$/m.test(text) && !text.endsWith('\n\n') && printable(text) === text
  );
}
