// A field of JSON or YAML may be `"false"` as well as `false`, and one template has to serve both. So the functions that
// parse text also accept what is already parsed.

import type { ParamType, TemplateFunction } from '../function.ts';
import { Float64, isList, isMap, Uint, type Value } from '../values.ts';

const ANY_DATA: readonly ParamType[] = ['bool', 'int', 'list', 'map'];

/** The `parsedTypes` of each conversion. */
const CONVERSIONS = new Map(
  Object.entries<readonly ParamType[]>({
    atoi: ['int'],
    parseInt: ['int'],
    parseFloat: ['int'],
    parseBool: ['bool', 'int'],
    json: ['map'],
    jsonArray: ['list'],
    fromJson: ANY_DATA,
    parseJSON: ANY_DATA,
    parseYAML: ANY_DATA,
  }),
);

/** Lets a conversion accept parsed values. Returns any other function as it is. */
export function acceptingParsed(fn: TemplateFunction): TemplateFunction {
  const parsedTypes = CONVERSIONS.get(fn.name);
  if (parsedTypes === undefined) return fn;
  const isScalar = fn.resultType === 'number' || fn.resultType === 'boolean';
  return {
    ...fn,
    parsedTypes,
    run(context, [value]) {
      if (typeof value === 'string') return fn.run(context, [value]);
      // A number is parsed again, so that `atoi` refuses 2.5, and makes an int of the float that JSON has for 2.
      return isScalar ? fn.run(context, [scalarText(value)]) : value;
    },
  };
}

/** Whether a value has one of the types that a conversion accepts besides text. */
export function hasParsedType(value: Value, types: readonly ParamType[] = []): boolean {
  if (isList(value)) return types.includes('list');
  if (isMap(value)) return types.includes('map');
  return scalarText(value) !== undefined && types.includes(typeof value === 'boolean' ? 'bool' : 'int');
}

/** The text of a number or a boolean; undefined for any other value. */
export function scalarText(value: Value): string | undefined {
  if (value instanceof Float64 || value instanceof Uint) return String(value.value);
  const isScalar = typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean';
  return isScalar ? String(value) : undefined;
}
