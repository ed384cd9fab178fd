import { FunctionError, type TemplateFunction } from '../../function.js';
import { wholeNumber } from '../../functions/numbers.js';
import { describe, isAbsent, isList, isMap, type Value } from '../../values.js';

/**
 * Converts an argument to its parameter's type. Integers may be given as decimal text, because that is what a store
 * contains.
 */
export function convert(known: TemplateFunction, index: number, value: Value): Value {
  if (isAbsent(value)) {
    if (known.takesAbsent) return value;
    throw new FunctionError(`argument ${index + 1} is absent`);
  }
  switch (known.param(index)) {
    case 'any':
      return value;
    case 'text':
      return typeof value === 'string' ? value : wrong(index, 'text', value);
    case 'int':
      return wholeNumber(value) ?? wrong(index, 'a whole decimal number', value);
    case 'bool':
      return typeof value === 'boolean'
        ? value
        : wrong(index, 'true or false', value, typeof value === 'string' ? ': write (parseBool …)' : '');
    case 'list':
      return isList(value) ? value : wrong(index, 'a list', value);
    case 'map':
      return isMap(value) ? value : wrong(index, 'a map', value);
  }
}

function wrong(index: number, wanted: string, value: Value, hint = ''): never {
  throw new FunctionError(`argument ${index + 1} must be ${wanted}, and is ${describe(value)}${hint}`);
}
