import { printableLine } from '../lib/text/index.ts';
import type { Phrase } from './phrase.ts';
import type { SrvRecord } from './values.ts';

/**
 * Data from outside the store. Rendering is synchronous: a render that lacks a result throws {@link MissingLookups} and
 * is repeated when the results have been fetched (render-with-lookups.ts).
 */
export type Lookup =
  | AddressLookup
  | ServiceLookup
  | { readonly type: 'interface'; readonly name: string }
  | { readonly type: 'hostname' }
  | { readonly type: 'file-exists'; readonly path: string }
  | { readonly type: 'file'; readonly path: string };

export interface AddressLookup {
  readonly type: 'address';
  readonly host: string;
  /** Set if only these addresses matter, so that the other family needs no answer. */
  readonly family?: 4 | 6;
}

interface ServiceLookup {
  readonly type: 'service';
  readonly service: string;
  readonly proto: string;
  readonly domain: string;
}

/** As in Go, the domain is the whole name if both the service and the protocol are empty. */
export function serviceName({ service, proto, domain }: ServiceLookup): string {
  return service === '' && proto === '' ? domain : `_${service}._${proto}.${domain}`;
}

/** Result types of the lookups. For a name that doesn't exist the result is an empty list, not an error. */
export interface LookupResults {
  address: readonly string[];
  service: readonly SrvRecord[];
  interface: readonly string[];
  hostname: string;
  'file-exists': boolean;
  /** The text is wrapped if the file's own mode keeps other accounts from reading it. */
  file: string | { readonly privateText: string };
}

export type LookupResult = LookupResults[Lookup['type']];

/** Performs lookups on this host's network and disk. Its error messages are shown to users. */
export interface Resolver {
  /** Resolves with the result for the lookup's type. Stops when the signal aborts. `last` is a name's last answer. */
  resolve(lookup: Lookup, signal: AbortSignal, last?: LookupResult): Promise<LookupResult>;
}

/** Has both if DNS hasn't answered, and the name's last answer is used instead. */
export type LookupOutcome = { readonly value: LookupResult } | { readonly failure: Phrase };

/** A lookup of a name to which DNS has given no answer, not even that the name doesn't exist. */
export interface Unanswered {
  readonly id: string;
  readonly failure: string;
  /** Whether the template has got the name's last answer instead. */
  readonly hasLastAnswer: boolean;
}

/** Maximum number of last answers, and of the names in one message. */
const MAX_LAST_ANSWERS = 50_000;
const MAX_DESCRIBED = 3;

/** The last answer of DNS for each name. The answers that were given longest ago are forgotten first. */
export class LastAnswers {
  readonly #answers = new Map<string, LookupResult>();

  get(lookup: Lookup): LookupResult | undefined {
    return this.#answers.get(JSON.stringify(lookup));
  }

  /** Ignores other lookups than those of names: a file that can't be read any longer has no substitute. */
  remember(lookup: Lookup, answer: LookupResult): void {
    if (!asksDns(lookup)) return;
    const id = JSON.stringify(lookup);
    this.#answers.delete(id);
    this.#answers.set(id, answer);
    if (this.#answers.size > MAX_LAST_ANSWERS) this.#answers.delete(this.#answers.keys().next().value ?? '');
  }
}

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

  /** Returns those of the lookups that DNS hasn't answered. */
  unanswered(lookups: readonly Lookup[]): readonly Unanswered[] {
    return lookups.filter(asksDns).flatMap((lookup) => {
      const outcome = this.get(lookup);
      if (outcome === undefined || !('failure' in outcome)) return [];
      return { id: JSON.stringify(lookup), failure: outcome.failure.text, hasLastAnswer: 'value' in outcome };
    });
  }
}

/** Ignores the wording of a failure, and the order of a list, which name servers shuffle. */
export function isSameOutcome(known: LookupOutcome | undefined, found: LookupOutcome): boolean {
  return known !== undefined && comparable(known) === comparable(found);
}

function comparable(outcome: LookupOutcome): string | boolean | undefined {
  if ('failure' in outcome) return undefined;
  const { value } = outcome;
  if (typeof value !== 'object') return value;
  if ('privateText' in value) return JSON.stringify(value);
  return value
    .map((one) => JSON.stringify(one))
    .sort()
    .join();
}

export function asksDns({ type }: Lookup): boolean {
  return type === 'address' || type === 'service';
}

/** Names the first few lookups, each with its error. */
export function describeUnanswered(unanswered: readonly Unanswered[]): string {
  const failures = [...new Set(unanswered.map(({ failure }) => printableLine(failure)))];
  const more = failures.length > MAX_DESCRIBED ? [`and ${failures.length - MAX_DESCRIBED} more`] : [];
  return `no answer from DNS for ${[...failures.slice(0, MAX_DESCRIBED), ...more].join('; ')}`;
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
      return `the services ${serviceName(lookup)}`;
    case 'interface':
      return `the addresses of interface ${lookup.name}`;
    case 'hostname':
      return "this host's name";
    case 'file-exists':
    case 'file':
      return `the file ${lookup.path}`;
  }
}
