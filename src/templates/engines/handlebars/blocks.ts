import { FunctionError } from '../../function.ts';
import { useEntries } from '../../key-copies.ts';
import { withoutFinalBreak } from '../../line-breaks.ts';
import { phrase, plain } from '../../phrase.ts';
import { isFalseWord, isZeroWord } from '../../switches.ts';
import {
  describeValue,
  isAbsent,
  isList,
  isMap,
  itemOf,
  KvPair,
  realValue,
  type Value,
} from '../../values.ts';
import type { Condition } from './conditions.ts';
import { type Data, Scope, singleValue, type TracedData, toValue, WithArguments } from './data.ts';
import { Directory, type FlattenedGroups } from './directory.ts';
import { isEmptyData } from './filtered-directory.ts';
import { Handlebars } from './parse.ts';
import type { HandlebarsRun, Options } from './run.ts';
import type { Usage } from './usage.ts';

/** A block that sets the context. Handlebars' own can't be used, because they know neither keys nor a {@link Scope}. */
export type Block = (run: HandlebarsRun, data: TracedData, options: Options) => string;

/** `{{#with}}`. `body` is what the block uses, and `id` is the ID of its argument. */
export function withBlock(body: Usage, id: string | undefined): Block {
  return ({ scope }, traced, options) => {
    const argument = realValue(traced);
    const single = singleValue(argument);
    const isVariable = single !== argument && body.has('single', id) && !usesEntries(body, id);
    const data = isVariable ? single : argument;
    // As in Handlebars, false skips the block and 0 doesn't. To a block that uses it, `off` is a value like any other.
    const isOff =
      isFalseWord(single) && !isZeroWord(single) && !body.has('single', id) && !body.has('whole', id);
    if (isOff || isEmptyData(withoutFinalBreak(data))) return options.inverse(scope);
    return enter(new Scope(data === argument ? traced : data, scope), options);
  };
}

/** `{{#name}}`: a loop for a list, a condition for true and false, and otherwise a new context. */
export function section(condition: Condition, body: Usage, id: string | undefined): Block {
  return (run, traced, options) => {
    const argument = realValue(traced);
    const single = singleValue(argument);
    if (isFalseWord(single) && !condition.holds(run, [single])) return options.inverse(run.scope);
    const list = single ?? argument;
    if (list instanceof Directory ? list.list().isList : Array.isArray(list))
      return loop(run, list === argument ? traced : list, options);
    const data = single !== argument && usesEntries(body, id) ? argument : single;
    if (data === true) return options.fn(run.scope);
    if (data === false || data === undefined || data === null) return options.inverse(run.scope);
    return enter(new Scope(data === argument ? traced : data, run.scope), options);
  };
}

function enter(scope: Scope, { fn }: Options): string {
  return fn(scope, { blockParams: [scope] });
}

function usesEntries(body: Usage, id: string | undefined): boolean {
  return body.has('field', id) || body.has('whole', id);
}

/** `{{#each}}`. A loop that prints or tests its items gets each variable of a group, so that `DB` doesn't hide `DB_USER`. */
export function eachBlock(body: Usage, itemId: string | undefined): Block {
  return (run, data, options) => {
    if (body.has('field', itemId) || body.has('list', itemId)) return loop(run, data, options);
    if (body.has('whole', itemId))
      return loop(run, data, options, body.has('print', itemId) ? 'with a value' : undefined);
    return loop(run, data, options, body.has('single', itemId) ? 'all' : undefined);
  };
}

/** The loop's output is flattened as soon as it is complete, because keeping it as a rope would cost more. */
function loop(
  run: HandlebarsRun,
  collection: TracedData,
  options: Options,
  flatten?: FlattenedGroups,
): string {
  const { scope } = run;
  const data = Handlebars.createFrame(options.data) as Record<'key' | 'index' | 'first' | 'last', Value>;
  const texts: string[] = [];
  let size = 0;
  forEachItem(run, realValue(collection), flatten, (key, item, count, source) => {
    data.key = key;
    data.index = texts.length;
    data.first = texts.length === 0;
    data.last = texts.length === count - 1;
    const outer = run.beforeIteration(source);
    const inner = new Scope(itemOf(collection, key, item), scope);
    const text = run.nested(options.fn, inner, { data, blockParams: [inner, key] });
    run.afterIteration(outer);
    size += text.length;
    run.reserve(size);
    texts.push(text);
  });
  return texts.length === 0 ? options.inverse(scope) : texts.join('');
}

/** `count` is the number of items. If `source` is a pair, an error in this iteration names its key. */
type Visit = (key: string | number, item: Data, count: number, source: Value) => void;

function forEachItem(
  run: HandlebarsRun,
  data: Data,
  flatten: FlattenedGroups | undefined,
  visit: Visit,
): void {
  if (data instanceof Directory) {
    const { entries: own, isList: isNumbered } = data.list();
    const entries = flatten && !isNumbered ? data.flatEntries(flatten) : own;
    entries.forEach((entry, index) => {
      const source = new KvPair(entry.key, entry.value ?? '');
      visit(isNumbered ? index : entry.name, data.dataOf(entry), entries.length, source);
    });
    return;
  }
  const value = data instanceof WithArguments ? toValue(data, () => run.tick()) : data;
  useEntries(value);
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
