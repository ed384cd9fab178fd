// How `pluck`, `where` and `sortBy` read a field of their items.

import { closestMatch } from '../../lib/text/index.ts';
import { unmarshalJson } from '../encoding/json.ts';
import { type FunctionContext, FunctionError } from '../function.ts';
import { useEntries, useField } from '../key-copies.ts';
import { phrase } from '../phrase.ts';
import { isList, isMap, KvPair, realValue, SrvRecord, type Value } from '../values.ts';

/** Fields that are read on demand, as those of a directory. */
export abstract class LazyFields {
  abstract get(name: string): Item;
  /** For messages: the render doesn't depend on them. */
  abstract names(): readonly string[];
}

type Item = Value | LazyFields;

/** The argument FIELD. A dot leads into a map, a list or JSON, or else is a part of a name. `.` is the item itself. */
export class Field {
  readonly #context: FunctionContext;
  readonly #text: string;
  readonly #path: readonly string[];
  #isFound = false;

  constructor(context: FunctionContext, text: string) {
    this.#context = context;
    this.#text = text;
    this.#path = text === '.' ? [] : text.split('.');
  }

  /** Records that only this field of the items is used, so that another one with a misspelled key is noticed. */
  useIn(items: Value): void {
    useEntries(items);
    for (const name of [this.#text, ...this.#path]) useField(items, name);
  }

  /** Returns undefined if the item lacks the field. */
  of(item: Value): Value;
  of(item: Item): Item;
  of(item: Item): Item {
    this.#context.tick();
    const value = this.#follow(item, 0);
    this.#isFound ||= value !== undefined;
    return value;
  }

  /** Must be called after {@link of} has got all items. Reports a similar field if none of them had this one. */
  reportMisspelling(items: () => readonly Item[]): void {
    if (this.#isFound) return;
    const missed = new Map<string, Set<string>>();
    for (const item of items()) {
      this.#context.tick();
      this.#follow(item, 0, (name, holder) => {
        if (
          Array.isArray(holder) &&
          holder.some(isMap) &&
          /^\D/.test(name) &&
          this.#text.includes(`.${name}`)
        )
          throw new FunctionError(
            phrase`the field "${this.#text}" leads into a list, which has no field "${name}": name an item by its position, or loop over the list`,
          );
        const others = missed.getOrInsertComputed(name, () => new Set());
        for (const other of namesOf(holder)) others.add(other);
      });
    }
    for (const [name, others] of missed) {
      const found = closestMatch(name, others);
      // A part of the path that was found, such as `meta` of `meta.dc`, is spelled correctly.
      if (found === undefined || others.has(name) || name.startsWith(`${found}.`)) continue;
      this.#context.keys.onMisspelledField?.({ found, declared: this.#text, isInNoItem: true });
      return;
    }
  }

  #follow(item: Item, start: number, onMiss?: (name: string, holder: Item) => void): Item {
    const path = this.#path;
    if (start === path.length || item === undefined) return item;
    // The tracer passes texts of the template in a wrapper.
    const text = realValue(item);
    const holder = isJsonObject(text) ? unmarshalJson(text, this.#context) : item;
    let name = '';
    for (let at = start; at < path.length; at++) {
      name += at === start ? path[at] : `.${path[at]}`;
      const field = fieldOf(holder, name);
      if (field === undefined && holder instanceof KvPair && at === start)
        throw new FunctionError(
          phrase`a pair has only the fields key and value: for a directory pass (explode (tree PATH)), and for a field of JSON write "value.${name}"`,
        );
      if (field === undefined) onMiss?.(name, holder);
      const value = this.#follow(field, at + 1, onMiss);
      if (value !== undefined) return value;
    }
    return undefined;
  }
}

export function isJsonObject(value: unknown): value is string {
  return typeof value === 'string' && /^\s*\{\s*"/.test(value);
}

/** The fields of pairs and records are lower-case in Handlebars and capitalized in Go. */
function fieldOf(holder: Item, name: string): Item {
  if (holder instanceof LazyFields) return holder.get(name);
  if (holder instanceof KvPair || holder instanceof SrvRecord)
    return Object.entries(holder).find(([field]) => field === name.toLowerCase())?.[1];
  if (isList(holder)) return /^\d+$/.test(name) ? holder[Number(name)] : undefined;
  return isMap(holder) && Object.hasOwn(holder, name) ? holder[name] : undefined;
}

function namesOf(holder: Item): readonly string[] {
  if (holder instanceof LazyFields) return holder.names();
  return isMap(holder) || holder instanceof SrvRecord ? Object.keys(holder) : [];
}
