/**
 * What a part of a template does with a value:
 * - `print`: the value, or something computed from it, becomes output.
 * - `single`: a name reads it as a single value, to print, test or convert it.
 * - `whole`: a loop, a block or a function such as `toJson` gets it with all its entries.
 * - `list`: a loop or a function such as `join` gets it, which a single value wouldn't suit.
 * - `loop`, `optional loop`: a loop without or with an else part gets it.
 * - `field`: one of its fields is read.
 */
type Use = 'print' | 'single' | 'whole' | 'list' | 'loop' | 'optional loop' | 'field';

/** The `Known.id` of the context with which a partial is called. */
export const PARTIAL_CONTEXT = '.';

/**
 * Under how many IDs a value is followed into one partial, the shortest way first. Only a recursion such as
 * `{{> tree parent=this}}` reaches the limit: it passes `name` on as `parent.name`, `parent.parent.name` and so on
 * without end, and the IDs that are left out are longer than any name in a template.
 */
const MAX_IDS_IN_PARTIAL = 256;

interface PartialCall {
  readonly partial: Usage;
  /** The IDs of the context and of the named arguments. */
  readonly context: string | undefined;
  readonly named: ReadonlyMap<string, string | undefined>;
}

/**
 * The values that a file or a part of a block uses, by their `Known.id`, including its nested blocks and its partials.
 * It is filled in during compilation, and tells a render what a block would do without running it.
 */
export class Usage {
  readonly #outer: Usage | undefined;
  /** By ID, without the uses in partials. */
  readonly #direct = new Map<string, Set<Use>>();
  readonly #calls: PartialCall[] = [];
  /** By ID, with the uses in partials. Filled on demand. */
  readonly #all = new Map<string, ReadonlySet<Use>>();

  constructor(outer?: Usage) {
    this.#outer = outer;
  }

  get ofFile(): Usage {
    return this.#outer?.ofFile ?? this;
  }

  add(use: Use, id: string | undefined): void {
    if (id === undefined) return;
    this.#direct.set(id, (this.#direct.get(id) ?? new Set<Use>()).add(use));
    this.#outer?.add(use, id);
  }

  addCall(call: PartialCall): void {
    this.#calls.push(call);
    this.#outer?.addCall(call);
  }

  /** Must not be called before all files are compiled. */
  has(use: Use, id: string | undefined): boolean {
    if (id === undefined) return false;
    return this.#all.getOrInsertComputed(id, () => this.#collect(id)).has(use);
  }

  #collect(outerId: string): ReadonlySet<Use> {
    const uses = new Set<Use>();
    const followed = new Map<Usage, Set<string>>();
    const queue: (readonly [Usage, string])[] = [[this, outerId]];
    for (const [usage, id] of queue) {
      const ids = followed.get(usage) ?? new Set();
      if (ids.has(id) || ids.size === MAX_IDS_IN_PARTIAL) continue;
      followed.set(usage, ids.add(id));
      for (const use of usage.#direct.get(id) ?? []) uses.add(use);
      for (const call of usage.#calls)
        for (const innerId of idsInPartial(call, id)) queue.push([call.partial, innerId]);
    }
    return uses;
  }
}

/** Returns the IDs under which a partial can reach a value of its caller. */
function idsInPartial({ context, named }: PartialCall, id: string): readonly string[] {
  const below = (base: string | undefined): readonly string[] =>
    base !== undefined && `${id}/`.startsWith(`${base}/`) ? [id.slice(base.length)] : [];
  const paths = [
    ...below(context).filter((path) => !named.has(path.split('/')[1] ?? '')),
    ...[...named].flatMap(([name, base]) => below(base).map((path) => `/${name}${path}`)),
  ];
  // A key has the same ID everywhere.
  return [...paths.map((path) => PARTIAL_CONTEXT + path), ...(id.startsWith('/') ? [id] : [])];
}
