import type { Lookup, RenderContext } from '../../templates/index.ts';

/** Maximum number of variables, and of lookups, recorded per render. */
const MAX_REMEMBERED = 10_000;
/** Variables that come from the key of a `for_each`. */
const OF_ITEM: ReadonlySet<string> = new Set(['CONFETD_ITEM', 'CONFETD_NAME']);

/** What a render read from outside the store: environment variables, files, host names and addresses. */
export class Inputs {
  /** The function with which it read the time; '' if it didn't. */
  time = '';
  // Created on first use, because most templates read no variable and make no lookup.
  #variables: Set<string> | undefined;
  #lookups: Map<string, Lookup> | undefined;
  readonly #isLayered: boolean;

  /** `isLayered`: the keys come from several backends, and permissions in the store cover only one of them. */
  constructor(isLayered = false) {
    this.#isLayered = isLayered;
  }

  /** Names, in the order in which they were first read. */
  get variables(): ReadonlySet<string> {
    return this.#variables ?? NONE;
  }

  get hasLookups(): boolean {
    return this.#lookups !== undefined;
  }

  get lookups(): readonly Lookup[] {
    return [...(this.#lookups?.values() ?? [])];
  }

  /** Whether the text may contain secrets of the host: its variables, its files and its other backends. */
  get isPrivate(): boolean {
    return (
      this.#isLayered ||
      [...this.variables].some((name) => !OF_ITEM.has(name)) ||
      this.lookups.some(({ type }) => type === 'file')
    );
  }

  /** For {@link RenderContext.onLookup}. */
  readonly onLookup = (lookup: Lookup): void => {
    this.#lookups ??= new Map();
    if (this.#lookups.size < MAX_REMEMBERED) this.#lookups.set(JSON.stringify(lookup), lookup);
  };

  /** Returns the same environment, but records which variables are read. */
  watch(env: RenderContext['env']): RenderContext['env'] {
    return new Proxy(env, {
      get: (variables, name) => {
        this.#read(name);
        return typeof name === 'string' && Object.hasOwn(variables, name) ? variables[name] : undefined;
      },
      getOwnPropertyDescriptor: (variables, name) => {
        this.#read(name);
        return Reflect.getOwnPropertyDescriptor(variables, name);
      },
    });
  }

  #read(name: string | symbol): void {
    if (typeof name !== 'string') return;
    this.#variables ??= new Set();
    if (this.#variables.size < MAX_REMEMBERED) this.#variables.add(name);
  }
}

const NONE: ReadonlySet<string> = new Set();
