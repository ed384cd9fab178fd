import { typeName } from '../../text/format/format.js';
import { isList, isMap, listType, newMap, typedList, type Value } from '../../values.js';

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
  | 'list'
  | '[]string'
  | '[]interface {}'
  | '[]memkv.KVPair'
  | 'map[string]interface {}';

export function showType(type: GoType): string {
  if (type === 'value') return 'reflect.Value';
  return type === 'list' ? '[]interface {}' : type;
}

/** Whether `nil` is valid for the type. */
export function takesNil(type: GoType): boolean {
  return type !== 'string' && type !== 'int' && type !== 'bool';
}

/** Returns the value of a parameter that is given `nil` or a missing value. */
export function nilOf(type: GoType): Value {
  if (type === 'interface {}') return null;
  if (type === 'map[string]interface {}') return newMap([]);
  if (type === 'list' || type === '[]interface {}') return [];
  return type === '[]string' || type === '[]memkv.KVPair' ? typedList(type, []) : undefined;
}

/** Whether an existing value is valid for the type. */
export function fits(value: Value, type: GoType): boolean {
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
    case '[]interface {}':
      return isList(value) && listType(value) === type;
    case 'map[string]interface {}':
      return isMap(value);
  }
}

/** Returns the type of a value; `interface {}` if it came from a list or map and hasn't been unwrapped. */
export function showTypeOf(value: Value, boxed: boolean): string {
  return boxed || value === null ? 'interface {}' : typeName(value);
}
