import { DocumentError, readYaml, type Unquoted } from '../../lib/documents/index.ts';
import { loadPackage } from '../../lib/index.ts';
import { MAX_INTEGER_DIGITS, parseLongInteger } from '../../lib/text/index.ts';
import { sortedEntries, structFields } from '../fmt/format.ts';
import { type FunctionContext, FunctionError } from '../function.ts';
import { phrase, plain } from '../phrase.ts';
import { Float64, isList, KvPair, normalizeInt, SrvRecord, Time, Uint, type Value } from '../values.ts';
import { documentValue } from './document.ts';

// The unquoted values of YAML 1.2's core schema.
const BOOLEAN = /^(?:true|True|TRUE|false|False|FALSE)$/;
const INTEGER = /^(?:[-+]?\d+|0o[0-7]+|0x[\da-fA-F]+)$/;
const FLOAT = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/;
const NOT_FINITE = /^(?:[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;

/** Parses YAML. Whole numbers become ints, in Go only up to 2^53, and others floats; all map keys become text. */
export function unmarshalYaml(context: FunctionContext, text: string): Value {
  try {
    const { root, ignored } = readYaml(text, () => context.tick());
    if (ignored !== undefined) throw ignored;
    return documentValue(root, context, (value) => scalarValue(context, value));
  } catch (error) {
    if (!(error instanceof DocumentError)) throw error;
    const { message, position } = error;
    const place = position === undefined ? '' : ` at line ${position.line}, column ${position.column}`;
    throw new FunctionError(phrase`yaml: ${message + place}`, { cause: error });
  }
}

function scalarValue({ language }: FunctionContext, { text }: Unquoted): Value {
  if (BOOLEAN.test(text)) return text.toLowerCase() === 'true';
  if (NOT_FINITE.test(text)) return new Float64(Number(text.replace(/\.inf/i, 'Infinity')));
  if (INTEGER.test(text)) {
    if (language === 'go')
      return Number.isSafeInteger(Number(text)) ? Number(text) : new Float64(Number(text));
    if (text.length <= MAX_INTEGER_DIGITS) return normalizeInt(BigInt(text));
    throw new FunctionError(
      phrase`yaml: a number has more than ${plain(MAX_INTEGER_DIGITS)} digits: put it in quotes`,
    );
  }
  if (!FLOAT.test(text)) return text;
  // A long whole number may end with `.0`.
  return (language === 'go' ? undefined : parseLongInteger(text)) ?? new Float64(Number(text));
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
  const text = loadPackage('yaml').stringify(toPlain(value), {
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
