import { loadPackage } from '../../../lib/index.js';
import { MAX_INTEGER_DIGITS, parseLongInteger } from '../../../lib/text/index.js';
import { sortedEntries, structFields } from '../fmt/format.js';
import { type FunctionContext, FunctionError } from '../function.js';
import { phrase, plain } from '../phrase.js';
import {
  Float64,
  isList,
  isMap,
  KvPair,
  newMap,
  normalizeInt,
  SrvRecord,
  Time,
  Uint,
  type Value,
} from '../values.js';

type YamlModule = typeof import('yaml');

/** Loaded on first use, because it takes 30 ms of a one-shot run. */
function loadYaml(): YamlModule {
  return loadPackage('yaml');
}

/** Maximum number of values in one text, where each alias counts as everything that it refers to. */
const MAX_VALUES = 1_000_000;

/** Maximum nesting of lists and maps, because an anchor may contain itself. */
const MAX_DEPTH = 100;

const INTEGER_LIMIT = 10n ** BigInt(MAX_INTEGER_DIGITS);

/** Parses YAML. Whole numbers become ints, in Go only up to 2^53, and others floats; all map keys become text. */
export function unmarshalYaml(context: FunctionContext, text: string): Value {
  const yaml = loadYaml();
  const document = yaml.parseDocument(text, { intAsBigInt: context.language !== 'go' });
  const [error] = document.errors;
  if (error !== undefined)
    throw new FunctionError(phrase`yaml: ${(error.message.split('\n')[0] ?? '').replace(/:$/, '')}`);
  return convertDocument(context, yaml, document.contents);
}

/** Converts the library's nodes to values, in document order. */
function convertDocument(context: FunctionContext, yaml: YamlModule, root: unknown): Value {
  /** The value of each anchor; a later anchor replaces an earlier one with the same name. */
  const anchors = new Map<string, unknown>();
  let count = 0;

  function convert(node: unknown, depth: number): Value {
    context.tick();
    if (++count > MAX_VALUES) throw new FunctionError(phrase`yaml: more than ${plain(MAX_VALUES)} values`);
    if (depth > MAX_DEPTH) throw new FunctionError(phrase`yaml: more than ${plain(MAX_DEPTH)} levels`);
    if (yaml.isAlias(node)) {
      if (!anchors.has(node.source))
        throw new FunctionError(phrase`yaml: unknown anchor '${node.source}' referenced`);
      return convert(anchors.get(node.source), depth + 1);
    }
    if (yaml.isNode(node) && 'anchor' in node && node.anchor !== undefined) anchors.set(node.anchor, node);
    if (yaml.isSeq(node)) return node.items.map((item) => convert(item, depth + 1));
    if (yaml.isScalar(node)) return convertScalar(context, node.value, node.source);
    return yaml.isMap(node) ? convertMap(node.items, depth + 1) : null;
  }

  function convertMap(
    items: readonly { readonly key: unknown; readonly value: unknown }[],
    depth: number,
  ): Value {
    const entries: [string, Value][] = [];
    /** Entries from `<<: *base`, which only fill in missing keys. */
    const merged: [string, Value][] = [];
    for (const { key, value } of items) {
      if (!yaml.isScalar(key))
        throw new FunctionError(phrase`yaml: a key that is a list or a map is not supported`);
      const name = key.source ?? String(key.value);
      const item = convert(value, depth);
      if (name !== '<<') entries.push([name, item]);
      else
        for (const base of isList(item) ? item : [item])
          if (isMap(base)) merged.push(...Object.entries(base));
    }
    return newMap([...merged.reverse(), ...entries]);
  }

  return convert(root, 0);
}

function convertScalar({ language }: FunctionContext, value: unknown, source: string | undefined): Value {
  if (typeof value === 'number') {
    // The library takes a whole number that ends with `.0` for a float.
    const long = language === 'go' ? undefined : parseLongInteger(source ?? '');
    if (long !== undefined) return long;
    const isInteger = Number.isSafeInteger(value) && !/[.eE]/.test(source?.replace(/^0x.*/i, '') ?? '');
    return isInteger ? value : new Float64(value);
  }
  if (typeof value === 'bigint') {
    if ((value < 0 ? -value : value) < INTEGER_LIMIT) return normalizeInt(value);
    throw new FunctionError(
      phrase`yaml: a number has more than ${plain(MAX_INTEGER_DIGITS)} digits: put it in quotes`,
    );
  }
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  return null;
}

/** Writes a value as YAML, with sorted keys. */
export function marshalYaml(context: FunctionContext, value: Value): string {
  let size = 0;
  const toPlain = (item: Value): unknown => {
    context.tick();
    context.reserve(++size);
    if (item instanceof Float64 || item instanceof Uint) return item.value;
    if (item instanceof Time) return new Date(item.unixMs).toISOString();
    if (isList(item)) return item.map(toPlain);
    if (item instanceof KvPair || item instanceof SrvRecord) {
      return new Map(structFields(item).map(([name, field]) => [name.toLowerCase(), toPlain(field)]));
    }
    if (typeof item === 'object' && item !== null) {
      return new Map(sortedEntries(item).map(([name, field]) => [name, toPlain(field)]));
    }
    return item ?? null;
  };
  const text = loadYaml().stringify(toPlain(value), {
    aliasDuplicateObjects: false,
    // Many parsers implement YAML 1.1, where a plain `on` is true and 12:30 is a number, so such strings are quoted.
    compat: 'yaml-1.1',
    indentSeq: false,
    lineWidth: 0,
  });
  context.reserve(text.length);
  // Only the final line break: `trim` would also remove a text's no-break spaces.
  return text.slice(0, -1);
}
