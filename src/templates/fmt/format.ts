import { bytesOf, compareBytes, goQuote } from '../../lib/text/index.ts';
import { FunctionError } from '../function.ts';
import { phrase } from '../phrase.ts';
import {
  Complex128,
  Float64,
  isAbsent,
  isList,
  KvPair,
  listType,
  SrvRecord,
  Time,
  Uint,
  type Value,
} from '../values.ts';
import { formatComplex, formatFloat64, formatInt } from './numbers.ts';
import { type FormatSpec, PLAIN, pad } from './spec.ts';
import { formatTime } from './time.ts';

/** Formats a value like `%v`. */
export function formatPlain(value: Value, maxSize = Number.POSITIVE_INFINITY): string {
  if (typeof value === 'string') return value;
  return formatValue(PLAIN, value, { badVerbs: [], remaining: maxSize });
}

/** State while one argument is formatted. */
interface FormatState {
  /** Gets the verbs that don't match their argument, in Go's notation: `%!d(string=x)`. */
  readonly badVerbs: string[];
  /** Number of characters that the argument's remaining elements may produce. */
  remaining: number;
}

/**
 * Formats one argument like Go's fmt package. Throws a FunctionError if lists and maps produce more than the remaining
 * characters: small values that contain one another many times can become huge.
 */
export function formatValue(spec: FormatSpec, value: Value, state: FormatState, depth = 0): string {
  if (depth === 0 && spec.verb === 'T') {
    return pad(spec, isAbsent(value) ? '<nil>' : truncate(spec, typeName(value)));
  }
  if (isAbsent(value)) {
    if (depth > 0) return spec.goSyntax ? 'interface {}(nil)' : '<nil>';
    return spec.verb === 'v' ? pad(spec, '<nil>') : badVerb(spec, value, state, depth);
  }
  const text = formatBasic(spec, value);
  if (text !== null) return text ?? badVerb(spec, value, state, depth);
  if (spec.verb === 'p') return badVerb(spec, value, state, depth);
  if (depth >= MAX_DEPTH) return '…';
  const formatElement = (item: Value): string => {
    const part = formatValue(spec, item, state, depth + 1);
    state.remaining -= part.length + 1;
    if (state.remaining < 0) throw new FunctionError(phrase`a value exceeds the output limit`);
    return part;
  };
  const typePrefix = spec.goSyntax ? typeName(value) : '';
  if (isList(value)) {
    const items = value.map(formatElement);
    return spec.goSyntax ? `${typePrefix}{${items.join(', ')}}` : `[${items.join(' ')}]`;
  }
  if (value instanceof KvPair || value instanceof SrvRecord) {
    const named = spec.fieldNames || spec.goSyntax;
    const fields = structFields(value).map(([name, item]) =>
      named ? `${name}:${formatElement(item)}` : formatElement(item),
    );
    return `${typePrefix}{${fields.join(spec.goSyntax ? ', ' : ' ')}}`;
  }
  const entries = sortedEntries(value as object).map(
    ([name, item]) => `${formatElement(name)}:${formatElement(item)}`,
  );
  return spec.goSyntax ? `${typePrefix}{${entries.join(', ')}}` : `map[${entries.join(' ')}]`;
}

/** Formats a scalar. Returns undefined if the verb is invalid for its type, and null for a list, map or struct. */
function formatBasic(spec: FormatSpec, value: Value): string | undefined | null {
  if (typeof value === 'string') return formatString(spec, value);
  if (typeof value === 'number') {
    return Number.isInteger(value) ? formatInt(spec, value) : formatFloat64(spec, value);
  }
  if (typeof value === 'bigint') return formatInt(spec, value);
  if (typeof value === 'boolean') {
    return spec.verb === 'v' || spec.verb === 't' ? pad(spec, String(value)) : undefined;
  }
  if (value instanceof Float64) return formatFloat64(spec, value.value);
  if (value instanceof Uint) return formatInt(spec, value.value, false);
  if (value instanceof Complex128) return formatComplex(spec, value);
  if (value instanceof Time) return formatString(spec, formatTime(value.unixMs));
  return null;
}

/** Returns the fields of a struct in Go's order. */
export function structFields(value: KvPair | SrvRecord): (readonly [string, Value])[] {
  if (value instanceof KvPair) {
    return [
      ['Key', value.key],
      ['Value', value.value],
    ];
  }
  const { target, port, priority, weight } = value;
  return [
    ['Target', target],
    ['Port', new Uint(port, 16)],
    ['Priority', new Uint(priority, 16)],
    ['Weight', new Uint(weight, 16)],
  ];
}

/** Returns a map's entries, sorted by the bytes of their keys. */
export function sortedEntries(map: object): [string, Value][] {
  return Object.entries(map).sort(([a], [b]) => compareBytes(a, b));
}

function formatString(spec: FormatSpec, value: string): string | undefined {
  const { verb } = spec;
  if (verb === 'q' || (verb === 'v' && spec.goSyntax)) return formatQuoted(spec, truncate(spec, value));
  if (verb === 's' || verb === 'v') return pad(spec, truncate(spec, value));
  return verb === 'x' || verb === 'X' ? formatHex(spec, value) : undefined;
}

function truncate({ precision }: FormatSpec, value: string): string {
  return precision === undefined || value.length <= precision
    ? value
    : Array.from(value.slice(0, 2 * precision))
        .slice(0, precision)
        .join('');
}

function formatQuoted(spec: FormatSpec, value: string): string {
  // Text with control characters, a byte order mark or invalid UTF-8 can't be written between backquotes.
  const raw = spec.sharp && !/[`\p{Cc}\ufeff\ufffd\p{Cs}]/u.test(value.replaceAll('\t', ''));
  return pad(spec, raw ? `\`${value}\`` : goQuote(value, spec.plus));
}

function formatHex(spec: FormatSpec, value: string): string {
  const bytes = bytesOf(value).subarray(0, spec.precision);
  const prefix = spec.sharp && bytes.length > 0 ? '0x' : '';
  const hex = bytes.toString('hex');
  const text = prefix + (spec.space ? hex.replace(/..(?=.)/g, `$& ${prefix}`) : hex);
  return pad(spec, spec.verb === 'X' ? text.toUpperCase() : text);
}

function badVerb(spec: FormatSpec, value: Value, state: FormatState, depth: number): string {
  const text = isAbsent(value)
    ? `%!${spec.verb}(<nil>)`
    : `%!${spec.verb}(${typeName(value)}=${formatValue({ ...spec, verb: 'v' }, value, state, depth)})`;
  state.badVerbs.push(text);
  return text;
}

/** Returns the Go type that the value would have in confd. */
export function typeName(value: Value): string {
  if (isAbsent(value)) return '<nil>';
  if (typeof value === 'string') return 'string';
  if (typeof value === 'number') return Number.isInteger(value) ? 'int' : 'float64';
  if (typeof value === 'bigint') return 'int';
  if (typeof value === 'boolean') return 'bool';
  if (value instanceof Float64) return 'float64';
  if (value instanceof Uint) return `uint${value.bits}`;
  if (value instanceof Complex128) return 'complex128';
  if (value instanceof Time) return 'time.Time';
  if (value instanceof KvPair) return 'memkv.KVPair';
  if (value instanceof SrvRecord) return '*net.SRV';
  return isList(value) ? listType(value) : 'map[string]interface {}';
}

/** Maximum nesting of values, which is safe for the call stack. */
const MAX_DEPTH = 100;
