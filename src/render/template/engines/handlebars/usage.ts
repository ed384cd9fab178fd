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

/** Maximum number of calls of partials that one question follows. Partials may be recursive. */
const MAX_FOLLOWED_CALLS = 256;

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
  readonly #uses = new Set<string>();
  readonly #calls: PartialCall[] = [];
  readonly #answers = new Map<string, boolean>();

  constructor(outer?: Usage) {
    this.#outer = outer;
  }

  get ofFile(): Usage {
    return this.#outer?.ofFile ?? this;
  }

  add(use: Use, id: string | undefined): void {
    if (id === undefined) return;
    this.#uses.add(`${use} ${id}`);
    this.#outer?.add(use, id);
  }

  addCall(call: PartialCall): void {
    this.#calls.push(call);
    this.#outer?.addCall(call);
  }

  /** Must not be called before all files are compiled. */
  has(use: Use, id: string | undefined): boolean {
    if (id === undefined) return false;
    const question = `${use} ${id}`;
    const answer = this.#answers.get(question) ?? this.#search(use, id);
    this.#answers.set(question, answer);
    return answer;
  }

  #search(use: Use, outerId: string): boolean {
    const queue: (readonly [Usage, string])[] = [[this, outerId]];
    for (const [usage, id] of queue) {
      if (usage.#uses.has(`${use} ${id}`)) return true;
      for (const call of usage.#calls) {
        if (queue.length > MAX_FOLLOWED_CALLS) break;
        for (const innerId of idsInPartial(call, id)) queue.push([call.partial, innerId]);
      }
    }
    return false;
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
