import type { SrvRecord } from './values.js';

/**
 * Data from outside the store. Rendering is synchronous: a render that lacks a result throws {@link MissingLookups} and
 * is repeated when the results have been fetched (render-with-lookups.ts).
 */
export type Lookup =
  | { readonly type: 'address'; readonly host: string }
  | { readonly type: 'service'; readonly service: string; readonly proto: string; readonly domain: string }
  | { readonly type: 'interface'; readonly name: string }
  | { readonly type: 'hostname' }
  | { readonly type: 'file-exists'; readonly path: string }
  | { readonly type: 'file'; readonly path: string };

/** Result types of the lookups. For a name that doesn't exist the result is an empty list, not an error. */
export interface LookupResults {
  address: readonly string[];
  service: readonly SrvRecord[];
  interface: readonly string[];
  hostname: string;
  'file-exists': boolean;
  file: string;
}

export type LookupResult = LookupResults[Lookup['type']];

/** Performs lookups on this host's network and disk. Its error messages are shown to users. */
export interface Resolver {
  /** Resolves with the result for the lookup's type. Stops when the signal aborts. */
  resolve(lookup: Lookup, signal: AbortSignal): Promise<LookupResult>;
}

type LookupOutcome = { readonly value: LookupResult } | { readonly failure: string };

/** Results that are kept between renders, so that the same keys produce the same text until the cache is cleared. */
export class LookupCache {
  readonly #outcomes = new Map<string, LookupOutcome>();

  get(lookup: Lookup): LookupOutcome | undefined {
    return this.#outcomes.get(JSON.stringify(lookup));
  }

  set(lookup: Lookup, outcome: LookupOutcome): void {
    this.#outcomes.set(JSON.stringify(lookup), outcome);
  }

  clear(): void {
    this.#outcomes.clear();
  }
}

/** Thrown by a render that used placeholder results, because its output isn't valid without these lookups. */
export class MissingLookups extends Error {
  override readonly name = 'MissingLookups';
  readonly lookups: readonly Lookup[];

  constructor(lookups: readonly Lookup[]) {
    super(`the template needs ${lookups.map(describeLookup).join(', ')}`);
    this.lookups = lookups;
  }
}

/** Maximum number of lookups per render; more indicate a mistake in the template. */
const MAX_LOOKUPS = 256;

/**
 * Tracks the lookups of one run of a template. If a result is missing, the run continues with an empty one to find
 * further lookups; its output, or the error that this caused, is then replaced by {@link MissingLookups}.
 */
export class LookupTracker {
  readonly #cache: LookupCache | undefined;
  readonly #used = new Map<string, Lookup>();
  readonly #missing = new Map<string, Lookup>();

  constructor(cache: LookupCache | undefined) {
    this.#cache = cache;
  }

  /** Records a lookup and returns its cached outcome; undefined if it hasn't been performed yet. */
  request(lookup: Lookup): LookupOutcome | undefined {
    const id = JSON.stringify(lookup);
    this.#used.set(id, lookup);
    const outcome = this.#cache?.get(lookup);
    if (outcome !== undefined) return outcome;
    this.#missing.set(id, lookup);
    if (this.#missing.size >= MAX_LOOKUPS) throw new MissingLookups([...this.#missing.values()]);
    return undefined;
  }

  /** All lookups that were requested, whether or not their result was available. */
  get used(): readonly Lookup[] {
    return [...this.#used.values()];
  }

  /** Returns the error to throw instead of the run's output or error if a result was missing. */
  missing(): MissingLookups | undefined {
    return this.#missing.size > 0 ? new MissingLookups([...this.#missing.values()]) : undefined;
  }
}

/** Describes a lookup for error messages. */
export function describeLookup(lookup: Lookup): string {
  switch (lookup.type) {
    case 'address':
      return `the addresses of ${lookup.host}`;
    case 'service':
      return `the services _${lookup.service}._${lookup.proto}.${lookup.domain}`;
    case 'interface':
      return `the addresses of interface ${lookup.name}`;
    case 'hostname':
      return "this host's name";
    case 'file-exists':
    case 'file':
      return `the file ${lookup.path}`;
  }
}
