import { messageOf, runInSlices, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { decode } from '../../../../lib/syntax/index.ts';
import type { OperatingSystem, OsFiles } from '../../../os/operating-system.ts';
import type { FileChange, NewContent, ServiceWarning } from '../../../types.ts';
import { type HaproxyConfiguration, joinPath, readDataFile } from './configuration.ts';
import { disabledProxies, findDirectives, inheritance, isBackend, nameOf, sectionsIn } from './document.ts';

const ENTRIES_PER_SLICE = 5_000;
const MAX_WARNINGS = 100;
/** A name that is looked up in a map: what precedes it, the file, the default, and what follows. */
const MAP_LOOKUP = /^([^%$]*)%\[[^\]]*,map\w*\(([^,)$]+)(?:,([^)$]*))?\)\]([^%$]*)$/;
/** With one of these, a server of weight 0 still gets requests. */
export const PERSISTENCE = ['cookie', 'stick', 'persist', 'use-server'];

interface Rule {
  readonly path: string;
  readonly map?: string;
}

/** What HAProxy's configuration says about the requests that its backends can get. */
export interface Backends {
  exists(name: string): boolean;
  isInUse(name: string): boolean;
  /** The file with a rule that names the backend, and the map in which that rule finds the name. */
  ruleFor(name: string): Rule | undefined;
  /** Names the file, if the backend counts as in use only because confetd can't read that file. */
  doubtAbout(name: string): string | undefined;
  /** Goes by the files that confetd can read. */
  hasPersistence(name: string): boolean;
}

/**
 * A backend is in use if it is a `listen` section, or if a rule can select it, whatever that rule's condition. A proxy
 * that is `disabled` isn't in use, and its rules select nothing. `contents` take the place of the maps on disk.
 */
export async function analyzeBackends(
  configuration: HaproxyConfiguration,
  { files: disk, clock }: Pick<OperatingSystem, 'files' | 'clock'>,
  contents?: readonly NewContent[],
): Promise<Backends> {
  const files = contents === undefined ? disk : await withVersions(disk, contents);
  const { after: sources, problem, invocation } = configuration;
  const sections = sectionsIn(sources);
  const selected = new Map<string, Rule | undefined>(
    sections.filter(({ kind }) => kind === 'listen').map((section) => [nameOf(section), undefined]),
  );
  const prefixes: string[] = [];
  const unread = problem === undefined ? [] : [{ prefix: '', cause: problem }];
  const isDisabled = disabledProxies(sources, 'certainly');
  // The proxies that inherit a rule from their defaults may be `enabled` again.
  const rules = findDirectives(sources, ['use_backend', 'default_backend']).filter(
    ({ section }) => section.kind === 'defaults' || !isDisabled(section),
  );
  for (const [name, source] of new Map(rules.map(({ line, source }) => [line.words[1] ?? '', source]))) {
    const [, before = '', path, fallback = '', after = ''] = MAP_LOOKUP.exec(name) ?? [];
    if (path === undefined) {
      if (/[%$]/.test(name)) prefixes.push(name.replace(/[%$].*/s, ''));
      else selected.set(name, { path: source.path });
      continue;
    }
    try {
      const map = await readDataFile(invocation.root + joinPath(invocation.directory, decode(path)), files);
      if (map === undefined) throw new Error(`confetd can't find the map ${decode(path)}`);
      const values = await runInSlices(valuesOf(map), clock);
      const rule = { path: source.path, map: decode(path) };
      for (const value of [...values, fallback]) selected.set(`${before}${value}${after}`, rule);
    } catch (error) {
      unread.push({ prefix: before, cause: messageOf(error) });
    }
  }
  const backends = sections.filter(isBackend);
  const names = new Set(backends.map(nameOf));
  const enabled = new Set(backends.filter((section) => !isDisabled(section)).map(nameOf));
  const isOff = (name: string): boolean => names.has(name) && !enabled.has(name);
  const isSelected = (name: string): boolean =>
    selected.has(name) || prefixes.some((prefix) => name.startsWith(prefix));
  const doubtAbout = (name: string): string | undefined =>
    isSelected(name) || isOff(name) ? undefined : unread.find(({ prefix }) => name.startsWith(prefix))?.cause;

  return {
    exists: (name) => names.has(name),
    isInUse: (name) => !isOff(name) && (isSelected(name) || doubtAbout(name) !== undefined),
    ruleFor: (name) => selected.get(name),
    doubtAbout,
    hasPersistence(name) {
      const defaults = inheritance(sources);
      return backends
        .filter((section) => nameOf(section) === name)
        .flatMap((section) => [section, ...(defaults.get(section) ?? []).map((place) => place.section)])
        .some(({ directives }) =>
          directives.some(({ words: [keyword = ''] }) => PERSISTENCE.includes(keyword)),
        );
    },
  };
}

/** See `Analysis.warnings`. Finds the values of maps for which requests get 503. Rejects if a map can't be read. */
export async function findMapWarnings(
  configuration: HaproxyConfiguration,
  changes: readonly FileChange[],
  os: Pick<OperatingSystem, 'files' | 'clock'>,
): Promise<readonly ServiceWarning[] | undefined> {
  const { before, after, invocation, problem } = configuration;
  if (problem !== undefined || !invocation.isRunning) return undefined;
  const missing = await findMissingBackends(after, invocation, changes, os);
  if (missing.size === 0) return [];
  // A file whose previous content isn't known counts as unchanged.
  const isKnown = (file: FileChange): boolean => file.before !== undefined || file.isNew === true;
  const previous = changes.map((file) => (isKnown(file) ? { ...file, after: file.before } : file));
  const sources = after.every(({ change }) => change === undefined || isKnown(change)) ? before : after;
  const old = await findMissingBackends(sources, invocation, previous, os);
  const added: ServiceWarning[] = [];
  const kept: ServiceWarning[] = [];
  const budget = new SliceBudget(ENTRIES_PER_SLICE);
  for (const text of missing) {
    const isOwn = !old.has(text);
    const list = isOwn ? added : kept;
    if (list.length < MAX_WARNINGS) list.push({ text, path: undefined, fingerprint: text, isOwn });
    if (budget.consume(1)) await os.clock.yield();
  }
  return [...added, ...kept];
}

/** Describes each backend that doesn't exist, although a frontend without a default takes its name from a map. */
async function findMissingBackends(
  sources: HaproxyConfiguration['after'],
  { root, directory }: HaproxyConfiguration['invocation'],
  contents: readonly NewContent[],
  { files: disk, clock }: Pick<OperatingSystem, 'files' | 'clock'>,
): Promise<ReadonlySet<string>> {
  const missing = new Set<string>();
  const lookups = findLookupsWithoutDefault(sources);
  if (lookups.size === 0) return missing;
  const backends = sectionsIn(sources).filter(isBackend);
  const names = new Set(backends.map((section) => decode(nameOf(section))));
  // A variable may stand for any name.
  if ([...names].some((name) => name.includes('$'))) return missing;
  const files = await withVersions(disk, contents);
  const budget = new SliceBudget(ENTRIES_PER_SLICE);
  for (const lookup of lookups) {
    const [, prefix, path = '', , suffix] = MAP_LOOKUP.exec(decode(lookup)) ?? [];
    const map = (await readDataFile(root + joinPath(directory, path), files)) ?? '';
    for (const value of await runInSlices(valuesOf(map), clock)) {
      const name = `${prefix}${value}${suffix}`;
      // `map_regm` replaces a reference such as \1 with a part of the request.
      if (!names.has(name) && !value.includes('\\'))
        missing.add(
          `${path} selects the backend '${name}', which doesn't exist: correct the map, or add the backend`,
        );
      if (budget.consume(1)) await clock.yield();
    }
  }
  return missing;
}

/** The arguments of `use_backend` that are a `MAP_LOOKUP`. A `listen` section is its own default. */
function findLookupsWithoutDefault(sources: HaproxyConfiguration['after']): ReadonlySet<string> {
  const rules = findDirectives(sources, ['use_backend']).filter(
    ({ section, line, isConditional }) =>
      section.kind === 'frontend' && !isConditional && MAP_LOOKUP.test(line.words[1] ?? ''),
  );
  if (rules.length === 0) return new Set();
  const isDisabled = disabledProxies(sources, 'possibly');
  const defaults = inheritance(sources);
  const withDefault = new Set(findDirectives(sources, ['default_backend']).map(({ section }) => section));
  return new Set(
    rules
      .filter(({ section }) => !isDisabled(section) && !withDefault.has(section))
      .filter(({ section }) => !defaults.get(section)?.some((parent) => withDefault.has(parent.section)))
      .map(({ line }) => line.words[1] ?? ''),
  );
}

function* valuesOf(map: string): Sliced<ReadonlySet<string>> {
  const values = new Set<string>();
  const budget = new SliceBudget(ENTRIES_PER_SLICE);
  for (const [, value = ''] of map.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\S+)/gm)) {
    values.add(value);
    if (budget.consume(1)) yield;
  }
  return values;
}

/** A view of the disk in which some files, such as maps, have other versions. */
async function withVersions(disk: OsFiles, files: readonly NewContent[]): Promise<OsFiles> {
  const byId = new Map<string | undefined, NewContent>();
  for (const file of files) byId.set((await disk.identify(file.dest))?.id ?? file.dest, file);
  const read: OsFiles['read'] = async (path, maxBytes) => {
    const file = byId.get((await disk.identify(path))?.id ?? path);
    if (file === undefined) return disk.read(path, maxBytes);
    return file.after && { text: file.after.toString(), changedMs: 0, untrustedUid: undefined };
  };
  return { ...disk, read };
}
