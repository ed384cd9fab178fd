import { compareBytes } from '../../../../lib/text/index.ts';
import { typeName } from '../../../fmt/format.ts';
import { sprintf } from '../../../fmt/printf.ts';
import { FunctionError } from '../../../function.ts';
import { NUMBERS_AS_TEXT } from '../../../functions/logic.ts';
import { isDecimal } from '../../../functions/numbers.ts';
import { phrase, plain } from '../../../phrase.ts';
import { Complex128, Float64, isAbsent, KvPair, SrvRecord, Time, Uint, type Value } from '../../../values.ts';
import { type GoFunction, goFunction, INT_HINT } from '../signature.ts';

/** Maximum length of a value in an error message. */
const MAX_SHOWN_LENGTH = 1_000_000;

/** The kinds that Go's comparison functions distinguish. */
type GoKind = 'bool' | 'complex' | 'int' | 'float' | 'string' | 'uint' | 'invalid';

function basicKind(value: Value): GoKind {
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'string') return 'string';
  if (typeof value === 'bigint') return 'int';
  if (typeof value === 'number') return Number.isInteger(value) ? 'int' : 'float';
  if (value instanceof Float64) return 'float';
  if (value instanceof Uint) return 'uint';
  return value instanceof Complex128 ? 'complex' : 'invalid';
}

function numericValue(value: Value): number | bigint {
  if (value instanceof Float64 || value instanceof Uint) return value.value;
  return value as number | bigint;
}

function equal(a: Value, b: Value): boolean {
  const kind = basicKind(a);
  const otherKind = basicKind(b);
  if (kind !== otherKind) {
    if (isInteger(kind) && isInteger(otherKind)) return sameNumber(a, b);
    if (isAbsent(a) || isAbsent(b)) return false;
    throw incompatibleTypes(kind, otherKind);
  }
  if (kind === 'string' || kind === 'bool') return a === b;
  if (kind === 'complex') {
    return (
      a instanceof Complex128 && b instanceof Complex128 && a.real === b.real && a.imaginary === b.imaginary
    );
  }
  return kind === 'invalid' ? sameStruct(a, b) : sameNumber(a, b);
}

function incompatibleTypes(...kinds: readonly GoKind[]): FunctionError {
  const isConvertible = kinds.includes('int') && (kinds.includes('float') || kinds.includes('string'));
  return new FunctionError(phrase`incompatible types for comparison${plain(isConvertible ? INT_HINT : '')}`);
}

/** Structs are equal if their fields are. Lists and maps can only be compared with nil. */
function sameStruct(a: Value, b: Value): boolean {
  if (isAbsent(a) || isAbsent(b)) return isAbsent(a) && isAbsent(b);
  if (reflectKind(a) !== reflectKind(b)) {
    const shown = sprintf('%s: %s, %s: %v', [a, typeName(a), typeName(b), b], undefined, MAX_SHOWN_LENGTH);
    throw new FunctionError(phrase`non-comparable types ${shown.text}`);
  }
  if (a instanceof KvPair && b instanceof KvPair) return a.key === b.key && a.value === b.value;
  if (a instanceof Time && b instanceof Time) return a.unixMs === b.unixMs;
  if (a instanceof SrvRecord) return a === b;
  throw new FunctionError(
    phrase`non-comparable type ${sprintf('%s', [b], undefined, MAX_SHOWN_LENGTH).text}: ${plain(typeName(b))}`,
  );
}

/** Returns Go's reflect kind of a value that isn't of a basic type. */
function reflectKind(value: Value): string {
  if (value instanceof KvPair || value instanceof Time) return 'struct';
  if (value instanceof SrvRecord) return 'pointer';
  return Array.isArray(value) ? 'slice' : 'map';
}

function isInteger(kind: GoKind): boolean {
  return kind === 'int' || kind === 'uint';
}

function sameNumber(a: Value, b: Value): boolean {
  // A number and a bigint are never equal, because only safe integers are stored as numbers.
  return numericValue(a) === numericValue(b);
}

function less(a: Value, b: Value): boolean {
  const kind = basicKind(a);
  const otherKind = basicKind(b);
  if (kind === 'invalid' || otherKind === 'invalid')
    throw new FunctionError(phrase`invalid type for comparison`);
  if (kind !== otherKind && !(isInteger(kind) && isInteger(otherKind))) {
    throw incompatibleTypes(kind, otherKind);
  }
  if (kind === 'bool' || kind === 'complex') throw new FunctionError(phrase`invalid type for comparison`);
  if (typeof a === 'string' && typeof b === 'string') return compareBytes(a, b) < 0;
  return numericValue(a) < numericValue(b);
}

const lessOrEqual = (a: Value, b: Value): boolean => less(a, b) || equal(a, b);

/** Numbers that are compared as text are reported whichever they are, so that no later number is the first to fail. */
function ordering(name: string, compare: (a: Value, b: Value) => boolean): GoFunction {
  return goFunction(name, ['value', 'value'], (run, [a, b]) => {
    const result = compare(a, b);
    if (!isDecimal(a) || !isDecimal(b)) return result;
    const message = `${name}: ${NUMBERS_AS_TEXT}`;
    if (result === compare(new Float64(Number(a)), new Float64(Number(b)))) run.reportWarning(message);
    else run.reportMistake(message);
    return result;
  });
}

export const compareBuiltins = [
  goFunction('eq', ['value', 'value...'], (_, args) => {
    if (args.length === 1) throw new FunctionError(phrase`missing argument for comparison`);
    return args.some((arg, index) => index > 0 && equal(args[0], arg));
  }),
  goFunction('ne', ['value', 'value'], (_, [a, b]) => !equal(a, b)),
  ordering('lt', less),
  ordering('le', lessOrEqual),
  ordering('gt', (a, b) => !lessOrEqual(a, b)),
  ordering('ge', (a, b) => !less(a, b)),
];
