import { layerOf, type Mirror, type Pair } from '../../backends/index.ts';
import {
  RenderWhyResponse_DiffOutcome as DiffOutcome,
  type DirectoryDependencies,
  type GlobDependencies,
  type KeyDependencies,
  type KeyDependency,
  type OtherDependencies,
  type RenderWhyResponse,
  type ResourceStatus,
} from '../../proto/generated/render.ts';
import { type Lookup, type RenderContext, serviceName } from '../../templates/index.ts';
import {
  type DesiredDeps,
  type Excerpt,
  environmentOf,
  type ManagedFile,
  MirrorView,
} from '../desired/index.ts';
import { backendOf, isLocal } from '../key-loss/index.ts';
import { encodeReason } from './encode.ts';
import { encodeCommand, encodeHistoryEntry } from './encode-records.ts';
import { changeAtResume, diffOf, shownChange } from './shown-change.ts';

/** Maximum number of entries per list, whatever the request says. */
const MAX_LISTED = 10_000;
/** Maximum length of all names in a response, in characters: keys may be long, and messages have a size limit. */
const MAX_CHARACTERS = 1024 * 1024;
/** Number of keys to look up before yielding to the event loop. */
const SLICE = 5_000;
const IS_SET = 'set';

/**
 * Explains what a file is rendered from, and what caused its last render. The dependencies are those of the last render,
 * looked up in the current keys. `limit` is the maximum length of each list; the counts include all entries.
 */
export async function why(
  file: ManagedFile,
  status: ResourceStatus,
  {
    limit,
    reveal,
    edit,
  }: { readonly limit: number; readonly reveal: boolean; readonly edit: Excerpt | undefined },
  keys: Mirror,
  { clock, env, files }: Pick<DesiredDeps, 'clock' | 'env' | 'files'>,
): Promise<RenderWhyResponse & { readonly diffIsForeign: boolean }> {
  const {
    resource,
    definition: { template },
    renderer: { dependencies, syntax },
    history,
  } = file;
  const { entries, caused } = history;
  const { verify } = file.record.value;
  const budget = new Budget(Math.min(limit, MAX_LISTED));
  const lookedUp = await lookUp(file, budget, keys, clock);
  const change = (await changeAtResume(file, status, files)) ?? shownChange(file, status);
  const excerpt = change?.excerpt;
  const explained: RenderWhyResponse = {
    status,
    file: resource.position.file,
    line: resource.position.line,
    templateFiles: [...(template?.files ?? [resource.srcPath])],
    syntax: syntax?.name ?? '',
    syntaxReason: syntax?.reason ?? '',
    item: resource.item?.key ?? '',
    known: dependencies !== undefined,
    subtrees: [...resource.subtrees],
    ...lookedUp,
    others: othersOf(file, budget, env),
    cause: history.cause,
    caused: caused && encodeHistoryEntry(caused, resource.dest),
    reconciles: entries.map((entry) => encodeHistoryEntry(entry, resource.dest)),
    verify: verify && encodeCommand(verify),
    diff: excerpt === undefined ? '' : diffOf(file.dest, excerpt),
    edit: edit && diffOf(file.dest, edit),
    diffOutcome: change?.outcome ?? DiffOutcome.UNSPECIFIED,
    diffRevision: change?.revision ?? 0,
    ...(change?.overwritesEdit && { overwritesEdit: true }),
    ...(history.pausedFailure && { renderProblem: encodeReason(history.pausedFailure, { dest: file.dest }) }),
    diffIsPrivate: history.isPrivate,
    sensitive: status.sensitive || [excerpt, edit, history.written?.excerpt].some((one) => one?.isSensitive),
    content: undefined,
    templates: [],
    hookOutput: '',
  };
  const diffIsForeign = excerpt?.isForeign === true;
  return { ...(explained.sensitive && !reveal ? withoutContent(explained) : explained), diffIsForeign };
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
    edit: explained.edit && '',
    keys: only(keys, ({ exists }) => exists),
    globs: only(globs, ({ matches }) => matches > 0),
    directories: only(directories, ({ names }) => names > 0),
    others: only(others, ({ kind, state }) => kind === 'variable' && state === IS_SET),
  };
}

type LookedUp = Pick<RenderWhyResponse, 'keys' | 'globs' | 'directories' | 'newest' | 'hasRevisions'>;

async function lookUp(
  { resource, renderer: { dependencies } }: ManagedFile,
  budget: Budget,
  snapshot: Mirror,
  clock: DesiredDeps['clock'],
): Promise<LookedUp> {
  // As the template sees them.
  const view = new MirrorView(snapshot, resource);
  const { prefix } = resource;
  let newest: KeyDependency | undefined;
  const keys: KeyDependencies = { count: 0, list: [] };
  /** Only local paths are named, because the address or the command of another backend may contain a password. */
  const layersOf = (pairs: readonly Pair[]): string | undefined => {
    if (snapshot.layers.length === 1) return undefined;
    const layers = new Set(
      pairs.flatMap(({ key, value }) => layerOf(snapshot.layers, fullName(prefix, key), value) ?? []),
    );
    return [...layers]
      .map((one) => (isLocal(one) ? one.origin : (backendOf(one.origin) ?? 'store')))
      .join(', ');
  };
  let since = 0;
  const yieldAfter = async (cost: number): Promise<void> => {
    since += cost;
    if (since < SLICE) return;
    since = 0;
    await clock.yield();
  };
  // Handlebars also looks for a value at each directory on the way to a missing key.
  const passed = new Set<string>();
  for (const record of dependencies?.records ?? []) {
    for (let name = record; name !== '' && !passed.has(name); name = name.slice(0, name.lastIndexOf('/')))
      passed.add(name);
    await yieldAfter(1);
  }
  for (const name of dependencies?.keys ?? []) {
    await yieldAfter(1);
    const pair = view.get(name.slice(prefix.length) || '/');
    if (pair === undefined && passed.has(name)) continue;
    keys.count++;
    const found = { key: name, exists: pair !== undefined, revision: pair?.modRevision ?? 0 };
    newest = newer(newest, found);
    budget.add(keys.list, name.length, () => ({ ...found, layer: pair && layersOf([pair]) }));
  }
  for (const name of dependencies?.sources ?? [])
    for (const { key, modRevision: revision } of snapshot.templates(name))
      newest = newer(newest, { key, exists: true, revision });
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
      layer: layersOf(pairs),
    }));
    await yieldAfter(pairs.length + 1);
  }
  const listed = new Set(dependencies?.directories);
  for (const name of dependencies?.markers ?? []) {
    if (snapshot.get(name) === undefined && !passed.has(name)) listed.add(name);
    await yieldAfter(1);
  }
  const directories: DirectoryDependencies = { count: listed.size, list: [] };
  for (const directory of listed) {
    budget.add(directories.list, directory.length, () => ({
      directory: `${directory}/`,
      names: view.ls(directory.slice(prefix.length) || '/').length,
    }));
    await yieldAfter(1);
  }
  return { keys, globs, directories, newest, hasRevisions: newest !== undefined && newest.revision > 0 };
}

/** The source's name for a key that a template sees. */
function fullName(prefix: string, key: string): string {
  return prefix !== '' && key === '/' ? prefix : prefix + key;
}

function othersOf(
  { resource, renderer }: ManagedFile,
  budget: Budget,
  hostEnv: RenderContext['env'],
): OtherDependencies {
  const { variables, lookups } = renderer.inputs;
  const env = environmentOf(resource, hostEnv);
  const others: OtherDependencies = { count: variables.size + lookups.length, list: [] };
  for (const name of variables) {
    const state = Object.hasOwn(env, name) && env[name] !== undefined ? IS_SET : 'not set';
    budget.add(others.list, name.length, () => ({ kind: 'variable', name, state }));
  }
  for (const lookup of lookups) {
    const answer = renderer.lookups.get(lookup);
    const name = nameOf(lookup);
    const state =
      answer === undefined
        ? 'not looked up yet'
        : 'failure' in answer
          ? answer.failure.text
          : describeResult(answer.value);
    budget.add(others.list, name.length + state.length, () => ({ kind: lookup.type, name, state }));
  }
  return others;
}

function nameOf(lookup: Lookup): string {
  switch (lookup.type) {
    case 'address':
      return lookup.host;
    case 'service':
      return serviceName(lookup);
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
function describeResult(value: unknown): string {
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
