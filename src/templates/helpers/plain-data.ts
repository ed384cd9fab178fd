// Converts between the values of templates and the plain JavaScript data of own helpers.

import { types } from 'node:util';
import { type FunctionContext, FunctionError } from '../function.ts';
import { useWhole } from '../key-copies.ts';
import { phrase, plain } from '../phrase.ts';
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
} from '../values.ts';

/** Maximum nesting of a result, which may contain itself. */
const MAX_DEPTH = 100;

/** Returns a copy, so that a helper can't change what the template reads later, as with `sort()`. */
export function toPlain(value: Value): unknown {
  if (value instanceof Float64 || value instanceof Uint) return value.value;
  if (value instanceof Time) return new Date(value.unixMs);
  // Pairs and records keep their class, so that `.Key` works in Go after a helper has filtered them.
  if (value instanceof KvPair) return new KvPair(value.key, value.value);
  if (value instanceof SrvRecord)
    return new SrvRecord(value.target, value.port, value.priority, value.weight);
  useWhole(value);
  if (isList(value)) return value.map(toPlain);
  if (!isMap(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, toPlain(field)]));
}

/** @throws {FunctionError} If the result of a helper isn't data. The message never quotes it. */
export function fromPlain(context: Pick<FunctionContext, 'tick'>, data: unknown, depth = 0): Value {
  context.tick();
  if (data === undefined || data === null || typeof data === 'string' || typeof data === 'boolean')
    return data;
  if (typeof data === 'bigint') return normalizeInt(data);
  if (typeof data === 'number') {
    if (!Number.isFinite(data)) throw new FunctionError(phrase`it has returned ${data}: check its arguments`);
    return Number.isSafeInteger(data) ? data + 0 : new Float64(data);
  }
  if (data instanceof KvPair || data instanceof SrvRecord) return data;
  if (types.isDate(data) && !Number.isNaN(data.getTime())) return new Time(data.getTime());
  if (types.isPromise(data)) {
    // An unhandled rejection would end the thread.
    data.catch(() => undefined);
    throw new FunctionError(phrase`it has returned a promise, but helpers must be synchronous`);
  }
  if (depth > MAX_DEPTH) throw new FunctionError(phrase`its result has more than ${plain(MAX_DEPTH)} levels`);
  if (Array.isArray(data)) return Array.from(data, (item) => fromPlain(context, item, depth + 1));
  const type = Object.prototype.toString.call(data).slice('[object '.length, -1);
  if (type !== 'Object')
    throw new FunctionError(
      phrase`it has returned a value of the type ${type}: expected text, a number, a boolean, an array or a plain object`,
    );
  return newMap(
    Object.entries(data).map(([name, field]) => [name, fromPlain(context, field, depth + 1)] as const),
  );
}
