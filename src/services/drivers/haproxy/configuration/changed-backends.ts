import { SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { argumentOf, type Line } from '../../../../lib/syntax/index.ts';
import {
  type DeclaredBackend,
  type DeclaredServer,
  declaredBackends,
  declaredServers,
  type ServerTraits,
  traitsOfServer,
} from './declared-servers.ts';
import type { Dependencies, Meaning } from './dependencies.ts';
import { isBackend, memoize, nameOf, type Section, type Source, sectionsIn } from './document.ts';

const SERVERS_PER_SLICE = 200;
/** How many `track` options are followed from one server to the next. */
export const MAX_TRACKED = 8;

/** The directives of a backend, and those of `global`, that say how servers are reached or checked. */
const CHECK_DIRECTIVE =
  /^(?:(?:no |default )?option \S+(?:chk|-check)|(?:http|tcp|external)-check|timeout check|source|ssl-(?:default-)?server-\S+|(?:ca|crt|key)-base|default-path|\.(?:el)?if)(?: |$)/;
/** The options of a server that only decide which requests it gets: those without an argument, and those with one. */
const BALANCING_FLAGS = new Set(['backup', 'no-backup', 'disabled', 'enabled']);
const BALANCING_OPTIONS = new Set<string | undefined>(
  'cookie guid hash-key id maxconn maxqueue minconn slowstart weight'.split(' '),
);
/** Each is both a kind of section and the option with which a server refers to such a section. */
const SHARED_SECTIONS = ['resolvers', 'healthcheck'];

/** A backend that comes into use, that loses a server, or in which a server with checks is reached or checked as no server was before. */
export interface ChangedBackend {
  readonly name: string;
  /** The servers with checks that are reached or checked in a new way. All of them, if the backend comes into use. */
  readonly renewed: readonly string[];
  /** The previous names of the servers that stay in service as they were, without backups. */
  readonly unchanged: ReadonlySet<string>;
  /** The servers that the previous files had in service. */
  readonly previous: readonly string[];
  /** The previous backups without checks. They are always up, which says nothing about the other servers. */
  readonly uncheckedBackups: ReadonlySet<string>;
}

interface Server extends ServerTraits {
  readonly name: string;
  /** Differs if the server is reached or checked in another way. Leaves out the name, which a template may number. */
  readonly signature: string;
}

const traitsOf = memoize(({ lines }: Section) => ({
  hasChecks: lines.some(({ words }) => words.includes('check')),
  hasTrack: lines.some(({ words }) => words.includes('track')),
}));

export function hasChecks(sources: readonly Source[]): boolean {
  return sources.some(({ document }) => document.sections.some((section) => traitsOf(section).hasChecks));
}

/** Selects the backends that a change can affect. Most changes concern only their own sections, which saves comparing all. */
function affectedBy(
  before: readonly Source[],
  after: readonly Source[],
  { hasChangedFile }: Dependencies,
): (backend: string) => boolean {
  const [old, next] = [sectionsIn(before), sectionsIn(after)];
  const [oldTexts, texts] = [old, next].map((sections) => new Set(sections.map(({ text }) => text)));
  const differing = [...old, ...next].filter(({ text }) => !oldTexts?.has(text) || !texts?.has(text));
  const isLocal =
    !hasChangedFile &&
    differing.length > 0 &&
    differing.every(isBackend) &&
    !next.some((section) => traitsOf(section).hasTrack);
  const names = new Set(differing.map(nameOf));
  return (backend) => !isLocal || names.has(backend);
}

/** Leaves out a backend with a server that has no checks, unless that is a backup, because no check can take it down. */
export function* findChangedBackends(
  before: readonly Source[],
  after: readonly Source[],
  dependencies: Dependencies,
  switchedTo: ReadonlySet<string>,
): Sliced<readonly ChangedBackend[]> {
  const isSame =
    before.length === after.length && after.every((one, at) => one.document === before[at]?.document);
  if (isSame && !dependencies.hasChangedFile && switchedTo.size === 0) return [];
  const isChanged = affectedBy(before, after, dependencies);
  const isAffected = (name: string): boolean => switchedTo.has(name) || isChanged(name);
  const next = yield* serversByBackend(after, isAffected, dependencies.after);
  const previous = yield* serversByBackend(before, isAffected, dependencies.before);
  const changed: ChangedBackend[] = [];
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  for (const [name, all] of next) {
    if (budget.consume(all.length)) yield;
    const [old, servers] = [previous.get(name) ?? [], all.filter(({ isInService }) => isInService)];
    const [known, current] = [old, servers].map((some) => new Set(some.map(({ signature }) => signature)));
    const renewed = servers.filter(
      ({ signature, isChecked }) => isChecked && (switchedTo.has(name) || !known?.has(signature)),
    );
    const losesServer = old.some(({ signature, isInService }) => isInService && !current?.has(signature));
    if (renewed.length === 0 && !losesServer) continue;
    if (servers.some(({ isChecked, isBackup }) => !isChecked && !isBackup)) continue;
    const kept = new Set(servers.filter(({ isBackup }) => !isBackup).map(({ signature }) => signature));
    const namesOf = (matches: (server: Server) => boolean) =>
      old.filter(matches).map((server) => server.name);
    changed.push({
      name,
      renewed: renewed.map((server) => server.name),
      unchanged: new Set(namesOf(({ signature }) => kept.has(signature))),
      previous: namesOf(({ isInService }) => isInService),
      uncheckedBackups: new Set(namesOf(({ isBackup, isChecked }) => isBackup && !isChecked)),
    });
  }
  return changed;
}

function* serversByBackend(
  sources: readonly Source[],
  isWanted: (backend: string) => boolean,
  meaningOf: Meaning,
): Sliced<ReadonlyMap<string, readonly Server[]>> {
  const sections = sectionsIn(sources);
  const withMeaning = ({ words }: Line): string => `${words.join(' ')} ${meaningOf(words)}`;
  const checksIn = (lines: readonly Line[]) =>
    lines.filter(({ words }) => CHECK_DIRECTIVE.test(words.join(' '))).map(withMeaning);
  const global = checksIn(sections.flatMap(({ kind, directives }) => (kind === 'global' ? directives : [])));
  const shared = new Map(
    sections
      .filter(({ kind }) => SHARED_SECTIONS.includes(kind))
      .map((section) => [
        `${section.kind} ${nameOf(section)}`,
        section.directives.map(withMeaning).join('\n'),
      ]),
  );
  const signatureOf = ({ endpoint, words }: DeclaredServer, directives: string): string => {
    const options = words.filter(
      (word, at) =>
        !BALANCING_FLAGS.has(word) && !BALANCING_OPTIONS.has(word) && !BALANCING_OPTIONS.has(words[at - 1]),
    );
    const referenced = SHARED_SECTIONS.map((kind) => shared.get(`${kind} ${argumentOf(words, kind)}`));
    return [directives, endpoint, options.join(' '), meaningOf([endpoint, ...options]), ...referenced].join(
      '\n',
    );
  };

  const budget = new SliceBudget(SERVERS_PER_SLICE);
  const declared = new Map<string, DeclaredServer & { backend: DeclaredBackend; signature: string }>();
  const backends = declaredBackends(sources).filter(({ name }) => isWanted(name));
  for (const backend of backends) {
    const lines = [...backend.inherited, ...backend.section.directives];
    const directives = [...global, ...checksIn(lines)].join('\n');
    if (budget.consume(lines.length / 4)) yield;
    for (const server of declaredServers(backend)) {
      const signature = signatureOf(server, directives);
      declared.set(`${backend.name}/${server.name}`, { ...server, backend, signature });
      if (budget.consume(1)) yield;
    }
  }

  /** A server that tracks another one changes with that one's checks. */
  const withTracked = (fullName: string, depth = 0): string => {
    const server = depth > MAX_TRACKED ? undefined : declared.get(fullName);
    const tracked = server && argumentOf(server.words, 'track');
    if (server === undefined || tracked === undefined) return server?.signature ?? '';
    const other = tracked.includes('/') ? tracked : `${server.backend.name}/${tracked}`;
    return `${server.signature}\n${withTracked(other, depth + 1)}`;
  };
  const byBackend = new Map<string, Server[]>(backends.map(({ name }) => [name, []]));
  for (const [fullName, { name, backend, words }] of declared) {
    byBackend.get(backend.name)?.push({ name, signature: withTracked(fullName), ...traitsOfServer(words) });
    if (budget.consume(1)) yield;
  }
  return byBackend;
}
