import type {
  DirectoryDependencies,
  GlobDependencies,
  KeyDependencies,
  KeyDependency,
  OtherDependencies,
  RenderWhyResponse,
  ResourceStatus,
} from '../../../proto/generated/render.js';
import type { Dependencies, Lookup, RenderContext } from '../../template/index.js';
import { MirrorView } from '../keys/view.js';
import type { PassContext } from '../pass/context.js';
import { environmentOf } from '../pass/draft.js';
import { unifiedDiff } from '../status/diff.js';
import type { Target } from '../target/target.js';
import { encodeCommand, encodePass } from './records.js';

/** Maximum number of entries per list, whatever the request says. */
const MAX_LISTED = 10_000;
/** Maximum length of all names in a response, in characters: keys may be long, and messages have a size limit. */
const MAX_CHARACTERS = 1024 * 1024;
/** Number of keys to look up before yielding to the event loop. */
const SLICE = 5_000;
const IS_SET = 'set';

/**
 * Explains what a file is made from, and what caused its last render. The dependencies are those of the last render,
 * looked up in the current keys. `limit` is the maximum length of each list; the counts include all entries.
 */
export async function why(
  target: Target,
  status: ResourceStatus,
  { limit, reveal }: { readonly limit: number; readonly reveal: boolean },
  context: PassContext,
): Promise<RenderWhyResponse> {
  const { resource, template, dependencies, history, state } = target;
  const { passes, caused } = history;
  const budget = new Budget(Math.min(limit, MAX_LISTED));
  const looked = await lookUp(target, dependencies, budget, context);
  const explained: RenderWhyResponse = {
    status,
    file: resource.position.file,
    line: resource.position.line,
    templateFiles: [...(template?.files ?? [resource.srcPath])],
    item: resource.item?.key ?? '',
    known: dependencies !== undefined,
    subtrees: [...resource.subtrees],
    ...looked,
    others: othersOf(target, budget, context.deps.env),
    cause: history.cause,
    caused: caused && encodePass(caused, resource.dest),
    passes: passes.map((pass) => encodePass(pass, resource.dest)),
    verify: state.verify && encodeCommand(state.verify),
    diff: lastDiff(target),
    diffIsPrivate: target.isPrivate,
    sensitive: status.sensitive || target.excerpt?.isSensitive === true,
  };
  return explained.sensitive && !reveal ? withoutContent(explained) : explained;
}

/** A template can make a name from a value. So only names that the store or the environment has are listed. */
function withoutContent(explained: RenderWhyResponse): RenderWhyResponse {
  const { keys, globs, directories, others } = explained;
  const only = <Entry>(
    all: { count: number; list: Entry[] } | undefined,
    isKept: (entry: Entry) => boolean,
  ) => all && { count: all.count, list: all.list.filter(isKept) };
  return {
    ...explained,
    diff: '',
    keys: only(keys, ({ exists }) => exists),
    globs: only(globs, ({ matches }) => matches > 0),
    directories: only(directories, ({ names }) => names > 0),
    others: only(others, ({ kind, state }) => kind === 'variable' && state === IS_SET),
  };
}

/** What the last change was, written or not; '' if that isn't known, or the content isn't text. */
function lastDiff({ excerpt, resource: { dest } }: Target): string {
  if (excerpt === undefined) return '';
  const diff = unifiedDiff(dest, excerpt.before, excerpt.after) ?? '';
  return diff.replace(
    /^@@ -(\d+)(,\d+)? \+(\d+)/gm,
    (_, old: string, count: string | undefined, now: string) =>
      `@@ -${Number(old) + excerpt.skipped}${count ?? ''} +${Number(now) + excerpt.skipped}`,
  );
}

type LookedUp = Pick<RenderWhyResponse, 'keys' | 'globs' | 'directories' | 'newest' | 'hasRevisions'>;

async function lookUp(
  { resource }: Target,
  dependencies: Dependencies | undefined,
  budget: Budget,
  { mirror, deps: { clock } }: PassContext,
): Promise<LookedUp> {
  // As the template sees them, and all at one revision, although the mirror may change meanwhile.
  const view = new MirrorView(mirror.clone(), resource);
  const { prefix } = resource;
  let newest: KeyDependency | undefined;
  const keys: KeyDependencies = { count: dependencies?.keys.size ?? 0, list: [] };
  let since = 0;
  const breathe = async (cost: number): Promise<void> => {
    since += cost;
    if (since < SLICE) return;
    since = 0;
    await clock.yield();
  };
  for (const name of dependencies?.keys ?? []) {
    const pair = view.get(name.slice(prefix.length) || '/');
    const found = { key: name, exists: pair !== undefined, revision: pair?.modRevision ?? 0 };
    newest = newer(newest, found);
    budget.add(keys.list, name.length, () => found);
    await breathe(1);
  }
  const patterns = [...(dependencies?.patterns ?? [])];
  const globs: GlobDependencies = { count: patterns.length, list: [] };
  for (const pattern of patterns) {
    const pairs = view.glob(pattern);
    let matched: KeyDependency | undefined;
    for (const { key, modRevision } of pairs)
      matched = newer(matched, { key: fullName(prefix, key), exists: true, revision: modRevision });
    if (matched !== undefined) newest = newer(newest, matched);
    budget.add(globs.list, prefix.length + pattern.length, () => ({
      glob: prefix + pattern,
      matches: pairs.length,
      revision: matched?.revision ?? 0,
    }));
    await breathe(pairs.length + 1);
  }
  const directories: DirectoryDependencies = { count: dependencies?.directories.size ?? 0, list: [] };
  for (const directory of dependencies?.directories ?? []) {
    budget.add(directories.list, directory.length, () => ({
      directory: `${directory}/`,
      names: view.ls(directory.slice(prefix.length) || '/').length,
    }));
    await breathe(1);
  }
  return { keys, globs, directories, newest, hasRevisions: newest !== undefined && newest.revision > 0 };
}

/** The source's name for a key that a template sees. */
function fullName(prefix: string, key: string): string {
  return prefix !== '' && key === '/' ? prefix : prefix + key;
}

function othersOf(target: Target, budget: Budget, variablesOf: RenderContext['env']): OtherDependencies {
  const { variables, lookups } = target.inputs;
  const env = environmentOf(target, variablesOf);
  const others: OtherDependencies = { count: variables.size + lookups.length, list: [] };
  for (const name of variables) {
    const state = Object.hasOwn(env, name) && env[name] !== undefined ? IS_SET : 'not set';
    budget.add(others.list, name.length, () => ({ kind: 'variable', name, state }));
  }
  for (const lookup of lookups) {
    const answer = target.answers.get(lookup);
    const name = nameOf(lookup);
    const state =
      answer === undefined ? 'not looked up yet' : 'failure' in answer ? answer.failure : said(answer.value);
    budget.add(others.list, name.length + state.length, () => ({ kind: lookup.type, name, state }));
  }
  return others;
}

function nameOf(lookup: Lookup): string {
  switch (lookup.type) {
    case 'address':
      return lookup.host;
    case 'service':
      return `_${lookup.service}._${lookup.proto}.${lookup.domain}`;
    case 'interface':
      return lookup.name;
    case 'hostname':
      return '';
    case 'file':
    case 'file-exists':
      return lookup.path;
  }
}

/** Describes a result without its content, which may be a secret. */
function said(value: unknown): string {
  if (Array.isArray(value)) return `${value.length} found`;
  if (typeof value === 'boolean') return value ? 'is there' : 'is not there';
  return typeof value === 'string' ? `${Buffer.byteLength(value)} bytes` : 'found';
}

/** The existing key with the higher revision; the first one if they are equal. */
function newer(first: KeyDependency | undefined, other: KeyDependency): KeyDependency | undefined {
  return other.exists && (first === undefined || other.revision > first.revision) ? other : first;
}

/** Limits the size of a response. */
class Budget {
  readonly #limit: number;
  #characters = MAX_CHARACTERS;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Adds an entry to a list if it and the response have room for it. */
  add<T>(list: T[], characters: number, make: () => T): void {
    if (list.length >= this.#limit || characters > this.#characters) return;
    this.#characters -= characters;
    list.push(make());
  }
}
