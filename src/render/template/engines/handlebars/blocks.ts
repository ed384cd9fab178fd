import { FunctionError } from '../../function.js';
import { strictTruthy } from '../../functions/logic.js';
import { phrase, plain } from '../../phrase.js';
import { describeValue, Float64, isAbsent, isList, isMap, KeyValue, type Value } from '../../values.js';
import { type Data, toValue, WithArguments } from './data.js';
import { Directory } from './directory.js';
import { Handlebars } from './parse.js';
import { type HandlebarsRun, type Options, Scope } from './run.js';

/** A block that sets the context. Handlebars' own can't be used, because they know neither keys nor a {@link Scope}. */
export type Block = (run: HandlebarsRun, data: Data, options: Options) => string;

/** Returns what Handlebars' `if` is to test. Fails for text such as `off`, which would count as true. */
export function asCondition(run: HandlebarsRun, data: Data): Data {
  if (typeof data !== 'string') return data instanceof Float64 ? data.value : data;
  // This lets an error name the key that has this value.
  run.beforeCall([data]);
  const isTrue = strictTruthy(data);
  run.afterCall(isTrue);
  return isTrue;
}

export const withBlock: Block = ({ scope }, data, options) =>
  Handlebars.Utils.isEmpty(data)
    ? options.inverse(scope)
    : options.fn(new Scope(data, scope), { blockParams: [data] });

/** `{{#name}}`: a loop for a list, a condition for true and false, and otherwise a new context. */
export const section: Block = (run, data, options) => {
  if (data === true) return options.fn(run.scope);
  if (data === false || data === undefined || data === null) return options.inverse(run.scope);
  if (data instanceof Directory ? data.list().isList : Array.isArray(data))
    return eachBlock(run, data, options);
  asCondition(run, data);
  return options.fn(new Scope(data, run.scope), { blockParams: [data] });
};

/** The loop's output is flattened as soon as it is complete, because keeping it as a rope would cost more. */
export const eachBlock: Block = (run, collection, options) => {
  const { scope } = run;
  const data = Handlebars.createFrame(options.data) as Record<'key' | 'index' | 'first' | 'last', Value>;
  const texts: string[] = [];
  let size = 0;
  forEachItem(run, collection, (key, item, count, source) => {
    data.key = key;
    data.index = texts.length;
    data.first = texts.length === 0;
    data.last = texts.length === count - 1;
    const outer = run.beforeIteration(source);
    const text = run.nested(options.fn, new Scope(item, scope), { data, blockParams: [item, key] });
    run.afterIteration(outer);
    size += text.length;
    run.reserve(size);
    texts.push(text);
  });
  return texts.length === 0 ? options.inverse(scope) : texts.join('');
};

/** `count` is the number of items. If `source` is a pair, an error in this iteration names its key. */
type Visit = (key: string | number, item: Data, count: number, source: Value) => void;

function forEachItem(run: HandlebarsRun, data: Data, visit: Visit): void {
  if (data instanceof Directory) {
    const { entries, isList: isNumbered } = data.list();
    entries.forEach((entry, index) => {
      const source = new KeyValue(entry.key, entry.value ?? '');
      visit(isNumbered ? index : entry.name, data.dataOf(entry), entries.length, source);
    });
    return;
  }
  const value = data instanceof WithArguments ? toValue(data, () => run.tick()) : data;
  if (isList(value)) {
    for (let index = 0; index < value.length; index++) visit(index, value[index], value.length, value[index]);
  } else if (isMap(value)) {
    const keys = Object.keys(value);
    for (const key of keys) visit(key, value[key], keys.length, value[key]);
  } else if (!isAbsent(value)) {
    const hint = typeof value === 'string' ? ': (split …) or (fromJson …) makes a list of it' : '';
    throw new FunctionError(
      phrase`each: a list or a map was expected, and not ${describeValue(value)}${plain(hint)}`,
    );
  }
}
