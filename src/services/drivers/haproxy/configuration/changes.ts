// Decides whether a change of the configuration needs no reload. Each function throws if it does, with the file, the
// line and the keyword that are the cause.
import { isDeepStrictEqual } from 'node:util';
import { SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { argumentOf, type Line } from '../../../../lib/syntax/index.ts';
import { type Allowlist, HASH_ALGORITHMS, isAllowedDirective } from './allowlist.ts';
import { PERSISTENCE } from './backends.ts';
import { otherWords, termsOf } from './comments.ts';
import {
  describeStatement,
  findDirectives,
  type HaproxyStatement,
  inheritance,
  isBackendServer,
  memoize,
  nameOf,
  type Place,
  type Section,
  type Source,
} from './document.ts';
import {
  findOption,
  formatEndpoint,
  isBackup,
  keywordsOf,
  limitsOf,
  NAME,
  parseServer,
  type Server,
} from './server.ts';

/** The servers of one backend that differ between two versions of the configuration. */
export interface BackendChange {
  /** That of its file. */
  readonly path: string;
  readonly name: string;
  /** Whether its servers can get another address at runtime: in TCP mode always, in HTTP mode only in some versions. */
  readonly canMove: boolean;
  /** Whether a server of either version has a limit of connections. */
  readonly canQueue: boolean;
  /** Whether a rule or a cookie can select a server that is in the state `drain`, or take it for up. */
  readonly ignoresDrain: boolean;
  /** The names of the backup servers in the new file, in order. Empty if their order has no effect. */
  readonly backups: readonly string[];
  /** All `server` lines. */
  readonly before: readonly Line[];
  readonly after: readonly Line[];
  readonly added: readonly Server[];
  /** Those of which only the address, the weight or `disabled` has changed, as they are afterwards. */
  readonly modified: readonly Server[];
  readonly removed: readonly Server[];
  /** Whether `haproxy -c` may reject the change although the runtime API accepts it. */
  readonly needsCheck: boolean;
}

/** Two versions of a backend that differ in their `server` lines, and otherwise only in comments. */
export interface ChangedBackend {
  readonly before: Place;
  readonly after: Place;
}

interface ServerLine extends HaproxyStatement {
  /** The `default-server` lines that precede it. */
  readonly defaults: readonly Line[];
  readonly isBackup: boolean;
  readonly hasLimit: boolean;
  /** The argument of `hash-key`. */
  readonly hashKey: string | undefined;
}

/** With more changes than this, a reload takes less time. */
const MAX_CHANGES = 100;
const SERVERS_PER_SLICE = 1_000;
const NEWLINE = 0x0a;
/** Stands for every name among the names that a section mentions. */
const ANY_NAME = '*';

const NO_UPDATE = "isn't known to work without a reload";

function reloadFor(statement: HaproxyStatement, reason: string, keyword?: string): never {
  throw new Error(`${describeStatement(statement, keyword)} ${reason}`);
}

/**
 * Returns the backends whose servers differ between two versions of a file. Throws if anything else differs, except for
 * the comments of a file that has such backends: `serverChanges` judges those.
 */
export function changedBackends(before: Source, after: Source): readonly ChangedBackend[] {
  const sectionsOf = ({ document }: Source) => document.sections.filter(({ lines }) => lines.some(hasCode));
  const [old, sections] = [sectionsOf(before), sectionsOf(after)];
  const changed: ChangedBackend[] = [];
  for (let at = 0; at < Math.max(old.length, sections.length); at++) {
    const [previous, section] = [old[at], sections[at]];
    if (previous === section) continue;
    const isRemoved = old.length > sections.length;
    assertSameLines(otherLines(before, previous), otherLines(after, section), hasSameCode, isRemoved);
    if (previous !== undefined && section !== undefined && !hasSameServers(previous, section))
      changed.push({ before: { source: before, section: previous }, after: { source: after, section } });
  }
  if (changed.length === 0)
    assertSameLines(
      linesWithComments(before, after),
      linesWithComments(after, before),
      (a, b) => a.comment === b.comment,
    );
  // `haproxy -c` takes such a file for truncated.
  if (after.document.content.at(-1) !== NEWLINE)
    throw new Error(`${after.path} doesn't end with a line feed`);
  return changed;
}

/** `isFirstRemoved` says whether a difference in the first line is reported as a removal. */
function assertSameLines(
  oldLines: readonly HaproxyStatement[],
  lines: readonly HaproxyStatement[],
  isSame: (a: Line, b: Line) => boolean,
  isFirstRemoved = false,
): void {
  for (let index = 0; index < Math.max(oldLines.length, lines.length); index++) {
    const [oldLine, line] = [oldLines[index], lines[index]];
    if (oldLine !== undefined && line !== undefined && isSame(oldLine.line, line.line)) continue;
    const isRemoved = index === 0 ? isFirstRemoved : oldLines.length > lines.length;
    reloadForDifference(oldLine, line, isRemoved);
  }
}

function reloadForDifference(
  oldLine: HaproxyStatement | undefined,
  line: HaproxyStatement | undefined,
  isRemoved: boolean,
): void {
  if (line !== undefined && !isRemoved) reloadFor(line, 'was added or changed');
  if (oldLine !== undefined) reloadFor(oldLine, 'of the previous version was removed or changed');
}

/** False for a blank line and a comment line. */
const hasCode = ({ words, isWellFormed }: Line): boolean => words.length > 0 || !isWellFormed;

/** Whether two lines differ at most in their comments. */
function hasSameCode(a: Line, b: Line): boolean {
  if (a.text === b.text) return true;
  const codeOf = ({ text, comment }: Line): string => text.slice(0, text.length - comment.length).trimEnd();
  // The words show whether a space at the end is escaped.
  return a.isWellFormed && b.isWellFormed && codeOf(a) === codeOf(b) && isDeepStrictEqual(a.words, b.words);
}

/** Also compares the position of each server, which determines the `default-server` lines that apply to it. */
function hasSameServers(before: Section, after: Section): boolean {
  const [oldLines, lines] = [before.lines.filter(hasCode), after.lines.filter(hasCode)];
  return (
    oldLines.length === lines.length && lines.every((line, at) => hasSameCode(oldLines[at] as Line, line))
  );
}

/** All lines with code, except for the servers of a backend. */
function otherLines(source: Source, section: Section | undefined): readonly HaproxyStatement[] {
  if (section === undefined) return [];
  return section.lines
    .filter((line) => hasCode(line) && !isBackendServer(section, line))
    .map((line) => ({ source, section, line }));
}

/** Leaves out the sections that are the same in `other`, which is another version of the file. */
function linesWithComments(source: Source, other: Source): readonly HaproxyStatement[] {
  const unchanged = new Set(other.document.sections);
  return source.document.sections
    .filter((section) => !unchanged.has(section))
    .flatMap((section) =>
      section.lines.filter(({ comment }) => comment !== '').map((line) => ({ source, section, line })),
    );
}

/**
 * Throws unless the comments of a file differ only in separators and in the names, addresses and ports of its changed
 * servers. In the backends of those servers, comment lines and the comments of servers may change freely.
 */
function* assertCommentsOnlyList(
  before: Source,
  after: Source,
  changes: ReadonlyMap<ChangedBackend, BackendChange>,
): Sliced<void> {
  const backends = new Set<Section>();
  const terms = new Set<string>();
  for (const [backend, change] of changes) {
    if (backend.after.source !== after) continue;
    backends.add(backend.before.section).add(backend.after.section);
    const names = new Set([...change.added, ...change.modified, ...change.removed].map(({ name }) => name));
    for (const line of [...change.before, ...change.after])
      if (names.has(line.words[1] ?? '')) for (const term of termsOf(change.name, line)) terms.add(term);
  }
  const isCompared = ({ section, line }: HaproxyStatement): boolean =>
    !backends.has(section) || (hasCode(line) && !isBackendServer(section, line));
  const oldWords = yield* otherWords(linesWithComments(before, after).filter(isCompared), terms);
  const words = yield* otherWords(linesWithComments(after, before).filter(isCompared), terms);
  for (let at = 0; at < Math.max(oldWords.length, words.length); at++)
    if (oldWords[at]?.text !== words[at]?.text)
      reloadForDifference(oldWords[at]?.statement, words[at]?.statement, oldWords.length > words.length);
}

/** Returns what the runtime API has to do. Throws unless all of it is on the allowlist. `sources` are the new files. */
export function* serverChanges(
  sources: readonly Source[],
  backends: readonly ChangedBackend[],
  allowlist: Allowlist,
): Sliced<readonly BackendChange[]> {
  const [condition] = findDirectives(sources, ['.if']);
  if (condition !== undefined) reloadFor(condition, 'can only be evaluated by HAProxy');
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  const references: (Place & References)[] = [];
  for (const source of sources) {
    for (const section of source.document.sections) {
      references.push({ source, section, ...referencesOf(section) });
      if (budget.consume(section.lines.length / 10)) yield;
    }
  }
  const chains = inheritance(sources);
  const changes = new Map<ChangedBackend, BackendChange>();
  let count = 0;
  for (const backend of backends) {
    const { source, section } = backend.after;
    const header = { source, section, line: section.lines[0] as Line };
    const name = nameOf(section);
    const parents = chains.get(section);
    if (parents === undefined || !NAME.test(name))
      reloadFor(header, 'has a name or defaults that only HAProxy knows');
    const change = yield* compareBackend(backend, parents, allowlist, budget);
    const size = change.added.length + change.modified.length + change.removed.length;
    if (size === 0) continue;
    assertIndependent(name, references);
    count += size;
    if (count > MAX_CHANGES) reloadFor(header, `brings the changed servers to more than ${MAX_CHANGES}`);
    const isNamed = (server: Server): boolean =>
      references.some(
        (other) =>
          other.names.has(ANY_NAME) ||
          other.names.has(`${name}/${server.name}`) ||
          (other.names.has(server.name) && (other.section === section || other.section.kind === 'defaults')),
      );
    const removesNamed = change.removed.some(isNamed);
    changes.set(backend, {
      ...change,
      // The runtime API takes a server out of service before it notices that a line names it.
      needsCheck: change.needsCheck || removesNamed,
      ignoresDrain:
        change.ignoresDrain ||
        removesNamed ||
        change.modified.some((server) => server.disabled && isNamed(server)),
    });
  }
  const files = new Map(backends.map(({ before, after }) => [before.source, after.source]));
  for (const [before, after] of files) yield* assertCommentsOnlyList(before, after, changes);
  return [...changes.values()];
}

function* compareBackend(
  backend: ChangedBackend,
  parents: readonly Place[],
  allowlist: Allowlist,
  budget: SliceBudget,
): Sliced<BackendChange> {
  const { mode, usesAllBackups, isHashed, hasPersistence } = readSettings(backend.after, parents, allowlist);
  const canMove = mode === 'tcp' || allowlist.movesHttpServers;
  const inherited = parents.flatMap(({ section }) => section.directives.filter(isDefaultServer));
  const before = yield* listServers(backend.before, inherited, allowlist, budget);
  const after = yield* listServers(backend.after, inherited, allowlist, budget);
  if (isHashed) assertHashedByAddress(after);
  const canQueue = [...before.values(), ...after.values()].some(({ hasLimit }) => hasLimit);
  const added: Server[] = [];
  const modified: Server[] = [];
  const removed: Server[] = [];
  for (const [name, current] of after) {
    const previous = before.get(name);
    if (previous?.line.text === current.line.text && previous.defaults.length === current.defaults.length)
      continue;
    const server = requireServer(current);
    if (canQueue) assertNotOnStandby(current, server);
    if (previous === undefined) {
      assertCanAdd(current, server, allowlist, after);
      added.push(server);
      continue;
    }
    const old = requireServer(previous);
    if (!isDeepStrictEqual(old, server)) {
      assertCanModify(current, old, server, canMove ? undefined : allowlist.branch);
      modified.push(server);
    }
  }
  for (const [name, previous] of before) if (!after.has(name)) removed.push(requireServer(previous));
  const linesOf = (servers: typeof after): readonly Line[] => [...servers.values()].map(({ line }) => line);
  return {
    path: backend.after.source.path,
    name: nameOf(backend.after.section),
    canMove,
    canQueue,
    ignoresDrain: hasPersistence,
    backups: usesAllBackups ? [] : orderOfBackups(before, after),
    before: linesOf(before),
    after: linesOf(after),
    added,
    modified,
    removed,
    needsCheck: added.some((server) =>
      UNCHECKED_KEYWORDS.some((keyword) => hasNewArgument(server, keyword, before)),
    ),
  };
}

/** Throws if the hash depends on the order of the servers, in which hosts with different histories would disagree. */
function assertHashedByAddress(servers: ReadonlyMap<string, ServerLine>): void {
  const keys = new Set<string>();
  for (const server of servers.values()) {
    const { hashKey, line } = server;
    if (hashKey !== 'addr' && hashKey !== 'addr-port')
      reloadFor(server, 'is hashed by its position or ID, because it has no `hash-key addr-port`');
    const endpoint = line.words[2] ?? '';
    const key = hashKey === 'addr' ? endpoint.replace(/:\d+$/, '') : endpoint;
    if (keys.has(key)) reloadFor(server, 'is that of another server too', 'hash-key');
    keys.add(key);
  }
}

/** Only the first usable backup server gets requests. Throws unless adding the new ones last gives the file's order. */
function orderOfBackups(
  before: ReadonlyMap<string, ServerLine>,
  after: ReadonlyMap<string, ServerLine>,
): readonly string[] {
  const kept = [...before.keys()].filter((name) => after.get(name)?.isBackup);
  const backups = [...after].filter(([, server]) => server.isBackup);
  const [, misplaced] = backups.find(([name], at) => name !== (kept[at] ?? name)) ?? [];
  if (misplaced !== undefined) reloadFor(misplaced, 'servers have another order', 'backup');
  return backups.map(([name]) => name);
}

/**
 * The keywords whose arguments the runtime API may accept although a start wouldn't. It takes a CA file from memory even
 * if that is no longer on disk, and doesn't resolve the names in an expression. It never gets `init-addr`.
 */
const UNCHECKED_KEYWORDS = ['ca-file', 'sni', 'proto', 'init-addr'];

function hasNewArgument(
  { options }: Server,
  keyword: string,
  before: ReadonlyMap<string, ServerLine>,
): boolean {
  const [, argument] = findOption(options, keyword) ?? [];
  return (
    argument !== undefined &&
    ![...before.values()].some(({ line, defaults }) =>
      [line, ...defaults].some(({ words }) => argumentOf(words, keyword) === argument),
    )
  );
}

const isDefaultServer = ({ words }: Line): boolean => words[0] === 'default-server';

/** Checks the directives of a backend and its defaults, and returns those that affect an update. */
function readSettings(backend: Place, parents: readonly Place[], allowlist: Allowlist) {
  const statements = [...parents, backend].flatMap((place) =>
    place.section.directives.map((line) => ({ ...place, line })),
  );
  for (const statement of statements) {
    const { words } = statement.line;
    const keyword = ['option', 'no', 'mode'].includes(words[0] ?? '') ? words.join(' ') : words[0];
    if (!isAllowedDirective(words, allowlist)) reloadFor(statement, NO_UPDATE, keyword);
    if (isDefaultServer(statement.line)) assertListed(statement, allowlist);
  }
  const last = (keyword: string) => statements.findLast(({ line }) => line.words[0] === keyword);
  const balance = last('balance');
  const algorithm = balance?.line.words[1]?.split('(')[0] ?? '';
  const isHashed =
    allowlist.derivesFromAddress &&
    HASH_ALGORITHMS.includes(algorithm) &&
    last('hash-type')?.line.words[1] === 'consistent';
  if (balance !== undefined && !isHashed && !allowlist.algorithms.includes(algorithm))
    reloadFor(balance, `${NO_UPDATE} in HAProxy ${allowlist.branch}`, `balance ${algorithm}`);
  const allBackups = statements.findLast(({ line }) =>
    /^(no )?option allbackups$/.test(line.words.join(' ')),
  );
  return {
    mode: last('mode')?.line.words[1] ?? 'tcp',
    isHashed,
    hasPersistence: PERSISTENCE.some((keyword) => last(keyword) !== undefined),
    usesAllBackups: allBackups?.line.words[0] === 'option',
  };
}

function assertListed(statement: HaproxyStatement, { keywords }: Allowlist): void {
  const { options, unlisted } = keywordsOf(statement.line);
  if (unlisted !== undefined) reloadFor(statement, NO_UPDATE, unlisted);
  for (const [keyword] of options)
    if (!keywords.has(keyword)) reloadFor(statement, `${NO_UPDATE} in this version of HAProxy`, keyword);
}

/** The servers of a backend by their names. Unchanged servers count too, because they share its queue. */
function* listServers(
  { source, section }: Place,
  inherited: readonly Line[],
  allowlist: Allowlist,
  budget: SliceBudget,
): Sliced<ReadonlyMap<string, ServerLine>> {
  const servers = new Map<string, ServerLine>();
  let defaults = inherited;
  for (const line of section.lines) {
    if (isDefaultServer(line)) defaults = [...defaults, line];
    if (!isBackendServer(section, line)) continue;
    const options = [...defaults, line].flatMap((one) => keywordsOf(one).options);
    const hasLimit = limitsOf({ options }).maxconn > 0;
    const hashKey = findOption(options, 'hash-key')?.[1];
    const server = { source, section, line, defaults, hasLimit, hashKey, isBackup: isBackup({ options }) };
    const name = line.words[1] ?? '';
    assertListed(server, allowlist);
    if (servers.has(name)) reloadFor(server, 'repeats a name');
    servers.set(name, server);
    if (budget.consume(1)) yield;
  }
  return servers;
}

function requireServer(statement: ServerLine): Server {
  return (
    parseServer(statement.line, statement.defaults) ??
    reloadFor(statement, 'has no plain name, IP address and port')
  );
}

function assertCanAdd(
  statement: ServerLine,
  { name, weight, disabled, options }: Server,
  { addKeywords, branch }: Allowlist,
  servers: ReadonlyMap<string, ServerLine>,
): void {
  const [unlisted] = options.find(([keyword]) => !addKeywords.has(keyword)) ?? [];
  if (unlisted !== undefined)
    reloadFor(statement, `of a new server takes a reload in HAProxy ${branch}`, unlisted);
  if (disabled || weight === 0)
    reloadFor(statement, 'of a new server takes a reload', disabled ? 'disabled' : 'weight 0');
  // Of two servers with one cookie, the first gets the requests, and an added one is always the last.
  const [, cookie] = findOption(options, 'cookie') ?? [];
  const hasCookie = ({ line, defaults }: ServerLine): boolean =>
    line.words[1] !== name && [line, ...defaults].some(({ words }) => argumentOf(words, 'cookie') === cookie);
  if (cookie !== undefined && [...servers.values()].some(hasCookie))
    reloadFor(statement, 'is that of another server too', 'cookie');
}

/**
 * From 3.2 on, HAProxy remembers a server that became ready in an idle backend, and gives it the next request that has
 * to wait, even if the server is a backup or has lost its weight. Only maintenance makes HAProxy forget it.
 */
function assertNotOnStandby(statement: ServerLine, { disabled, weight }: Server): void {
  if (!disabled && (weight === 0 || statement.isBackup))
    reloadFor(statement, 'takes a reload in a backend with `maxconn`', weight === 0 ? 'weight 0' : 'backup');
}

/** `fixedIn` is the branch of HAProxy if it can't move this server. */
function assertCanModify(
  statement: HaproxyStatement,
  before: Server,
  after: Server,
  fixedIn: string | undefined,
): void {
  if (!isDeepStrictEqual(before.options, after.options)) {
    const differs = (server: Server, other: Server) =>
      server.options.find((option) => !other.options.some((one) => isDeepStrictEqual(one, option)));
    reloadFor(statement, 'of a server was changed', (differs(after, before) ?? differs(before, after))?.[0]);
  }
  if (fixedIn !== undefined && formatEndpoint(before) !== formatEndpoint(after))
    reloadFor(
      statement,
      `has another address, and this HAProxy ${fixedIn} would reuse connections to the previous one`,
    );
  // A server that was added at run time, and is enabled without weight, can get requests all the same.
  if (before.disabled && !after.disabled && after.weight === 0)
    reloadFor(statement, 'of a server that is enabled takes a reload', 'weight 0');
}

/** What the lines of a section say about servers, which may be those of any backend. */
interface References {
  /** Lines whose effect a runtime update doesn't preserve: for all backends, or for the one that they track. */
  readonly dependents: readonly {
    readonly line: Line;
    readonly keyword: string;
    readonly backend?: string;
  }[];
  /** Everything that could be `SERVER` or `BACKEND/SERVER`. */
  readonly names: ReadonlySet<string>;
}

/** A server's ID is its position in the file, and its initial weight can't be changed. */
const FIXED_PROPERTIES = ['srv_id', 'srv_iweight'];

const referencesOf = memoize((section: Section): References => {
  const dependents: References['dependents'][number][] = [];
  const names = new Set<string>();
  for (const line of section.lines.slice(1)) {
    const { words, hasVariables } = line;
    const [first = ''] = words;
    const tracked = argumentOf(words, 'track');
    if (tracked !== undefined)
      dependents.push({
        line,
        keyword: 'track',
        ...(!hasVariables && { backend: tracked.split('/')[0] ?? '' }),
      });
    if (isBackendServer(section, line) && !words.some((word) => word.includes('('))) continue;
    const property = FIXED_PROPERTIES.find((fetch) => words.some((word) => word.includes(fetch)));
    // Lua can do anything.
    if (property !== undefined || first.startsWith('lua-load'))
      dependents.push({ line, keyword: property ?? first });
    if (hasVariables && words.some((word) => word === 'use-server' || word.includes('srv_')))
      names.add(ANY_NAME);
    for (const word of words.slice(1)) for (const name of word.split(/[^\w.:/-]+/)) names.add(name);
  }
  return { dependents, names };
});

function assertIndependent(backend: string, references: readonly (Place & References)[]): void {
  for (const { source, section, dependents } of references) {
    const found = dependents.find((dependent) => (dependent.backend ?? backend) === backend);
    if (found !== undefined)
      reloadFor(
        { source, section, line: found.line },
        `may depend on the servers of ${backend}`,
        found.keyword,
      );
  }
}
