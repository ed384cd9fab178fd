import type { ResultType } from '../../function.js';

/** The type of a value as known at compile time. `root` is the empty data with which a template begins. */
export type StaticType = Exclude<ResultType, 'list' | 'operand' | 'any'> | 'root' | 'unknown';

/** A value that can be accessed by name: a block parameter of the compiled template, or its context. */
export interface Binding {
  /** The block parameter; undefined for the file's own context. */
  readonly param: string | undefined;
  readonly type: StaticType;
}

/** The data variables of a loop. */
export type LoopVariable = 'index' | 'key' | 'first' | 'last';

/**
 * The block parameters of a loop in order: the item (also `this`), the second parameter (a list's index or a map's
 * key), and the data variables. Only as many are passed as the body uses.
 */
const LOOP_PARAMS = ['item', 'second', 'index', 'key', 'first', 'last'] as const;

/**
 * The names that are visible at a position. Every value that a block introduces becomes a block parameter of the
 * compiled template, with a name that is unique in the file and that no template can spell. `../` therefore always
 * refers to the enclosing block in the file, regardless of the data, and no name shadows another.
 */
export class Scope {
  readonly #outer: Scope | undefined;
  readonly #names: ReadonlyMap<string, Binding>;
  readonly #kind: 'root' | 'loop' | 'with' | 'branch';
  readonly #id: number;
  #paramCount = 1;
  readonly self: Binding;
  /** Number of enclosing blocks. */
  readonly depth: number;

  private constructor(
    outer: Scope | undefined,
    kind: 'root' | 'loop' | 'with' | 'branch',
    id: number,
    self: Binding,
    names: ReadonlyMap<string, Binding>,
  ) {
    this.#outer = outer;
    this.#kind = kind;
    this.#id = id;
    this.self = self;
    this.#names = names;
    this.depth = outer === undefined ? 0 : outer.depth + 1;
  }

  static root(type: StaticType): Scope {
    return new Scope(undefined, 'root', 0, { param: undefined, type }, new Map());
  }

  /** Returns the scope inside an `each`; `id` is unique in the file. */
  loop(id: number, names: readonly string[], item: StaticType): Scope {
    const self: Binding = { param: `#item${id}`, type: item };
    const [first, second] = names;
    const bindings = new Map<string, Binding>();
    if (first !== undefined) bindings.set(first, self);
    if (second !== undefined) bindings.set(second, { param: `#second${id}`, type: 'unknown' });
    const scope = new Scope(this, 'loop', id, self, bindings);
    if (second !== undefined) scope.#paramCount = 2;
    return scope;
  }

  /** Returns the scope inside a `with`. */
  with(id: number, names: readonly string[], type: StaticType): Scope {
    const self: Binding = { param: `#item${id}`, type };
    return new Scope(this, 'with', id, self, new Map(names.map((name) => [name, self] as const)));
  }

  /** Returns the scope inside an `if` or after an `else`: one level deeper, without new names. */
  branch(): Scope {
    return new Scope(this, 'branch', 0, this.self, new Map());
  }

  /** Finds a block parameter. */
  find(name: string): Binding | undefined {
    return this.#names.get(name) ?? this.#outer?.find(name);
  }

  /** Returns the scope some levels up; `..` is one level. */
  up(levels: number): Scope | undefined {
    if (this.#kind === 'branch') return this.#outer?.up(levels);
    return levels === 0 ? this : this.#outer?.up(levels - 1);
  }

  /** Returns the block parameter for a data variable of the innermost enclosing loop. */
  loopVariable(name: LoopVariable): string | undefined {
    if (this.#kind !== 'loop') return this.#outer?.loopVariable(name);
    this.#paramCount = Math.max(this.#paramCount, LOOP_PARAMS.indexOf(name) + 1);
    return `#${name}${this.#id}`;
  }

  /** Returns the block parameters to pass, which are known only after the whole block has been compiled. */
  params(): string[] {
    if (this.#kind === 'loop')
      return LOOP_PARAMS.slice(0, this.#paramCount).map((name) => `#${name}${this.#id}`);
    return this.#kind === 'with' ? [`#item${this.#id}`] : [];
  }

  /** Returns all block parameters, for suggestions. */
  names(): string[] {
    return [...this.#names.keys(), ...(this.#outer?.names() ?? [])];
  }
}
