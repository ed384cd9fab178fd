import { addCount } from '../../../lib/index.ts';

/** Selects keys by their exact name, or by the text that their name begins with. */
export interface Selector {
  readonly keys: readonly string[];
  readonly prefixes: readonly string[];
}

/** Finds the values whose selector matches a key, at a cost that doesn't depend on the other values. */
export class KeyIndex<Value> {
  readonly #selectors = new Map<Value, Selector>();
  readonly #byKey = new Map<string, Set<Value>>();
  readonly #byPrefix = new Map<string, Set<Value>>();
  /** The number of prefixes of each length. A lookup only tries these lengths. */
  readonly #lengths = new Map<number, number>();

  /** Adds a value, or replaces its selector. */
  set(value: Value, selector: Selector): void {
    this.delete(value);
    this.#selectors.set(value, selector);
    for (const key of selector.keys) link(this.#byKey, key, value);
    for (const prefix of selector.prefixes) {
      link(this.#byPrefix, prefix, value);
      addCount(this.#lengths, prefix.length, 1);
    }
  }

  delete(value: Value): void {
    const selector = this.#selectors.get(value);
    if (selector === undefined) return;
    this.#selectors.delete(value);
    for (const key of selector.keys) unlink(this.#byKey, key, value);
    for (const prefix of selector.prefixes) {
      unlink(this.#byPrefix, prefix, value);
      addCount(this.#lengths, prefix.length, -1);
    }
  }

  /** Returns each value that selects one of the names, with the names that it selects, in their order. */
  lookup(names: Iterable<string>): Map<Value, Set<string>> {
    const found = new Map<Value, Set<string>>();
    for (const name of names) {
      for (const value of this.#byKey.get(name) ?? []) link(found, value, name);
      for (const length of this.#lengths.keys()) {
        if (length > name.length) continue;
        for (const value of this.#byPrefix.get(name.slice(0, length)) ?? []) link(found, value, name);
      }
    }
    return found;
  }
}

function link<From, To>(links: Map<From, Set<To>>, from: From, to: To): void {
  links.set(from, (links.get(from) ?? new Set<To>()).add(to));
}

function unlink<From, To>(links: Map<From, Set<To>>, from: From, to: To): void {
  const linked = links.get(from);
  linked?.delete(to);
  if (linked?.size === 0) links.delete(from);
}
