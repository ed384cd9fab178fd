import { isDeepStrictEqual } from 'node:util';
import type { FileChange } from '../types.js';
import { type Backend, parseConfiguration, parseServerLine, type ServerLine } from './configuration.js';
import type { Server } from './server.js';

/** The servers of one backend that differ between two files. */
export interface BackendChange {
  readonly name: string;
  readonly before: readonly ServerLine[];
  readonly after: readonly ServerLine[];
  readonly added: readonly Server[];
  readonly modified: readonly ServerModification[];
  readonly removed: readonly ServerLine[];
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
const ORDER_INDEPENDENT = /^(roundrobin|leastconn|random)\b/;

/**
 * When a server with such a keyword goes down or up, also because of a command, HAProxy closes connections that a
 * reload would keep.
 */
const CLOSES_CONNECTIONS = /\bon-marked-(?:down|up)\b/;

/**
 * Returns the changes of servers between the loaded files and the new ones. Returns undefined if a reload is needed:
 * because something else has changed, or because nothing has, in which case the reload was requested explicitly.
 */
export function serverChanges(files: readonly FileChange[]): readonly BackendChange[] | undefined {
  const changedFiles = files.filter(({ before, after }) => after === undefined || !before?.equals(after));
  if (changedFiles.length === 0) return undefined;
  const changes: BackendChange[] = [];
  for (const file of changedFiles) {
    const before = file.before && parseConfiguration(file.before);
    const after = file.after && parseConfiguration(file.after);
    if (before === undefined || after === undefined) return undefined;
    if (before.otherLines.join('\n') !== after.otherLines.join('\n')) return undefined;
    for (const [index, backend] of after.backends.entries()) {
      const change = compareBackend(before.backends[index]?.servers ?? [], backend);
      if (change === undefined) return undefined;
      if (countChanges(change) > 0) changes.push(change);
    }
  }
  return changes.reduce((sum, change) => sum + countChanges(change), 0) > MAX_CHANGES ? undefined : changes;
}

function compareBackend(before: readonly ServerLine[], backend: Backend): BackendChange | undefined {
  const { name, settings, servers: after } = backend;
  const old = new Map(before.map((line) => [line.name, line]));
  const names = new Set(after.map((line) => line.name));
  // Duplicate names are ambiguous.
  if (old.size < before.length || names.size < after.length) return undefined;
  const isOrderSensitive = !ORDER_INDEPENDENT.test(settings.balance);
  if (isOrderSensitive && [...old.keys()].join() !== [...names].join()) return undefined;
  const added: Server[] = [];
  const modified: ServerModification[] = [];
  for (const line of after) {
    const previous = old.get(line.name);
    if (previous !== undefined && isSame(previous, line)) continue;
    const server = parseServerLine(line);
    if (server === undefined) return undefined;
    if (previous === undefined) {
      // A server that was added without a reload gets no cookie.
      if (settings.cookie || !server.canBeAdded) return undefined;
      added.push(server);
    } else {
      const oldServer = parseServerLine(previous);
      if (oldServer === undefined || !canModify(oldServer, server, isOrderSensitive)) return undefined;
      // Unknown defaults may contain `on-marked-down` or `on-marked-up`.
      if (oldServer.disabled !== server.disabled && !settings.known) return undefined;
      if (!isDeepStrictEqual(oldServer, server)) modified.push({ before: oldServer, after: server });
    }
  }
  const removed = before.filter((line) => !names.has(line.name));
  for (const { text, settings } of removed)
    if (!settings.known || CLOSES_CONNECTIONS.test(`${settings.defaultServer} ${text}`)) return undefined;
  return { name, before, after, added, modified, removed };
}

function isSame(before: ServerLine, after: ServerLine): boolean {
  return before.text === after.text && before.settings.defaultServer === after.settings.defaultServer;
}

function canModify(before: Server, after: Server, isOrderSensitive: boolean): boolean {
  const options = after.options.join(' ');
  return (
    before.options.join(' ') === options &&
    (before.weight === after.weight || (after.weight !== undefined && !isOrderSensitive)) &&
    (!CLOSES_CONNECTIONS.test(options) || isDeepStrictEqual({ ...before, weight: after.weight }, after))
  );
}

function countChanges({ added, modified, removed }: BackendChange): number {
  return added.length + modified.length + removed.length;
}
