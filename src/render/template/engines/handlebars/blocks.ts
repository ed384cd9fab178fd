import { FunctionError } from '../../function.js';
import { describe, isAbsent, isList, isMap, type Value } from '../../values.js';
import type { Run } from './run.js';

/** Options that Handlebars passes to a block helper. */
export interface BlockOptions {
  readonly data: unknown;
  readonly fn: {
    (context: unknown, options?: { data: unknown; blockParams: readonly unknown[] }): string;
    /** The number of block parameters that the body uses, in the order of scope.ts. */
    readonly blockParams: number;
  };
  inverse(context: unknown): string;
}

/**
 * `{{#each}}` over a list or a map, whose integer-like keys come first, in numeric order, and then the others in insertion
 * order, as in JavaScript. The output of a loop is flattened as soon as it is complete, because keeping it as a rope would
 * cost more than creating it.
 */
export function each(run: Run, context: unknown, value: Value, options: BlockOptions): string {
  const list = isList(value) ? value : undefined;
  const map = isMap(value) ? value : undefined;
  if (list === undefined && map === undefined) {
    const text = typeof value === 'string' ? ': (split …) makes a list of it' : '';
    throw new FunctionError(
      `a list or a map was expected, and not ${isAbsent(value) ? 'an absent value' : describe(value)}${text}`,
    );
  }
  const keys = map && Object.keys(map);
  const count = (keys ?? list ?? []).length;
  if (count === 0) return options.inverse(context);
  const { data, fn } = options;
  const texts: string[] = [];
  let size = 0;
  for (let index = 0; index < count; index++) {
    run.tick();
    const key = keys?.[index];
    const item = key === undefined ? list?.[index] : map?.[key];
    const blockParams =
      fn.blockParams === 1 ? [item] : [item, key ?? index, index, key, index === 0, index === count - 1];
    const text = fn(context, { data, blockParams });
    size += text.length;
    run.reserve(size);
    texts.push(text);
  }
  return texts.join('');
}

/** `{{#with}}`; absent, false and empty values select the else part. */
export function withValue(context: unknown, value: Value, options: BlockOptions): string {
  const nothing =
    isAbsent(value) ||
    value === false ||
    value === '' ||
    (isList(value) && value.length === 0) ||
    (isMap(value) && Object.keys(value).length === 0);
  if (nothing) return options.inverse(context);
  return options.fn(context, { data: options.data, blockParams: [value] });
}
