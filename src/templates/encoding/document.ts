import { type Data, Unquoted } from '../../lib/documents/index.ts';
import { type FunctionContext, FunctionError } from '../function.ts';
import { phrase } from '../phrase.ts';
import { newMap, type Value } from '../values.ts';

/** Converts parsed YAML or JSON to a value of templates. `scalarValue` gets each unquoted value that isn't null. */
export function documentValue(
  root: Data,
  context: Pick<FunctionContext, 'tick'>,
  scalarValue: (value: Unquoted) => Value,
): Value {
  const convert = (data: Data): Value => {
    context.tick();
    if (typeof data === 'string') return data;
    if (data instanceof Unquoted) return data.isNull ? null : scalarValue(data);
    if (Array.isArray(data)) return data.map(convert);
    return newMap([...data].map(([name, item]) => [name, convert(item)] as const));
  };
  try {
    return convert(root);
  } catch (error) {
    // The call stack has overflowed. The message is Go's.
    throw error instanceof RangeError
      ? new FunctionError(phrase`exceeded max depth`, { cause: error })
      : error;
  }
}
