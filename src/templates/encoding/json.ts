import { type Data, DocumentError, JsonError, readJson, Unquoted } from '../../lib/documents/index.ts';
import {
  bytesOf,
  byteText,
  findJsonSyntaxError,
  goJsonString,
  parseLongInteger,
  wellFormed,
  withoutByteOrderMark,
} from '../../lib/text/index.ts';
import { sortedEntries, structFields } from '../fmt/format.ts';
import { type FunctionContext, FunctionError } from '../function.ts';
import { phrase, plain } from '../phrase.ts';
import {
  Complex128,
  describeValue,
  Float64,
  isAbsent,
  isList,
  KvPair,
  SrvRecord,
  Time,
  Uint,
  type Value,
} from '../values.ts';
import { documentValue } from './document.ts';

/**
 * Parses JSON. Numbers become {@link Float64}, and objects become maps without a prototype. `kind` is the expected
 * type, although null is always accepted. In Go templates, errors match those of Go. In Handlebars, whole numbers
 * beyond 2^53 become bigints.
 */
export function unmarshalJson(text: string, context: ParseContext, kind?: 'object' | 'array'): Value {
  const { language } = context;
  const root = readRoot(text, context);
  const actualKind = kindOf(root);
  const value = documentValue(root, context, (literal) => literalValue(literal, context));
  if (kind === undefined || actualKind === kind || actualKind === 'null') return value;
  if (language === 'go') {
    const type = kind === 'object' ? 'map[string]interface {}' : '[]interface {}';
    throw new FunctionError(
      phrase`json: cannot unmarshal ${plain(actualKind)} into Go value of type ${type}`,
    );
  }
  throw new FunctionError(phrase`a JSON ${plain(kind)} was expected, not ${describeValue(value)}`);
}

/** Converts a byte offset to a position such as ` at line 1, column 6`, which counts characters from 1. */
function describePosition(text: string, offset: number | undefined): string {
  if (offset === undefined) return ': unexpected end of input';
  const before = byteText(bytesOf(text).subarray(0, offset)).split('\n');
  return ` at line ${before.length}, column ${Array.from(before.at(-1) ?? '').length + 1}`;
}

type ParseContext = Pick<FunctionContext, 'language' | 'tick'>;

function readRoot(text: string, context: ParseContext): Data {
  try {
    // As in Go, invalid characters are replaced with U+FFFD, and a repeated name has its last value.
    return readJson(wellFormed(text), () => context.tick()).root;
  } catch (cause) {
    if (!(cause instanceof DocumentError)) throw cause;
    if (!(cause instanceof JsonError)) throw new FunctionError(phrase`${plain(cause.message)}`, { cause });
    const json = withoutByteOrderMark(text);
    const { message, at } = findJsonSyntaxError(json);
    // The message contains only the position, because the text may be a secret.
    throw new FunctionError(
      context.language === 'go'
        ? message
        : phrase`not valid JSON${{ text: describePosition(json, at), summary: '' }}`,
      { cause },
    );
  }
}

/** The name that Go uses for a JSON value's type. */
function kindOf(data: Data): string {
  if (typeof data === 'string') return 'string';
  if (!(data instanceof Unquoted)) return Array.isArray(data) ? 'array' : 'object';
  if (data.isNull) return 'null';
  return data.text === 'true' || data.text === 'false' ? 'bool' : 'number';
}

function literalValue({ text }: Unquoted, { language }: ParseContext): Value {
  if (text === 'true' || text === 'false') return text === 'true';
  const long = language === 'go' ? undefined : parseLongInteger(text);
  if (long !== undefined) return long;
  const number = Number(text);
  if (Number.isFinite(number)) return new Float64(number);
  throw new FunctionError(phrase`json: cannot unmarshal number into Go value of type float64`);
}

/** Writes JSON like Go's json.Marshal: keys are sorted, and `<`, `>`, `&` and line separators are escaped. */
export function marshalJson(context: FunctionContext, value: Value, indent = ''): string {
  return write(value, indent, '\n', sizeCounter(context));
}

/**
 * Returns a function that passes the parts of a text through, and counts them against the limits of the render: small
 * values that contain one another many times can produce huge output.
 */
export function sizeCounter(context: FunctionContext): (text: string) => string {
  let size = 0;
  return (text) => {
    size += text.length;
    context.reserve(size);
    context.tick();
    return text;
  };
}

function write(value: Value, indent: string, newline: string, count: (text: string) => string): string {
  if (isAbsent(value)) return 'null';
  if (typeof value === 'string') return goJsonString(value);
  if (typeof value === 'number') return formatNumber(value);
  if (typeof value === 'boolean' || typeof value === 'bigint') return String(value);
  if (value instanceof Float64 || value instanceof Uint) return formatNumber(value.value);
  if (value instanceof Complex128) throw new FunctionError(phrase`json: unsupported type: complex128`);
  if (value instanceof Time)
    return goJsonString(new Date(value.unixMs).toISOString().replace(/\.?0*Z$/, 'Z'));
  const inner = newline + indent;
  const isStruct = value instanceof KvPair || value instanceof SrvRecord;
  const items = isList(value)
    ? value.map((item) => count(write(item, indent, inner, count)))
    : (isStruct ? structFields(value) : sortedEntries(value)).map(
        ([key, item]) =>
          `${goJsonString(key)}:${indent === '' ? '' : ' '}${count(write(item, indent, inner, count))}`,
      );
  const content =
    indent === '' || items.length === 0 ? items.join(',') : inner + items.join(`,${inner}`) + newline;
  return isList(value) ? `[${content}]` : `{${content}}`;
}

/** Like JavaScript, Go uses an exponent below 1e-6 and from 1e21 on; it also writes e-07 as e-7. */
function formatNumber(value: number): string {
  if (!Number.isFinite(value)) throw new FunctionError(phrase`JSON has no number for ${value}`);
  return Object.is(value, -0) ? '-0' : String(value);
}
