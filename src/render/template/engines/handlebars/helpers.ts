import { FunctionError, type TemplateFunction } from '../../function.js';
import { truth } from '../../functions/logic.js';
import { functions } from '../../functions/registry.js';
import {
  describe,
  isAbsent,
  isList,
  isMap,
  KeyValue,
  newMap,
  ServiceRecord,
  type Value,
} from '../../values.js';
import { convert } from './arguments.js';
import { type BlockOptions, each, withValue } from './blocks.js';
import { printLine, printText, type Written } from './print.js';
import type { Run } from './run.js';
import { located, type Sites } from './sites.js';

/**
 * A helper, which the compiled template calls with the number of the site, the arguments, and finally Handlebars'
 * options.
 */
export type Helper = (this: unknown, site: number, ...rest: readonly never[]) => unknown;

/**
 * All helpers that the strict pass calls. Templates can't call them, because no name in a template can begin with `#`.
 */
export const helperNames: readonly string[] = [
  '#print',
  '#raw',
  '#field',
  '#enter',
  '#each',
  '#if',
  '#unless',
  '#with',
  ...[...functions.keys()].map((name) => `#call:${name}`),
];

/**
 * Creates the helpers that all renders of one template share. The object has no prototype, so that only these names are
 * found.
 */
export function makeHelpers(current: () => Run, sites: Sites): Record<string, Helper> {
  const helpers: Record<string, Helper> = Object.create(null);
  const block = (
    name: string,
    body: (context: unknown, value: Value, options: BlockOptions) => string,
  ): void => {
    helpers[`#${name}`] = function (
      this: unknown,
      site: number,
      value: Value,
      options: BlockOptions,
    ): string {
      try {
        return body(this, value, options);
      } catch (error) {
        throw located(error, sites.at(site), name);
      }
    };
  };
  const when = (isTrue: boolean, context: unknown, options: BlockOptions): string =>
    isTrue ? options.fn(context) : options.inverse(context);
  block('if', (context, value, options) => when(truth(value), context, options));
  block('unless', (context, value, options) => when(!truth(value), context, options));
  block('with', withValue);
  block('each', (context, value, options) => each(current(), context, value, options));

  const printer =
    (print: (value: Value, written: Written) => string) =>
    (site: number, value: Value): string => {
      try {
        const run = current();
        const text = print(value, () => sites.at(site).text);
        run.tick();
        run.printed(text.length);
        return text;
      } catch (error) {
        throw located(error, sites.at(site), '');
      }
    };
  helpers['#print'] = printer(printLine);
  helpers['#raw'] = printer(printText);
  helpers['#field'] = (site: number, of: Value, name: string): Value => {
    try {
      return field(of, name);
    } catch (error) {
      throw located(error, sites.at(site), sites.at(site).text);
    }
  };
  helpers['#enter'] = (site: number, ...rest: readonly Value[]): Value => {
    try {
      // The last argument is Handlebars' options.
      const data = entered(rest[0], rest.slice(1, -1));
      current().enterPartial();
      return data;
    } catch (error) {
      throw located(error, sites.at(site), sites.at(site).text);
    }
  };
  for (const known of functions.values()) helpers[`#call:${known.name}`] = caller(known, current, sites);
  return helpers;
}

function caller(known: TemplateFunction, current: () => Run, sites: Sites): Helper {
  return (site: number, ...args: Value[]): Value => {
    try {
      const run = current();
      args.pop();
      for (let index = 0; index < args.length; index++) args[index] = convert(known, index, args[index]);
      run.beforeCall(args);
      const result = known.run(run, args);
      run.afterCall(result);
      return result;
    } catch (error) {
      throw located(error, sites.at(site), known.name);
    }
  };
}

/** Returns an own field, or undefined if there is none. The fields of a list are its indexes, starting at 0. */
function field(of: Value, name: string): Value {
  if (isAbsent(of)) return undefined;
  if (isList(of)) {
    if (/^(0|[1-9][0-9]*)$/.test(name)) return of[Number(name)];
    throw new FunctionError(`a list has no field ${name}${name === 'length' ? ': (len …) counts' : ''}`);
  }
  if (of instanceof KeyValue && name !== 'key' && name !== 'value') {
    throw new FunctionError(`a pair has .key and .value, and no .${name}`);
  }
  if (isMap(of) || of instanceof KeyValue || of instanceof ServiceRecord) {
    return Object.hasOwn(of, name) ? (of as { readonly [name: string]: Value })[name] : undefined;
  }
  throw new FunctionError(`${describe(of)} has no field ${name}`);
}

/** Builds a partial's data: a value, extended by `name=value` arguments. */
function entered(data: Value, fields: readonly Value[]): Value {
  if (fields.length === 0) return data;
  if (!isMap(data) && !(data instanceof KeyValue)) {
    throw new FunctionError(
      `name=value arguments need a map or a pair to be added to, and not ${describe(data)}`,
    );
  }
  const added: [string, Value][] = [];
  for (let at = 0; at < fields.length; at += 2) {
    const name = fields[at];
    if (typeof name === 'string') added.push([name, fields[at + 1]]);
  }
  return newMap([...Object.entries(data), ...added]);
}
