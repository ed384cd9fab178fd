/** A union-find: each value is in one set, at first alone. The smallest value of a set is its root. */
export class DisjointSets<Value extends number | string> {
  readonly #parents = new Map<Value, Value>();

  rootOf(value: Value): Value {
    let root = value;
    for (let parent = this.#parents.get(root); parent !== undefined; parent = this.#parents.get(root)) {
      // Halving the path keeps later searches short.
      const next = this.#parents.get(parent) ?? parent;
      this.#parents.set(root, next);
      root = next;
    }
    return root;
  }

  merge(first: Value, second: Value): void {
    const [a, b] = [this.rootOf(first), this.rootOf(second)];
    if (a < b) this.#parents.set(b, a);
    else if (b < a) this.#parents.set(a, b);
  }
}
