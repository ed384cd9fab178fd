import type { ParamType } from '../../function.js';
import { isList, isMap, KvPair, newMap, SrvRecord, type Value } from '../../values.js';
import { Directory, VariableGroup } from './directory.js';

/** What an expression evaluates to. Functions only get a {@link Value}: see {@link toValue}. */
export type Data = Value | Directory | WithArguments;

/**
 * The context that Handlebars passes around. It wraps the data, because Handlebars compares contexts with `!=` to count
 * the levels of `../`: it would skip a level if an item equals that of the enclosing loop.
 */
export class Scope {
  readonly data: Data;
  /** The scope of the enclosing block, for messages. */
  readonly outer: Scope | undefined;

  constructor(data: Data, outer?: Scope) {
    this.data = data;
    this.outer = outer;
  }
}

/** The context of `{{> partial name=value}}`: named arguments in front of other data. */
export class WithArguments {
  readonly named: ReadonlyMap<string, Data>;
  readonly base: Value | Directory;

  constructor(data: Data, named: Iterable<readonly [string, Data]>) {
    const isNested = data instanceof WithArguments;
    this.named = new Map([...(isNested ? data.named : []), ...named]);
    this.base = isNested ? data.base : data;
  }
}

/** Returns the part of the data in which a field is looked up. */
export function holderOf(data: Data, name: string): Data {
  return data instanceof WithArguments && !data.named.has(name) ? data.base : data;
}

/** Replaces a group of variables with the value of the variable that has its name, which may be absent. */
export function singleValue(data: Data): Data {
  const base = data instanceof WithArguments ? data.base : data;
  return base instanceof VariableGroup ? base.value : data;
}

/** Returns a field, or undefined if there is none. Prototypes are out of reach. */
export function fieldOf(data: Data, name: string): Data {
  if (data instanceof KvPair) return name === 'key' || name === 'value' ? data[name] : undefined;
  if (data instanceof WithArguments)
    return data.named.has(name) ? data.named.get(name) : fieldOf(data.base, name);
  if (data instanceof Directory) return data.get(name);
  if (typeof data === 'string') return name === 'length' ? data.length : undefined;
  const hasFields = data instanceof SrvRecord || isList(data) || isMap(data);
  return hasFields && Object.hasOwn(data, name) ? (Reflect.get(data, name) as Value) : undefined;
}

/** Returns the names of the fields, for messages. The render doesn't depend on them. */
export function fieldNames(data: Data): readonly string[] {
  if (data instanceof WithArguments) return [...data.named.keys(), ...fieldNames(data.base)];
  if (data instanceof Directory) return data.keys.names(data.path);
  return isRecord(data) ? Object.keys(data) : [];
}

/** Reads the keys that the data stands for. `wanted` is the type of the parameter that gets the result. */
export function toValue(data: Data, tick: () => void, wanted?: ParamType): Value {
  if (data instanceof Directory) return data.toValue(tick, wanted);
  if (!(data instanceof WithArguments)) return data;
  const base = toValue(data.base, tick, wanted);
  if (!isRecord(base)) return base;
  const named = [...data.named].map(([name, value]) => [name, toValue(value, tick)] as const);
  return newMap([...Object.entries(base), ...named]);
}

/** Whether a value has named fields. */
function isRecord(value: Value): value is Extract<Value, object> {
  return value instanceof KvPair || value instanceof SrvRecord || isMap(value);
}
