// The URLs to which `proxy_pass` and similar directives can send requests, with their variables replaced.
import type { Sliced } from '../../../lib/index.ts';
import { Unobservable } from '../../drain/unobservable.ts';
import type { NginxConfiguration, NginxStatement } from './configuration.ts';

/** Stands for the rest of a URL from a variable whose value isn't in the files, as when the request chooses it. */
export const ANY = '\0';
/** The limit for a whole configuration. A step is one value of a variable in one URL, so a site takes a few. */
const MAX_STEPS = 1_000_000;
/** Maximum number of variables that are replaced to get one URL. */
const MAX_DEPTH = 100;
const STEPS_PER_SLICE = 250;
const VARIABLE = /\$(?:\{(\w+)\}|(\w+))/;
/** The variables whose values begin with a slash, so that they end the host in a URL. */
const PATH_VARIABLES = ['uri', 'request_uri', 'document_uri'];
const MAP_BLOCKS = ['map', 'geo', 'split_clients'];
const MAP_PARAMETERS = ['hostnames', 'volatile'];

export interface Destination {
  /** May lack its path. */
  readonly url: string;
  /** The directive, and the file of its `location` or `server`. */
  readonly place: string;
  /** Whether the directive has no variable, so that nginx has resolved its host when it loaded the files. */
  readonly isFixed: boolean;
}

/** A `set` directive. Through `previous`, it also stands for those that have run before it. */
interface Assignment {
  readonly name: string;
  readonly text: string;
  /** False if a request can skip the directive, because of an `if` or a `break`. */
  readonly isCertain: boolean;
  readonly previous: Assignment | undefined;
}

/** By variable, the assignments in one `server` block, including those in its locations. */
type ServerVariables = Map<string, Assignment[]>;

interface Pass {
  readonly target: string;
  readonly directive: string;
  readonly file: string;
  /** The last assignment before the request is passed on. */
  readonly last: Assignment | undefined;
  readonly server: ServerVariables;
}

/** A part of a URL that may still have variables. */
interface Part {
  readonly text: string;
  /** The last assignment before the text is evaluated. */
  readonly last: Assignment | undefined;
  /** The assignments that have led to this text. None of them can be its own input. */
  readonly sources: readonly Assignment[];
}

/** @throws {Unobservable} if the variables have too many combinations. */
export function* findDestinations(configuration: NginxConfiguration): Sliced<readonly Destination[]> {
  const index = new Index(configuration);
  yield* index.addOutsideServers(configuration.statements);
  const expander = new Expander(index);
  for (const pass of index.passes) yield* expander.add(pass);
  return [...expander.destinations.values()];
}

class Index {
  readonly passes: Pass[] = [];
  /** The values of the variables that all servers share. */
  readonly shared = new Map([['scheme', new Set(['http', 'https'])]]);
  /** The variables that some `set` assigns. */
  readonly assigned = new Set<string>();
  readonly #origins: NginxConfiguration['origins'];

  constructor({ origins }: NginxConfiguration) {
    this.#origins = origins;
  }

  *addOutsideServers(statements: readonly NginxStatement[]): Sliced<void> {
    for (const [count, statement] of statements.entries()) {
      const { name, args, block = [] } = statement;
      if (count % STEPS_PER_SLICE === 0) yield;
      if (MAP_BLOCKS.includes(name)) yield* this.#addMap(variableName(args.at(-1)), block);
      else if (name === 'http' || name === 'stream') yield* this.addOutsideServers(block);
      else if (name === 'server') yield* this.#addServer(statement);
    }
  }

  *#addMap(name: string, entries: readonly NginxStatement[]): Sliced<void> {
    const values = this.shared.getOrInsertComputed(name, () => new Set());
    for (const [count, entry] of entries.entries()) {
      if (count % STEPS_PER_SLICE === 0) yield;
      if (!MAP_PARAMETERS.includes(entry.name)) values.add(entry.args[0] ?? '');
    }
  }

  *#addServer(statement: NginxStatement): Sliced<void> {
    const server: ServerVariables = new Map();
    const last = this.#addBlock(statement, undefined, server);
    // After a `rewrite`, and in a named location, a request still has the values from the location that it has left.
    const inner = [...descendantsOf(statement)];
    const hasRewrite = inner.some(({ name }) => name === 'rewrite');
    for (const location of inner.filter(({ name }) => name === 'location')) {
      this.#addBlock(location, hasRewrite || location.args[0]?.startsWith('@') ? undefined : last, server);
      yield;
    }
  }

  /** Adds a `server` or a `location`, without the locations in it. Returns its last assignment. */
  #addBlock(statement: NginxStatement, first: Assignment | undefined, server: ServerVariables) {
    const passes: NginxStatement[] = [];
    let last = first;
    let mayHaveStopped = false;
    const visit = (child: NginxStatement, isConditional: boolean): void => {
      const { name, args, block } = child;
      if (block !== undefined) {
        if (name !== 'location') for (const inner of block) visit(inner, true);
      } else if (name === 'set') {
        const isCertain = !isConditional && !mayHaveStopped;
        last = { name: variableName(args[0]), text: args[1] ?? ANY, isCertain, previous: last };
        server.getOrInsert(last.name, []).push(last);
        this.assigned.add(last.name);
      } else if (name.endsWith('_pass')) passes.push(child);
      else mayHaveStopped ||= name === 'break' || (name === 'rewrite' && args[2] === 'break');
    };
    for (const child of statement.block ?? []) visit(child, false);
    const file = this.#origins.get(statement) ?? '';
    for (const { name, args } of passes)
      this.passes.push({ target: args[0] ?? '', directive: name, file, last, server });
    return last;
  }
}

class Expander {
  /** By URL. */
  readonly destinations = new Map<string, Destination>();
  readonly #index: Index;
  /** The targets that mean the same in all servers, and have been expanded. Many sites may share one large `map`. */
  readonly #done = new Set<string>();
  #steps = 0;

  constructor(index: Index) {
    this.#index = index;
  }

  *add(pass: Pass): Sliced<void> {
    const { target, directive, file, last } = pass;
    if (this.#done.has(target)) return;
    this.#done.add(target);
    yield* this.#expand('', [{ text: target, last, sources: [] }], 0, {
      ...pass,
      place: `${directive} in ${file}`,
    });
  }

  /** Adds the URLs that begin with `start` and go on with `parts`. */
  *#expand(
    start: string,
    parts: readonly Part[],
    depth: number,
    pass: Pass & { place: string },
  ): Sliced<void> {
    const [part, ...rest] = parts;
    if (part === undefined) return this.#record(start, pass);
    const match = VARIABLE.exec(part.text);
    if (match === null) return yield* this.#expand(start + part.text, rest, depth, pass);
    const before = start + part.text.slice(0, match.index);
    const name = (match[1] ?? match[2] ?? '').toLowerCase();
    if (PATH_VARIABLES.includes(name) || /(?:^|[^:/])\/(?!\/)/.test(before))
      return this.#record(before, pass);
    if (this.#index.assigned.has(name)) this.#done.delete(pass.target);
    const after = { ...part, text: part.text.slice(match.index + match[0].length) };
    let hasValue = false;
    for (const value of this.#valuesOf(name, part, pass.server)) {
      hasValue = true;
      if (++this.#steps > MAX_STEPS || depth >= MAX_DEPTH)
        throw new Unobservable(`the variables of ${pass.place} have too many combinations to examine`);
      if (this.#steps % STEPS_PER_SLICE === 0) yield;
      yield* this.#expand(before, [value, after, ...rest], depth + 1, pass);
    }
    if (!hasValue) this.#record(before + ANY, pass);
  }

  *#valuesOf(name: string, { last, sources }: Part, server: ServerVariables): Generator<Part> {
    const partOf = (one: Assignment): Part => ({
      text: one.text,
      last: one.previous,
      sources: [...sources, one],
    });
    const earlier: Assignment[] = [];
    for (let one = last; one !== undefined && earlier.at(-1)?.isCertain !== true; one = one.previous)
      if (one.name === name) earlier.push(one);
    const isSettled = earlier.at(-1)?.isCertain === true;
    for (const one of isSettled ? earlier : (server.get(name) ?? []))
      if (!sources.includes(one)) yield partOf(one);
    if (!isSettled) for (const text of this.#index.shared.get(name) ?? []) yield { text, last, sources };
  }

  #record(url: string, { place, target }: { readonly place: string; readonly target: string }): void {
    const isFixed = !VARIABLE.test(target);
    if (isFixed || !this.destinations.has(url)) this.destinations.set(url, { url, place, isFixed });
  }
}

function variableName(variable = ''): string {
  return variable.slice(1).toLowerCase();
}

function* descendantsOf({ block = [] }: NginxStatement): Generator<NginxStatement> {
  for (const child of block) {
    yield child;
    if (child.block !== undefined) yield* descendantsOf(child);
  }
}
