import { didYouMean } from '../../../lib/text/index.ts';
import { structFields } from '../../fmt/format.ts';
import { formatTimeLayout } from '../../fmt/time.ts';
import { FunctionError } from '../../function.ts';
import { phrase, plain } from '../../phrase.ts';
import { type Int, isMap, KvPair, newMap, type Operand, SrvRecord, Time, type Value } from '../../values.ts';
import { NO_DATA } from './mistakes.ts';
import type { GoRun } from './run.ts';
import { formatValueType, type GoFunction, type GoType, goFunction } from './signature.ts';

/**
 * Evaluates `.Name`: a struct's field, a map's entry (undefined if missing), or a method of a time without arguments.
 * `boxed` says whether Go would hold the receiver in an `interface {}`, which changes only the error message.
 */
export function evaluateField(run: GoRun, receiver: Value, name: string, boxed: boolean): Value {
  if (receiver === undefined) return undefined;
  if (receiver === null) return run.fail(phrase`nil pointer evaluating interface {}.${plain(name)}`);
  if (receiver instanceof KvPair) {
    if (name === 'Key') return receiver.key;
    if (name === 'Value') return receiver.value;
  } else if (receiver instanceof SrvRecord) {
    const field = structFields(receiver).find(([fieldName]) => fieldName === name);
    if (field !== undefined) return field[1];
  } else if (isMap(receiver)) {
    if (Object.hasOwn(receiver, name)) return receiver[name];
    run.missingField = { name, map: receiver };
    return undefined;
  }
  const suggestion = didYouMean(name, fieldNames(receiver));
  return run.fail(
    phrase`can't evaluate field ${plain(name)} in type ${plain(formatValueType(receiver, boxed))}${{ text: suggestion, summary: '' }}`,
  );
}

function fieldNames(receiver: Value): Iterable<string> {
  if (receiver instanceof Time) return timeMethods.keys();
  const isStruct = receiver instanceof KvPair || receiver instanceof SrvRecord;
  return isStruct ? structFields(receiver).map(([name]) => name) : [];
}

/**
 * Returns the receiver for fields of `.` or `$`. In confd, a template starts without data. So it does here, except that
 * `.Env` has the environment, as in dockerize and gomplate.
 */
export function orTopLevel(run: GoRun, data: Operand, [name = '']: readonly string[]): Operand {
  if (data !== undefined) return data;
  if (name === 'Env') return newMap([[name, run.variables]]);
  // The data of an included template may be optional.
  if (run.depth === 1) run.reportMistake(() => NO_DATA + didYouMean(name, ['Env']), run.node);
  return undefined;
}

/** Returns Go's error for passing arguments to a field; undefined if the receiver has no such field. */
export function argumentsError(receiver: Value, name: string): string | undefined {
  if (receiver instanceof KvPair || receiver instanceof SrvRecord) {
    if (receiver instanceof KvPair && name !== 'Key' && name !== 'Value') return undefined;
    return `${name} has arguments but cannot be invoked as function`;
  }
  return isMap(receiver) ? `${name} is not a method but has arguments` : undefined;
}

/** The methods of Go's time.Time that are useful in a file. The receiver precedes the arguments. */
export const timeMethods: ReadonlyMap<string, GoFunction> = new Map(
  [
    method('Format', (time, layout) => formatTimeLayout(time.unixMs, layout as string), ['string']),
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
    method('Add', (time, ns) => checkedTime(time.unixMs + Number(BigInt(ns as Int) / 1_000_000n)), ['int']),
    method('AddDate', addDate, ['int', 'int', 'int']),
    method('After', (time, other) => time.unixMs > (other as Time).unixMs, ['time.Time']),
    method('Before', (time, other) => time.unixMs < (other as Time).unixMs, ['time.Time']),
    method('UTC', (time) => time),
    method('Local', (time) => time),
  ].map((entry) => [entry.name, entry]),
);

function method(
  name: string,
  body: (time: Time, ...args: readonly Value[]) => Value,
  params: readonly GoType[] = [],
): GoFunction {
  return goFunction(name, params, (_, [time, ...args]) => body(time as Time, ...args));
}

/** As in Go, days beyond the end of a month count into the next one. */
function addDate({ unixMs }: Time, ...[years, months, days]: readonly Value[]): Time {
  const date = new Date(unixMs);
  return checkedTime(
    date.setUTCFullYear(
      date.getUTCFullYear() + Number(years),
      date.getUTCMonth() + Number(months),
      date.getUTCDate() + Number(days),
    ),
  );
}

function checkedTime(unixMs: number): Time {
  const year = new Date(unixMs).getUTCFullYear();
  if (year >= 1000 && year <= 9999) return new Time(unixMs);
  throw new FunctionError(phrase`the time is outside the years 1000 to 9999`);
}
