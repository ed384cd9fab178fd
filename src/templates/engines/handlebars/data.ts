import type { ParamType } from '../../function.ts';
import { useWhole } from '../../key-copies.ts';
import {
  isList,
  isMap,
  itemOf,
  KvPair,
  newMap,
  realValue,
  SrvRecord,
  type Traced,
  traceOf,
  type Value,
} from '../../values.ts';
import { Directory, VariableGroup } from './directory.ts';

/** What an expression evaluates to. Functions only get a {@link Value}: see {@link toValue}. */
export type Data = Value | Directory | WithArguments;

/** What a site evaluates to if the expression that uses it has asked for its trace. */
export type TracedData = Data | Traced;

/**
 * The context that Handlebars passes around. It wraps the data, because Handlebars compares contexts with `!=` to count
 * the levels of `../`: it would skip a level if an item equals that of the enclosing loop.
 */
export class Scope {
  readonly data: Data;
  readonly trace: Traced | undefined;
  /** The scope of the enclosing block, for messages. */
  readonly outer: Scope | undefined;

  constructor(data: TracedData, outer?: Scope) {
    this.data = realValue(data);
    this.trace = traceOf(data);
    this.outer = outer;
  }

  /** Adds its trace to the data that these fields lead to. */
  traced(fields: readonly string[], data: Data): TracedData {
    let { trace } = this;
    if (trace === undefined && !(this.data instanceof WithArguments)) return data;
    let rest = fields;
    if (this.data instanceof WithArguments) {
      const [first = '', ...others] = fields;
      [trace, rest] = this.data.named.has(first)
        ? [this.data.traces.get(first), others]
        : [this.data.traces.get(''), fields];
    }
    for (const field of rest) trace = trace && traceOf(itemOf(trace, field, fieldOf(trace.value, field)));
    return trace?.value === data ? (trace ?? data) : data;
  }
}

/** The context of `{{> partial name=value}}`: named arguments in front of other data. */
export class WithArguments {
  readonly named: ReadonlyMap<string, Data>;
  readonly base: Value | Directory;
  /** The trace of each argument by its name, and the trace of `base` under ''. */
  readonly traces: ReadonlyMap<string, Traced | undefined>;

  constructor(traced: TracedData, named: readonly (readonly [string, TracedData])[]) {
    const data = realValue(traced);
    const isNested = data instanceof WithArguments;
    this.named = new Map([
      ...(isNested ? data.named : []),
      ...named.map(([name, arg]) => [name, realValue(arg)] as const),
    ]);
    this.base = isNested ? data.base : data;
    this.traces = new Map([
      ...(isNested ? data.traces : [['', traceOf(traced)] as const]),
      ...named.map(([name, arg]) => [name, traceOf(arg)] as const),
    ]);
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
  useWhole(base);
  for (const value of data.named.values()) useWhole(value);
  const named = [...data.named].map(([name, value]) => [name, toValue(value, tick)] as const);
  return newMap([...Object.entries(base), ...named]);
}

/** Whether a value has named fields. */
function isRecord(value: Value): value is Extract<Value, object> {
  return value instanceof KvPair || value instanceof SrvRecord || isMap(value);
}
