import { typeName } from '../../fmt/format.ts';
import type { ParamType } from '../../function.ts';
import { isList, isMap, listType, newMap, Time, typedList, type Value } from '../../values.ts';
import type { GoRun } from './run.ts';

/**
 * A parameter's type as Go's errors name it. `value` accepts anything, even a missing value (reflect.Value); `list`
 * accepts any slice.
 */
export type GoType =
  | 'string'
  | 'int'
  | 'bool'
  | 'interface {}'
  | 'value'
  | 'time.Time'
  | 'list'
  | '[]string'
  | '[]interface {}'
  | '[]memkv.KVPair'
  | 'map[string]interface {}';

/** A function for Go templates. Its arguments are checked against their types before it runs. */
export interface GoFunction {
  readonly name: string;
  readonly fixed: readonly GoType[];
  /** Type of any number of further arguments; undefined if there can't be any. */
  readonly variadic: GoType | undefined;
  /** Whether it is the user's own. */
  readonly isHelper?: boolean;
  /** What a conversion accepts besides text. */
  readonly parsedTypes?: readonly ParamType[] | undefined;
  /** @throws {FunctionError} Reported as `error calling NAME: …`. */
  run(run: GoRun, args: readonly Value[]): Value;
}

/** Declares a function. As in `define`, a last parameter such as `value...` stands for any number of arguments. */
export function goFunction(
  name: string,
  params: readonly (GoType | `${GoType}...`)[],
  run: GoFunction['run'],
): GoFunction {
  const fixed = params.map((param) => param.replace('...', '') as GoType);
  const variadic = params.at(-1)?.endsWith('...') === true ? fixed.pop() : undefined;
  return { name, fixed, variadic, run };
}

/** Follows Go's error for a text or a number from JSON where an int is needed. */
export const INT_HINT = ' (hint: int converts text and numbers from JSON)';

export function formatType(type: GoType): string {
  if (type === 'value') return 'reflect.Value';
  return type === 'list' ? '[]interface {}' : type;
}

/** Whether `nil` is valid for the type. */
export function acceptsNil(type: GoType): boolean {
  return type !== 'string' && type !== 'int' && type !== 'bool' && type !== 'time.Time';
}

/** Returns the value of a parameter that is given `nil` or a missing value. */
export function zeroValue(type: GoType): Value {
  if (type === 'interface {}') return null;
  if (type === 'map[string]interface {}') return newMap([]);
  if (type === 'list' || type === '[]interface {}') return [];
  return type === '[]string' || type === '[]memkv.KVPair' ? typedList(type, []) : undefined;
}

/** Whether an existing value is valid for the type. */
export function isAssignable(value: Value, type: GoType): boolean {
  switch (type) {
    case 'value':
    case 'interface {}':
      return true;
    case 'string':
      return typeof value === 'string';
    case 'int':
      return typeof value === 'bigint' || (typeof value === 'number' && Number.isInteger(value));
    case 'bool':
      return typeof value === 'boolean';
    case 'list':
      return isList(value);
    case '[]memkv.KVPair':
      return isList(value) && ['[]memkv.KVPair', 'memkv.KVPairs'].includes(listType(value));
    case '[]string':
      // Go is stricter, but then the results of `append` and `uniq` couldn't be joined. Functions check each item.
      return isList(value) && ['[]string', '[]interface {}'].includes(listType(value));
    case 'time.Time':
      return value instanceof Time;
    case '[]interface {}':
      return isList(value) && listType(value) === type;
    case 'map[string]interface {}':
      return isMap(value);
  }
}

/** Returns the type of a value; `interface {}` if it came from a list or map and hasn't been unwrapped. */
export function formatValueType(value: Value, boxed: boolean): string {
  return boxed || value === null ? 'interface {}' : typeName(value);
}
