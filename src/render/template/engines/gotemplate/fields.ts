import { structFields } from '../../fmt/format.js';
import { formatTimeLayout } from '../../fmt/time.js';
import { isMap, KeyValue, SrvRecord, type Time, type Value } from '../../values.js';
import type { GoRun } from './run.js';
import { formatValueType, type GoFunction, goFunction } from './signature.js';

/**
 * Evaluates `.Name`: a struct's field, a map's entry (undefined if missing), or a method of a time without arguments.
 * `boxed` says whether Go would hold the receiver in an `interface {}`, which changes only the error message.
 */
export function evaluateField(run: GoRun, receiver: Value, name: string, boxed: boolean): Value {
  if (receiver === undefined) return undefined;
  if (receiver === null) return run.fail(`nil pointer evaluating interface {}.${name}`);
  if (receiver instanceof KeyValue) {
    if (name === 'Key') return receiver.key;
    if (name === 'Value') return receiver.value;
  } else if (receiver instanceof SrvRecord) {
    const field = structFields(receiver).find(([fieldName]) => fieldName === name);
    if (field !== undefined) return field[1];
  } else if (isMap(receiver)) {
    return Object.hasOwn(receiver, name) ? receiver[name] : undefined;
  }
  return run.fail(`can't evaluate field ${name} in type ${formatValueType(receiver, boxed)}`);
}

/** Returns Go's error for passing arguments to a field; undefined if the receiver has no such field. */
export function argumentsError(receiver: Value, name: string): string | undefined {
  if (receiver instanceof KeyValue || receiver instanceof SrvRecord) {
    if (receiver instanceof KeyValue && name !== 'Key' && name !== 'Value') return undefined;
    return `${name} has arguments but cannot be invoked as function`;
  }
  return isMap(receiver) ? `${name} is not a method but has arguments` : undefined;
}

/** The methods of Go's time.Time that are useful in a file. The receiver precedes the arguments. */
export const timeMethods: ReadonlyMap<string, GoFunction> = new Map(
  [
    method('Format', (time, layout) => formatTimeLayout(time.unixMs, layout), true),
    method('String', (time) => formatTimeLayout(time.unixMs, '2006-01-02 15:04:05.999999999 -0700 MST')),
    method('Unix', (time) => Math.floor(time.unixMs / 1000)),
    method('UnixMilli', (time) => time.unixMs),
    method('UnixNano', (time) => BigInt(time.unixMs) * 1_000_000n),
    method('Year', (time) => Number(formatTimeLayout(time.unixMs, '2006'))),
    method('Month', (time) => formatTimeLayout(time.unixMs, 'January')),
    method('Day', (time) => Number(formatTimeLayout(time.unixMs, '2'))),
    method('Weekday', (time) => formatTimeLayout(time.unixMs, 'Monday')),
    method('YearDay', (time) => Number(formatTimeLayout(time.unixMs, '002'))),
    method('Hour', (time) => Number(formatTimeLayout(time.unixMs, '15'))),
    method('Minute', (time) => Number(formatTimeLayout(time.unixMs, '4'))),
    method('Second', (time) => Number(formatTimeLayout(time.unixMs, '5'))),
    method('Nanosecond', (time) => (((time.unixMs % 1000) + 1000) % 1000) * 1_000_000),
    method('UTC', (time) => time),
    method('Local', (time) => time),
  ].map((entry) => [entry.name, entry]),
);

function method(name: string, body: (time: Time, layout: string) => Value, hasLayout = false): GoFunction {
  return goFunction(name, hasLayout ? ['string'] : [], (_, [time, layout]) =>
    body(time as Time, layout as string),
  );
}
