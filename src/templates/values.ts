import { truncated } from '../lib/text/index.ts';

/**
 * The values in templates, shared by both engines. Go's int is an {@link Int} and its float64 a {@link Float64}, so
 * that `.tmpl` prints 1000000 from JSON as 1e+06 but from `atoi` as 1000000. Handlebars doesn't distinguish the two.
 * A bigint is a whole number beyond 2^53. {@link Uint} and {@link Complex128} occur only in Go templates.
 */
export type Value =
  | undefined
  | null
  | string
  | number
  | bigint
  | boolean
  | Float64
  | Uint
  | Complex128
  | Time
  | KvPair
  | SrvRecord
  | readonly Value[]
  | ValueMap;

/** A map without a prototype, so that a key such as `constructor` finds nothing. */
export interface ValueMap {
  readonly [key: string]: Value;
}

/** A 64-bit integer: a number if that is exact, otherwise a bigint. */
export type Int = number | bigint;

export function normalizeInt(value: bigint): Int {
  return value >= Number.MIN_SAFE_INTEGER && value <= Number.MAX_SAFE_INTEGER ? Number(value) : value;
}

/** A byte of a string (uint8), or a port of an SRV record (uint16). */
export class Uint {
  readonly value: number;
  readonly bits: 8 | 16;

  constructor(value: number, bits: 8 | 16) {
    this.value = value;
    this.bits = bits;
  }
}

/** A complex number, such as the literal `2i`. */
export class Complex128 {
  readonly real: number;
  readonly imaginary: number;

  constructor(real: number, imaginary: number) {
    this.real = real;
    this.imaginary = imaginary;
  }
}

/** A floating-point number; numbers in JSON are of this type, except for long whole ones in Handlebars. */
export class Float64 {
  readonly value: number;

  constructor(value: number) {
    this.value = value;
  }
}

/** A point in time, in Unix milliseconds. Printed in UTC. */
export class Time {
  readonly unixMs: number;

  constructor(unixMs: number) {
    this.unixMs = unixMs;
  }
}

/** A key and its value. Templates can access only these two fields. */
export class KvPair {
  readonly key: string;
  readonly value: string;

  constructor(key: string, value: string) {
    this.key = key;
    this.value = value;
  }
}

/** A DNS SRV record, as returned by `lookupSRV`. */
export class SrvRecord {
  readonly target: string;
  readonly port: number;
  readonly priority: number;
  readonly weight: number;

  constructor(target: string, port: number, priority: number, weight: number) {
    this.target = target;
    this.port = port;
    this.priority = priority;
    this.weight = weight;
  }
}

/**
 * A value in which some text is the template's own, or has been encoded. Only the engines handle it: functions get the
 * real value. See syntax/tracing.ts.
 */
export class Traced {
  readonly value: Value;
  /** For a text, its marked text, unless it is own. For a list or map, a copy in which the traced texts are `Traced`. */
  readonly shadow: Value;
  /** Whether nothing in it comes from outside the template. */
  readonly isOwn: boolean;

  constructor(value: Value, shadow: Value, isOwn = false) {
    this.value = value;
    this.shadow = shadow;
    this.isOwn = isOwn;
  }

  static own(text: string): Traced {
    return new Traced(text, text, true);
  }

  /** Joins a value with what stands for it in a shadow. */
  static of(value: Value, shadow: unknown, isOwn = false): Operand {
    if (shadow instanceof Traced) return shadow.value === value ? shadow : value;
    const hasItems = shadow !== value && (isList(value) || isMap(value)) && typeof shadow === 'object';
    return hasItems ? new Traced(value, shadow as Value, isOwn) : value;
  }
}

/** What an expression of a template evaluates to. */
export type Operand = Value | Traced;

export function realValue<Data>(operand: Data | Traced): Data | Value {
  return operand instanceof Traced ? operand.value : operand;
}

export function traceOf(operand: unknown): Traced | undefined {
  return operand instanceof Traced ? operand : undefined;
}

/** Returns `item`, which `holder` has under `key`, with its trace. */
export function itemOf<Data>(holder: unknown, key: string | number, item: Data): Data | Traced {
  if (!(holder instanceof Traced) || typeof holder.shadow !== 'object') return item;
  return Traced.of(item as Value, (holder.shadow as ValueMap)[key], holder.isOwn) as Data | Traced;
}

export function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}

const GO_TYPE = Symbol("a list's type in Go");

/** Marks a list as one of Go's typed slices, such as `[]string`. Go templates distinguish them; Handlebars doesn't. */
export function typedList(type: string, list: readonly Value[]): readonly Value[] {
  (list as { [GO_TYPE]?: string })[GO_TYPE] = type;
  return list;
}

/** Returns a list's type in Go. */
export function listType(list: readonly Value[]): string {
  return (list as { [GO_TYPE]?: string })[GO_TYPE] ?? '[]interface {}';
}

/** Whether a value is a map, from `map`, `dict` or JSON, and not a pair. */
export function isMap(value: Value): value is ValueMap {
  return (
    typeof value === 'object' &&
    value !== null &&
    !isList(value) &&
    !(value instanceof KvPair) &&
    !(value instanceof Traced) &&
    !(value instanceof Float64) &&
    !(value instanceof Time) &&
    !(value instanceof SrvRecord) &&
    !(value instanceof Uint) &&
    !(value instanceof Complex128)
  );
}

export function isAbsent(value: Value): value is undefined | null {
  return value === undefined || value === null;
}

export function newMap(entries: Iterable<readonly [string, Value]>): ValueMap {
  const map: Record<string, Value> = Object.create(null);
  for (const [key, value] of entries) map[key] = value;
  return map;
}

/** Whether a value counts as true in a condition. As in Go, false, 0, absent and empty values don't. */
export function isTruthy(value: Value): boolean {
  if (value instanceof Float64 || value instanceof Uint) return value.value !== 0;
  if (value instanceof Complex128) return value.real !== 0 || value.imaginary !== 0;
  if (isList(value)) return value.length > 0;
  if (isMap(value)) return Object.keys(value).length > 0;
  return Boolean(value);
}

/** Whether functions such as `default` take a value for empty. In Go, as in Sprig, that includes 0 and false. */
export function isEmpty(value: Value, language: 'handlebars' | 'go'): boolean {
  const isNumberOrBoolean =
    typeof value === 'number' || value instanceof Float64 || typeof value === 'boolean';
  return !isTruthy(value) && (language === 'go' || !isNumberOrBoolean);
}

/** Maximum length of a string in an error message, because the string may be long or a secret. */
const MAX_SHOWN_LENGTH = 40;

/** Describes a value for error messages: `the text "x"`, `a list`, `the number 3`. */
export function describeValue(value: Value): string {
  if (isAbsent(value)) return 'absent';
  if (typeof value === 'string') return `the text ${JSON.stringify(truncated(value, MAX_SHOWN_LENGTH))}`;
  if (typeof value === 'number' || typeof value === 'bigint') return `the number ${value}`;
  if (typeof value === 'boolean') return `the boolean ${value}`;
  if (value instanceof Float64 || value instanceof Uint) return `the number ${value.value}`;
  if (value instanceof Complex128) return 'a complex number';
  if (value instanceof Time) return 'a time';
  if (value instanceof KvPair) return `the pair of ${JSON.stringify(truncated(value.key, MAX_SHOWN_LENGTH))}`;
  if (value instanceof SrvRecord) return 'a service record';
  if (isList(value)) return 'a list';
  return 'a map';
}
