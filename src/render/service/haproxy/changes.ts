import { isDeepStrictEqual } from 'node:util';
import type { FileChange } from '../types.js';
import { type Backend, parseConfiguration, parseServerLine, type ServerLine } from './configuration.js';
import { formatEndpoint, type Server } from './server.js';

/** The servers of one backend that differ between two files. */
export interface BackendChange {
  readonly name: string;
  /** Whether a connection to a server can serve several requests, as it can in every mode but `tcp`. */
  readonly reusesConnections: boolean;
  /** The balancing algorithm without its arguments, such as `random`. */
  readonly balance: string;
  readonly before: readonly ServerLine[];
  readonly after: readonly ServerLine[];
  readonly added: readonly Server[];
  readonly modified: readonly ServerModification[];
  readonly removed: readonly Server[];
}

/** A server of which only the address, the weight or `disabled` has changed. */
export interface ServerModification {
  readonly before: Server;
  readonly after: Server;
}

/** With more changes than this, a reload takes less time. */
const MAX_CHANGES = 100;

/**
 * Balancing algorithms that depend on neither the position nor the ID of a server, so that a later reload doesn't
 * redistribute requests.
 */
const ORDER_INDEPENDENT: readonly string[] = ['roundrobin', 'leastconn', 'random'];

/**
 * Returns the changes of servers between the loaded files and the new ones, if the runtime API is known to have the
 * same effect as a reload. Returns undefined otherwise, and also if no server has changed: a reload is then what was
 * asked for, for example by a new comment, to load other files again. `defaultBalance` is the algorithm of a backend
 * that names none, or undefined if that isn't known.
 */
export function serverChanges(
  files: readonly FileChange[],
  defaultBalance: string | undefined,
): readonly BackendChange[] | undefined {
  const changes: BackendChange[] = [];
  for (const { before, after, isBeforeAssumed } of files) {
    // HAProxy shows its servers, but not whether it has the other lines of the previous file.
    if (before === undefined || after === undefined || isBeforeAssumed === true) return undefined;
    if (before.equals(after)) continue;
    const found = compareFiles(before, after, defaultBalance);
    if (found === undefined || found.length === 0) return undefined;
    changes.push(...found);
  }
  const count = changes.reduce((sum, change) => sum + countChanges(change), 0);
  return count === 0 || count > MAX_CHANGES ? undefined : changes;
}

/** The names of the servers that are, or may be, backup servers. Of those, the first that is up gets the requests. */
function backupNames(lines: readonly ServerLine[]): readonly string[] {
  return lines
    .filter(({ text, settings }) => /\sbackup\b|["'\\]/.test(` ${settings.defaultServer} ${text}`))
    .map(({ name }) => name);
}

function compareFiles(
  oldFile: Buffer,
  newFile: Buffer,
  defaultBalance: string | undefined,
): readonly BackendChange[] | undefined {
  const before = parseConfiguration(oldFile);
  const after = parseConfiguration(newFile);
  if (before === undefined || after === undefined || before.dependsOnServers || after.dependsOnServers)
    return undefined;
  if (!isDeepStrictEqual(before.otherLines, after.otherLines)) return undefined;
  const changes: BackendChange[] = [];
  for (const [index, backend] of after.backends.entries()) {
    const old = before.backends[index]?.servers ?? [];
    if (isDeepStrictEqual(old, backend.servers)) continue;
    const balance = (backend.settings.balance ?? defaultBalance)?.replace(/\(.*/, '');
    if (balance === undefined) return undefined;
    const change = compareBackend(old, backend, balance);
    if (change === undefined || !keepsOrder(change) || strandsQueue(change)) return undefined;
    if (countChanges(change) > 0) changes.push(change);
  }
  return changes;
}

function compareBackend(
  before: readonly ServerLine[],
  backend: Backend,
  balance: string,
): BackendChange | undefined {
  const { name, settings, servers: after } = backend;
  const old = new Map(before.map((line) => [line.name, line]));
  const names = new Set(after.map((line) => line.name));
  // Duplicate names are ambiguous.
  if (!settings.known || old.size < before.length || names.size < after.length) return undefined;
  const added: Server[] = [];
  const modified: ServerModification[] = [];
  const removed: Server[] = [];
  for (const line of after) {
    const previous = old.get(line.name);
    if (previous !== undefined && isSame(previous, line)) continue;
    const server = parseServerLine(line);
    if (server === undefined) return undefined;
    if (previous === undefined) {
      // A server that was added without a reload gets no cookie.
      if (settings.cookie || !server.operations.includes('add')) return undefined;
      added.push(server);
    } else {
      const oldServer = parseServerLine(previous);
      if (oldServer === undefined || !canModify(oldServer, server)) return undefined;
      if (!isDeepStrictEqual(oldServer, server)) modified.push({ before: oldServer, after: server });
      else if (previous.comment !== line.comment) return undefined;
    }
  }
  for (const line of before.filter(({ name }) => !names.has(name))) {
    const server = parseServerLine(line);
    if (!server?.operations.includes('disable')) return undefined;
    removed.push(server);
  }
  const reusesConnections = settings.mode !== 'tcp';
  return { name, reusesConnections, balance, before, after, added, modified, removed };
}

function isSame(before: ServerLine, after: ServerLine): boolean {
  return (
    before.text === after.text &&
    before.comment === after.comment &&
    before.settings.defaultServer === after.settings.defaultServer
  );
}

function canModify(before: Server, after: Server): boolean {
  const { operations } = after;
  return (
    isDeepStrictEqual(before.options, after.options) &&
    (formatEndpoint(before) === formatEndpoint(after) || operations.includes('move')) &&
    (before.disabled === after.disabled || operations.includes(after.disabled ? 'disable' : 'enable'))
  );
}

/** Whether the process will have the order of the file wherever that matters. It puts an added server last. */
function keepsOrder({ balance, before, after, added, modified, removed }: BackendChange): boolean {
  const names = (servers: readonly { readonly name: string }[]) => servers.map(({ name }) => name);
  if (!ORDER_INDEPENDENT.includes(balance))
    return (
      isDeepStrictEqual(names(before), names(after)) &&
      modified.every((server) => server.before.weight === server.after.weight)
    );
  const gone = new Set(names(removed));
  const backups = backupNames(after);
  const kept = backupNames(before).filter((name) => !gone.has(name));
  return isDeepStrictEqual([...kept, ...names(added).filter((name) => backups.includes(name))], backups);
}

/**
 * Whether requests that wait for a free server could be left without one, and time out. After a reload, the old worker
 * would serve them. Only a server that keeps running is certain to take them over.
 */
function strandsQueue(change: BackendChange): boolean {
  const { before, after } = change;
  if (!before.some(hasLimit)) return false;
  if (mayQueueForBackup(before) && entersWithoutDequeuing(change)) return true;
  const old = usableServers(before);
  const remaining = new Set(usableServers(after).map(({ name }) => name));
  // With `balance random`, a request that draws a full server is queued even while others are idle, and they don't take it.
  if (change.balance === 'random') return old.some(({ name }) => !remaining.has(name));
  // Backup servers serve the queue only while there is no other.
  const active = old.filter(({ options }) => !options.includes('backup'));
  const serving = active.length > 0 ? active : old.slice(0, 1);
  return serving.length > 0 && !serving.some(({ name }) => remaining.has(name));
}

/**
 * Whether requests may be waiting for a backup server, which stops serving the queue when another server comes into
 * service. The active servers of the file don't rule that out, because they may be down.
 */
export function mayQueueForBackup(lines: readonly ServerLine[]): boolean {
  return lines.some(hasLimit) && backupNames(lines).length > 0;
}

/**
 * Whether a server comes into service without taking requests from the backend's queue. That happens if its weight is
 * raised from 0 (seen in HAProxy 2.6.12), and if it has no connection limit (3.0.11).
 */
function entersWithoutDequeuing({ before, after, modified }: BackendChange): boolean {
  const old = new Set(usableServers(before).map(({ name }) => name));
  return (
    modified.some((server) => server.before.weight === 0 && server.after.weight > 0) ||
    usableServers(after.filter((line) => !hasLimit(line))).some(({ name }) => !old.has(name))
  );
}

function hasLimit({ text, settings }: ServerLine): boolean {
  return /\s(?:max|min)conn\s/.test(` ${settings.defaultServer} ${text}`);
}

/** The servers that get requests if they are healthy and nobody has changed them by hand. */
export function usableServers(lines: readonly ServerLine[]): readonly Server[] {
  return lines
    .flatMap((line) => parseServerLine(line) ?? [])
    .filter((server) => !server.disabled && server.weight > 0);
}

function countChanges({ added, modified, removed }: BackendChange): number {
  return added.length + modified.length + removed.length;
}
