import {
  ENVIRONMENT,
  hasKeysBelow,
  inByteOrder,
  inSubtrees,
  isOnlyDirectory,
  keyOfVariable,
  type LayerKeys,
  listedVariable,
  type Mirror,
  mayFind,
  overrides,
  type Pair,
  replacementOf,
  textPrefix,
  variableFor,
  variableOfKey,
  variableOverList,
} from '../../../backends/index.ts';
import { compileGlob, type Glob, TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import { closestMatch, goQuote, isSecretName, sortAsBytes } from '../../../lib/text/index.ts';
import {
  canMatch,
  type Dependencies,
  type KeyArgument,
  KeyCopies,
  type KeyEntry,
  type KeyView,
  type Listings,
  type ListLookup,
  looksLikeVariable,
  type MisspelledField,
  pathBase,
  type TagNames,
  type Validation,
} from '../../../templates/index.ts';
import { isVault } from '../../key-loss/index.ts';
import { secrecyOfInput, strictest } from '../input-secrecy.ts';

/** The part of the mirror that a resource's template may see. */
export interface Visible {
  /** Trimmed from the keys. Either '' or with a leading slash and no trailing one. */
  readonly prefix: string;
  /** Cleaned names that begin with the prefix. */
  readonly subtrees: readonly string[];
  readonly missingKey?: 'error' | 'zero';
}

/**
 * A resource's keys during one render: the mirror, limited to the resource's subtrees, with the prefix trimmed. The
 * mirror must not change while a render uses the view. Records every lookup, including those that found nothing, as
 * {@link Dependencies}.
 */
export class MirrorView implements KeyView {
  readonly #mirror: Mirror;
  readonly #prefix: string;
  readonly #subtrees: readonly string[];
  /** The subtrees include everything under the prefix. */
  readonly #whole: boolean;
  readonly #lookups: RecordedLookups;
  readonly missingKey: 'error' | 'zero';
  readonly revision: number;
  /** Whether the render has failed for lack of a key. */
  lacksKey = false;
  /** By pattern, the keys that have passed its validation, without the prefix. */
  readonly validKeys = new Map<string, readonly string[]>();

  /** `revision` may be an earlier one, since which nothing has changed for the template. */
  constructor(
    mirror: Mirror,
    { prefix, subtrees, missingKey = 'error' }: Visible,
    revision = mirror.revision,
  ) {
    this.revision = revision;
    this.missingKey = missingKey;
    this.#mirror = mirror;
    this.#prefix = prefix;
    this.#subtrees = subtrees;
    this.#whole = subtrees.includes('') || (prefix !== '' && inSubtrees(subtrees, prefix));
    this.#lookups = new RecordedLookups(
      prefix,
      this.#whole ? undefined : subtrees,
      mirror.layers.filter(isVault),
    );
  }

  get prefix(): string {
    return this.#prefix;
  }

  /** What has been looked up so far. */
  get dependencies(): Dependencies {
    return this.#lookups;
  }

  /** Records the keys of a stored template. They are no data, so they don't count as `found`. */
  onSources(names: readonly string[]): void {
    this.#lookups.sources = new Set(names);
    for (const name of names)
      for (const { modRevision } of this.#mirror.templates(name))
        this.#lookups.newest = Math.max(this.#lookups.newest, modRevision);
  }

  get(key: string): Pair | undefined {
    const name = this.#full(key);
    if (name === undefined) {
      this.#lookups.relative.add(key);
      return undefined;
    }
    this.#lookups.keys.add(name);
    const pair = this.#pair(name);
    if (pair === undefined) return undefined;
    this.#lookups.read(pair);
    return this.#trimmed(pair);
  }

  get copies(): KeyCopies {
    this.#lookups.copies ??= new KeyCopies();
    return this.#lookups.copies;
  }

  onMisspelledField(field: MisspelledField): void {
    this.#lookups.fields ??= new Map();
    const { fields } = this.#lookups;
    if (fields.size < MAX_MISSPELLED_FIELDS && !fields.has(field.found)) fields.set(field.found, new Map());
    fields.get(field.found)?.set(field.key, field);
  }

  /** Must be called when the template has run to its end. */
  onComplete(names: TagNames): void {
    this.#lookups.names = names;
    this.#lookups.hasVariables = this.#mirror.layers.some(({ origin }) => origin === ENVIRONMENT);
  }

  onValid(pattern: string, keys: readonly string[]): void {
    this.validKeys.set(pattern, keys);
  }

  onValidation(validation: Validation): void {
    const { kind, type, path } = validation;
    this.#lookups.validations.set(`${kind} ${type} ${path}`, validation);
  }

  get isEnvironment(): boolean {
    return this.#mirror.layers.every(({ origin }) => origin === ENVIRONMENT);
  }

  onMissing(): void {
    this.lacksKey = true;
  }

  variableOf(key: string): string | undefined {
    const name = this.#full(key);
    if (name === undefined || this.#environmentFor(name) === undefined) return undefined;
    const source = this.#mirror.layers.findLast((layer) =>
      overrides(layer, layer.get(name) ?? variableFor(layer, name)),
    );
    const listed = source === undefined ? name : listedVariable(source, name)?.key;
    return listed && variableOfKey(listed);
  }

  glob(pattern: string): readonly Pair[] {
    const glob = compileGlob(pattern);
    this.#lookups.addGlob(pattern, glob);
    if (glob.literal !== '' && !glob.literal.startsWith('/')) this.#lookups.relative.add(pattern);
    const found = this.#matching(pattern, glob);
    // The prefix itself is also a key, named `/`, which a scan for the prefix and a literal slash misses.
    const matchesRoot = glob.literal === '/' && this.#prefix !== '' && glob.matches('/');
    const root = matchesRoot && this.#isVisible(this.#prefix) ? this.#mirror.get(this.#prefix) : undefined;
    const pairs = root === undefined ? found : [root, ...found];
    for (const pair of pairs) this.#lookups.read(pair);
    this.#lookups.listed('glob', this.#listPath(pattern), pairs.length);
    return this.#prefix === '' ? pairs : pairs.map((pair) => this.#trimmed(pair));
  }

  globDirectories(
    pattern: string,
    fields: readonly string[],
    required: readonly string[],
  ): ReadonlyMap<string, readonly Pair[]> {
    const found = new Map<string, Pair[]>();
    if (!pattern.startsWith('/')) return found;
    const globs = fields.map((field) => {
      const glob = compileGlob(field);
      this.#lookups.addGlob(field, glob);
      return glob;
    });
    const beginning = this.#prefix + compileGlob(pattern).literal;
    const [from, depth] = [this.#prefix.length, pattern.split('/').length - 1];
    for (const pair of this.#mirror.withPrefix(beginning)) {
      let end = from;
      for (let level = 0; level < depth && end >= 0; level++) end = pair.key.indexOf('/', end + 1);
      if (end >= 0 && this.#isVisible(pair.key, beginning))
        found.getOrInsertComputed(pair.key.slice(from, end), () => []).push(pair);
    }
    for (const [directory, pairs] of found) {
      const hasField =
        pairs.some(({ key }) => globs.some((glob) => glob.matches(key, from))) ||
        pairs.some(({ key }) => closestMatch(key.slice(from + directory.length + 1), required) !== undefined);
      // Consul stores a folder as a key without a value.
      if (!hasField || this.#mirror.get(this.#prefix + directory)?.value) found.delete(directory);
      else
        for (const [at, pair] of pairs.entries()) {
          this.#lookups.read(pair);
          pairs[at] = this.#trimmed(pair);
        }
    }
    if (found.size === 0) return found;
    // The directories may also have keys that no field names.
    const isLiteral = found.has(beginning.slice(from)) && !/[*?[]/.test(pattern);
    this.#lookups.trees.add(isLiteral ? beginning : beginning.slice(0, beginning.lastIndexOf('/')));
    this.#lookups.extendList(this.#listPath(pattern), found.size);
    return found;
  }

  #listPath(pattern: string): string {
    return this.#prefix.replace(/[\\*?[]/g, '\\$&') + pattern;
  }

  ls(path: string): readonly string[] {
    const directory = this.#directory(path);
    if (directory === undefined) return [];
    const names = this.#directories(directory);
    for (const leaf of this.#mirror.children(directory).leaves) {
      if (this.#isVisible(`${directory}/${leaf}`, directory)) names.add(leaf);
    }
    // A key is listed under its own name, which has no slash at its end.
    const isKey =
      !path.endsWith('/') && this.#isVisible(directory) && this.#mirror.get(directory) !== undefined;
    if (isKey && directory !== this.#prefix) names.add(pathBase(directory));
    this.#lookups.listed('ls', `${directory}/`, names.size);
    return sortAsBytes([...names]);
  }

  lsdir(path: string): readonly string[] {
    const directory = this.#directory(path);
    if (directory === undefined) return [];
    const names = this.#directories(directory);
    this.#lookups.listed('lsdir', `${directory}/`, names.size);
    return sortAsBytes([...names]);
  }

  entry(directory: string, name: string): KeyEntry {
    const key = `${directory}/${name}`;
    const full = this.#prefix + key;
    const found = this.#pair(full);
    const isHidden = found !== undefined && this.#isHiddenVariable(full);
    const pair = isHidden ? undefined : found;
    if (pair !== undefined) this.#lookups.read(pair);
    // The key of a variable such as `apiToken` is in lower case, which hides its last word.
    if (pair !== undefined && isSecretName(name)) this.#lookups.secrecy ??= 'suspected';
    const first = this.#isVisible(full) ? this.#mirror.first(`${full}/`) : undefined;
    const isDirectory = first !== undefined || (!this.#isVisible(full) && this.#hasVisibleKeys(full));
    const { keys, trees, markers, records } = this.#lookups;
    records.add(this.#prefix + directory);
    // A directory exists for as long as one of its keys does. So the render depends on just one of them, the marker,
    // and changes of the others cause no render. If there is no directory, any key below the name would create it.
    if (first === undefined) trees.add(full);
    else markers.add(first.key);
    (isDirectory && pair === undefined ? markers : keys).add(full);
    if (isDirectory) this.#lookups.foundDirectories.add(full);
    this.#lookups.found ||= isDirectory;
    return { name, key, value: pair && (this.#valueByExactName(full, name) ?? pair.value), isDirectory };
  }

  entries(directory: string): readonly KeyEntry[] {
    const full = this.#prefix + directory;
    this.#lookups.addDirectory(full);
    const { entries, pairs } = this.#contents(full);
    for (const pair of pairs) this.#lookups.read(pair);
    if (pairs.length > 0) this.#lookups.valueListings.add(`${directory.replace(/[\\*?[]/g, '\\$&')}/*`);
    this.#lookups.listed('ls', `${full}/`, entries.length);
    return entries;
  }

  names(directory: string): readonly string[] {
    return this.#contents(this.#prefix + directory).entries.map(({ name }) => name);
  }

  has(path: string): boolean {
    const name = this.#prefix + path;
    return (
      this.#pair(name) !== undefined || (this.#mirror.hasPrefix(`${name}/`) && this.#hasVisibleKeys(name))
    );
  }

  isVariableGroup(directory: string): boolean {
    const { layers } = this.#mirror;
    const name = this.#prefix + directory;
    if (!layers.some((layer) => layer.origin === ENVIRONMENT && hasKeysBelow(layer, name))) return false;
    const others = layers.filter(({ origin }) => origin !== ENVIRONMENT);
    // The answer depends on whether another layer has any key there.
    if (others.length > 0) this.#lookups.trees.add(name);
    return !others.some((layer) => hasKeysBelow(layer, name));
  }

  bypassedKeys(): readonly { readonly variable: string; readonly key: string }[] {
    if (this.#mirror.layers.length === 1) return [];
    return [...this.#lookups.keys].flatMap((name) => {
      const variable = name.slice(this.#prefix.length + 1);
      if (!looksLikeVariable(variable) || this.#environmentFor(name) === undefined) return [];
      const pair = this.#findByLetters(this.#prefix, lettersOf(variable));
      if (pair === undefined || pair.value === this.#pair(name)?.value || this.#lookups.keys.has(pair.key))
        return [];
      const { key } = this.#trimmed(pair);
      return this.variableOf(key) === undefined ? { variable, key } : [];
    });
  }

  /** Notes about the variables that have the name of a list that was read, and don't replace it. */
  hiddenVariableNotes(): readonly string[] {
    const { layers } = this.#mirror;
    if (layers.length === 1 || !layers.some(({ origin }) => origin === ENVIRONMENT)) return [];
    const { lists, foundDirectories, keys } = this.#lookups;
    const listed = [...lists].map(({ path }) => path.replace(/\/\*?$/, ''));
    return [...new Set([...listed, ...foundDirectories])].flatMap((name) => {
      const variable = variableOverList(layers, name);
      if (variable === undefined || replacementOf(layers, name) !== undefined) return [];
      // The template may read the variable itself, as with getv.
      if (keys.has(name)) return [];
      return `the variable ${variableOfKey(variable.key)} is ignored, because ${goQuote(name)} is a list in an earlier layer: to replace the list, set it to a JSON array, such as ["a", "b"]`;
    });
  }

  /** Finds a key below a directory by its path without case or separators, such as `apploglevel`. */
  #findByLetters(directory: string, letters: string): Pair | undefined {
    for (const { name, value, isDirectory } of this.#contents(directory).entries) {
      const [key, start] = [`${directory}/${name}`, lettersOf(name)];
      if (start === letters && value !== undefined) return this.#mirror.get(key);
      if (!isDirectory || start === '' || !letters.startsWith(start)) continue;
      const pair = this.#findByLetters(key, letters.slice(start.length));
      if (pair !== undefined) return pair;
    }
    return undefined;
  }

  canExist(path: string, kind: KeyArgument): boolean {
    if (this.#whole || canMatch({ prefix: this.#prefix, subtrees: this.#subtrees }, path, kind)) return true;
    return this.#environmentFor(this.#prefix + path) !== undefined;
  }

  modRevision(path: string): number {
    const name = this.#prefix + path;
    if (!name.endsWith('/')) return this.#mirror.get(name)?.modRevision ?? 0;
    return this.#mirror.withPrefix(name).reduce((newest, pair) => Math.max(newest, pair.modRevision), 0);
  }

  keysWhere(test: (value: string, key: string) => boolean): readonly string[] {
    const { keys, patterns } = this.#lookups;
    const found = new Set<string>();
    const add = (pair: Pair | undefined): void => {
      if (pair !== undefined && test(pair.value, pair.key)) found.add(this.#trimmed(pair).key);
    };
    for (const name of keys) add(this.#pair(name));
    for (const pattern of patterns)
      for (const pair of this.#matching(pattern, compileGlob(pattern))) add(pair);
    return sortAsBytes([...found]);
  }

  /** The visible entries of a directory, and the pairs of those that are keys. */
  #contents(directory: string): { entries: KeyEntry[]; pairs: readonly Pair[] } {
    const all = this.#mirror.contents(directory);
    const areAllVisible = this.#isVisible(directory);
    const pairs = areAllVisible ? all.pairs : all.pairs.filter(({ key }) => this.#isVisible(key, directory));
    const entryOf = (full: string, value: string | undefined, isDirectory: boolean): KeyEntry => ({
      name: full.slice(directory.length + 1),
      key: full.slice(this.#prefix.length),
      value,
      isDirectory,
    });
    const paths = all.directories.map((name) => `${directory}/${name}`);
    const subdirectories = new Set(
      areAllVisible ? paths : paths.filter((path) => this.#hasVisibleKeys(path, directory)),
    );
    const hasSubdirectories = subdirectories.size > 0;
    const entries = pairs.map(({ key, value }) =>
      entryOf(key, value, hasSubdirectories && subdirectories.delete(key)),
    );
    for (const path of subdirectories) entries.push(entryOf(path, undefined, true));
    if (hasSubdirectories) entries.sort((a, b) => (a.name < b.name ? -1 : 1));
    return { entries, pairs };
  }

  #pair(name: string): Pair | undefined {
    return (this.#isVisible(name) ? this.#mirror.get(name) : undefined) ?? this.#variable(name);
  }

  /**
   * If several variables give a key, chooses the one that is spelled like `name`, the key's last part, or else like the
   * key in capitals. Returns the value that the layers give the key with that variable.
   */
  #valueByExactName(key: string, name: string): string | undefined {
    const environment = this.#environmentFor(key);
    if (environment === undefined) return undefined;
    const pairIn = (layer: LayerKeys) => (this.#isVisible(key) ? layer.get(key) : undefined);
    const variables = (pairIn(environment) ?? listedVariable(environment, key))?.variables;
    const value =
      variables?.get(variableOfKey(key.slice(0, -name.length)) + name) ?? variables?.get(variableOfKey(key));
    if (value === undefined) return undefined;
    const { layers } = this.#mirror;
    const pairs = layers.map((layer) =>
      layer === environment ? { key, value, modRevision: 0 } : pairIn(layer),
    );
    return pairs[layers.findLastIndex((layer, index) => overrides(layer, pairs[index]))]?.value ?? value;
  }

  /** Whether the variable for a name gives way to the directory of another layer. */
  #isHiddenVariable(name: string): boolean {
    const { layers } = this.#mirror;
    if (layers.length === 1 || this.#variable(name) === undefined) return false;
    // The answer depends on whether another layer has any key there.
    this.#lookups.trees.add(name);
    return isOnlyDirectory(layers, name);
  }

  /** Finds `APP_MAX_CONNS` for `/app/max_conns`, although the env backend lists it as `/app/max/conns`. */
  #variable(name: string): Pair | undefined {
    const environment = this.#environmentFor(name);
    return environment && variableFor(environment, name);
  }

  /** The env backend, if it is in use and the resource may read the key's variable. */
  #environmentFor(name: string): LayerKeys | undefined {
    const environment = this.#mirror.layers.find(({ origin }) => origin === ENVIRONMENT);
    if (environment === undefined) return undefined;
    // If that is the only backend, the subtrees are normalized like the names of variables.
    const isVisibleAsKey = environment !== this.#mirror && this.#isVisible(name);
    return isVisibleAsKey || this.#isVisible(keyOfVariable(variableOfKey(name))) ? environment : undefined;
  }

  /** The visible pairs that match a pattern, by their names in the mirror. */
  #matching(pattern: string, glob: Glob): readonly Pair[] {
    const from = this.#prefix.length;
    const beginning = this.#prefix + glob.literal;
    // Usually, the pattern is for keys in one directory, and then one check tells whether all of them are visible.
    const areAllVisible = this.#isVisible(beginning.slice(0, beginning.lastIndexOf('/')));
    const isDirectory =
      pattern.startsWith('/') && pattern.endsWith('/*') && pattern.length === glob.literal.length + 1;
    if (areAllVisible && isDirectory) return this.#mirror.pairsIn(beginning);
    const matches = ({ key }: Pair): boolean =>
      key.length === from
        ? from > 0 && glob.matches('/')
        : (from === 0 || key.charCodeAt(from) === SLASH) && glob.matches(key, from);
    return inByteOrder(
      this.#mirror
        .withPrefix(beginning)
        .filter((pair) => matches(pair) && (areAllVisible || this.#isVisible(pair.key, beginning))),
    );
  }

  /** The mirror's name for a template's key. A key without a leading slash never matches. */
  #full(key: string): string | undefined {
    if (key === '/') return this.#prefix === '' ? '/' : this.#prefix;
    return key.startsWith('/') ? this.#prefix + key : undefined;
  }

  /** The mirror's name for a template's directory, without a trailing slash; '' is the root. Records the lookup. */
  #directory(path: string): string | undefined {
    const trimmed = path.replace(/\/+$/, '');
    if (trimmed !== '' && !trimmed.startsWith('/')) {
      this.#lookups.relative.add(path);
      this.#lookups.listed('ls', `${trimmed}/`, 0);
      return undefined;
    }
    const directory = this.#prefix + trimmed;
    this.#lookups.addDirectory(directory);
    return directory;
  }

  #directories(directory: string): Set<string> {
    const names = this.#mirror.children(directory).directories;
    return new Set(
      this.#isVisible(directory)
        ? names
        : names.filter((name) => this.#hasVisibleKeys(`${directory}/${name}`, directory)),
    );
  }

  /** Whether a directory contains anything visible. */
  #hasVisibleKeys(directory: string, start = directory): boolean {
    if (mayFind(this.#subtrees, start, directory)) return true;
    return this.#subtrees.some((subtree) => {
      if (!subtree.startsWith(`${directory}/`)) return false;
      const path = textPrefix(subtree) ?? subtree;
      return this.#mirror.get(path) !== undefined || this.#mirror.hasPrefix(`${path}/`);
    });
  }

  /** `start` is what the template has looked up: see {@link mayFind}. */
  #isVisible(name: string, start = name): boolean {
    return !name.startsWith(TEMPLATES_DIRECTORY) && (this.#whole || mayFind(this.#subtrees, start, name));
  }

  #trimmed(pair: Pair): Pair {
    if (this.#prefix === '') return pair;
    return {
      key: pair.key.slice(this.#prefix.length) || '/',
      value: pair.value,
      modRevision: pair.modRevision,
    };
  }
}

const SLASH = 47;
const NO_SOURCES: ReadonlySet<string> = new Set();
const MAX_MISSPELLED_FIELDS = 100;

function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[_.-]/g, '');
}

/** Everything that a render looked up, by the names in the mirror. */
class RecordedLookups implements Dependencies {
  readonly keys = new Set<string>();
  sources = NO_SOURCES;
  /** By pattern. They match trimmed keys. */
  readonly globs = new Map<string, Glob>();
  readonly directories = new Set<string>();
  /** A pattern for the keys in each of `directories` whose values were read. They need no matching of their own. */
  readonly valueListings = new Set<string>();
  readonly records = new Set<string>();
  readonly trees = new Set<string>();
  readonly markers = new Set<string>();
  readonly foundDirectories = new Set<string>();
  readonly relative = new Set<string>();
  readonly validations = new Map<string, Validation>();
  converted: Set<string> | undefined;
  copies: KeyCopies | undefined;
  /** By the name that was found, and then by key. */
  fields: Map<string, Map<string | undefined, MisspelledField>> | undefined;
  names: TagNames | undefined;
  hasVariables = false;
  /** The entries of `globs` and `directories` that were only read for a copy. */
  #copiedGlobs: Set<string> | undefined;
  #copiedDirectories: Set<string> | undefined;
  secrecy: Dependencies['secrecy'];
  found = false;
  newest = 0;
  readonly #lists = new Map<string, ListLookup>();
  readonly #prefix: string;
  readonly #subtrees: readonly string[] | undefined;
  readonly #vaults: readonly LayerKeys[];

  get patterns(): Iterable<string> {
    return new Set([...this.globs.keys(), ...this.valueListings]);
  }

  constructor(prefix: string, subtrees: readonly string[] | undefined, vaults: readonly LayerKeys[]) {
    this.#vaults = vaults;
    this.#prefix = prefix;
    this.#subtrees = subtrees;
  }

  get lists(): Iterable<ListLookup> {
    return this.#lists.values();
  }

  get misspelledFields(): readonly MisspelledField[] {
    return [...(this.fields ?? [])].flatMap(([found, byKey]) =>
      [...byKey.values()].filter(({ isInNoItem }) => isInNoItem || this.names?.has(found) === false),
    );
  }

  get listings(): Listings | undefined {
    const { names, copies } = this;
    if (names === undefined || this.hasVariables) return undefined;
    const has = (directory: string): boolean =>
      this.directories.has(directory) && !this.#copiedDirectories?.has(directory);
    const returnsKey = (name: string): boolean => {
      const parent = name.slice(0, name.lastIndexOf('/'));
      // `ls` of a key lists that key.
      if ([parent, name].some((path) => has(path) && this.#lists.has(`ls ${path}/`))) return true;
      const key = this.#trim(name) ?? '';
      for (const [pattern, glob] of this.globs)
        if (!this.#copiedGlobs?.has(pattern) && glob.matches(key)) return true;
      return false;
    };
    return { names, copies, has, returnsKey };
  }

  addGlob(pattern: string, glob: Glob): void {
    if (!this.copies?.isCopying) this.#copiedGlobs?.delete(pattern);
    else if (!this.globs.has(pattern))
      this.#copiedGlobs = (this.#copiedGlobs ?? new Set<string>()).add(pattern);
    this.globs.set(pattern, glob);
  }

  addDirectory(name: string): void {
    if (!this.copies?.isCopying) this.#copiedDirectories?.delete(name);
    else if (!this.directories.has(name))
      this.#copiedDirectories = (this.#copiedDirectories ?? new Set<string>()).add(name);
    this.directories.add(name);
  }

  listed(kind: ListLookup['kind'], path: string, size: number): void {
    const id = `${kind} ${path}`;
    this.#lists.set(id, { kind, path, size, reads: (this.#lists.get(id)?.reads ?? 0) + 1 });
    this.found ||= size > 0;
  }

  /** Adds entries to the list of a pattern, if that has been read. */
  extendList(path: string, count: number): void {
    const list = this.#lists.get(`glob ${path}`);
    if (list !== undefined) this.#lists.set(`glob ${path}`, { ...list, size: list.size + count });
  }

  read(pair: Pair): void {
    const { key, value, modRevision, isConverted } = pair;
    for (const vault of this.#vaults) if (vault.get(key)?.value === value) this.secrecy = 'private';
    const secrecy = secrecyOfInput(pair);
    if (secrecy !== undefined) this.secrecy = strictest(this.secrecy, secrecy);
    if (isConverted) this.converted = (this.converted ?? new Set<string>()).add(key);
    this.found = true;
    this.newest = Math.max(this.newest, modRevision);
  }

  isAffectedBy(name: string): boolean {
    if (name.startsWith(TEMPLATES_DIRECTORY)) return nearestAtOrAbove(this.sources, name) !== undefined;
    if (!this.#mayFind(name, name)) return false;
    if (this.keys.has(name) || this.markers.has(name)) return true;
    return this.#isListed(name) || nearestAtOrAbove(this.trees, name) !== undefined;
  }

  isOutsideLists(name: string): boolean {
    const isUnnamed = !this.keys.has(name) && !this.#mayFind('', name);
    return (isUnnamed || this.globs.size + this.directories.size > 0) && !this.#isListed(name);
  }

  reads(name: string): boolean {
    if (!this.isAffectedBy(name)) return false;
    const parent = name.slice(0, name.lastIndexOf('/'));
    if (!this.records.has(parent) || this.directories.has(parent) || this.keys.has(name)) return true;
    return [...this.globs.values()].some((glob) => glob.matches(this.#trim(name) ?? ''));
  }

  validate(name: string, value: string): readonly (string | undefined)[] {
    const key = this.#trim(name);
    if (key === undefined || name.startsWith(TEMPLATES_DIRECTORY) || !this.isAffectedBy(name)) return [];
    return [...this.validations.values()]
      .filter(({ kind, path }) => (kind === 'key' ? path === key : this.globs.get(path)?.matches(key)))
      .map(({ check }) => check(value, key));
  }

  #isListed(name: string): boolean {
    const key = this.#trim(name);
    if (key === undefined) return false;
    for (const glob of this.globs.values())
      if (glob.matches(key) && this.#mayFind(this.#prefix + glob.literal, name)) return true;
    // A directory's listing can change with any key under it, and with a key that has the directory's name.
    const directory = nearestAtOrAbove(this.directories, name);
    return directory !== undefined && this.#mayFind(directory, name);
  }

  #mayFind(start: string, name: string): boolean {
    return this.#subtrees === undefined || mayFind(this.#subtrees, start, name);
  }

  /** The name as the template sees it; undefined if it is outside the prefix. */
  #trim(name: string): string | undefined {
    if (this.#prefix === '') return name;
    if (name === this.#prefix) return '/';
    return name.startsWith(`${this.#prefix}/`) ? name.slice(this.#prefix.length) : undefined;
  }
}

function nearestAtOrAbove(directories: ReadonlySet<string>, name: string): string | undefined {
  if (directories.size === 0) return undefined;
  for (let end = name.length; end >= 0; end = end === 0 ? -1 : name.lastIndexOf('/', end - 1))
    if (directories.has(name.slice(0, end))) return name.slice(0, end);
  return undefined;
}
