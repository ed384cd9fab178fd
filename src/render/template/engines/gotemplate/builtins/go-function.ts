import type { Value } from '../../../values.js';
import type { GoType } from '../go-types.js';
import type { Run } from '../run.js';

/** A function for Go templates. Its arguments are checked against their types before it runs. */
export interface GoFunction {
  readonly name: string;
  readonly fixed: readonly GoType[];
  /** Type of any number of further arguments; undefined if there can't be any. */
  readonly variadic: GoType | undefined;
  /** Throws a FunctionError, which becomes `error calling name: …`. */
  run(run: Run, args: readonly Value[]): Value;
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
