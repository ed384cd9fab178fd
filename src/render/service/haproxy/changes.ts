import { isDeepStrictEqual } from 'node:util';
import type { FileChange } from '../types.js';
import { type Backend, readConfiguration, type ServerLine, serverOf } from './configuration.js';
import type { Server } from './server.js';

/** The servers of one backend that differ between two files. */
export interface BackendChange {
  readonly name: string;
  readonly before: readonly ServerLine[];
  readonly after: readonly ServerLine[];
  readonly added: readonly Server[];
  readonly altered: readonly Alteration[];
  readonly removed: readonly ServerLine[];
}

/** Only the address, the weight and `disabled` differ. */
export interface Alteration {
  readonly before: Server;
  readonly after: Server;
}

/** With more changes than this, a reload takes less time. */
const MAX_CHANGES = 100;

/** Algorithms for which neither the order nor the number of a server matters, so that a later reload changes nothing. */
const WITHOUT_ORDER = /^(roundrobin|leastconn|random)\b/;

/**
 * When a server with such a keyword goes down or up, also because of a command, HAProxy ends connections that a reload
 * would keep.
 */
const ENDS_CONNECTIONS = /\bon-marked-(?:down|up)\b/;

/**
 * Compares files with those that HAProxy runs with. Returns undefined if a reload is needed, or asked for although
 * nothing has changed.
 */
export function serverChanges(files: readonly FileChange[]): readonly BackendChange[] | undefined {
  const different = files.filter(({ before, after }) => after === undefined || !before?.equals(after));
  if (different.length === 0) return undefined;
  const changes: BackendChange[] = [];
  for (const file of different) {
    const before = file.before && readConfiguration(file.before);
    const after = file.after && readConfiguration(file.after);
    if (before === undefined || after === undefined) return undefined;
    if (before.frame.join('\n') !== after.frame.join('\n')) return undefined;
    for (const [at, backend] of after.backends.entries()) {
      const change = compare(before.backends[at]?.servers ?? [], backend);
      if (change === undefined) return undefined;
      if (countOf(change) > 0) changes.push(change);
    }
  }
  return changes.reduce((sum, change) => sum + countOf(change), 0) > MAX_CHANGES ? undefined : changes;
}

function compare(before: readonly ServerLine[], backend: Backend): BackendChange | undefined {
  const { name, settings, servers: after } = backend;
  const old = new Map(before.map((line) => [line.name, line]));
  const names = new Set(after.map((line) => line.name));
  // A name that occurs twice says nothing about which of the two is meant.
  if (old.size < before.length || names.size < after.length) return undefined;
  const hasOrder = !WITHOUT_ORDER.test(settings.balance);
  if (hasOrder && [...old.keys()].join() !== [...names].join()) return undefined;
  const added: Server[] = [];
  const altered: Alteration[] = [];
  for (const line of after) {
    const previous = old.get(line.name);
    if (previous !== undefined && isSame(previous, line)) continue;
    const server = serverOf(line);
    if (server === undefined) return undefined;
    if (previous === undefined) {
      // A server that was added without a reload gets no cookie.
      if (settings.cookie || !server.canBeAdded) return undefined;
      added.push(server);
    } else {
      const known = serverOf(previous);
      if (known === undefined || !canBecome(known, server, hasOrder)) return undefined;
      // The defaults may contain such a keyword.
      if (known.disabled !== server.disabled && !settings.known) return undefined;
      if (!isDeepStrictEqual(known, server)) altered.push({ before: known, after: server });
    }
  }
  const removed = before.filter((line) => !names.has(line.name));
  for (const { text, settings } of removed)
    if (!settings.known || ENDS_CONNECTIONS.test(`${settings.defaultServer} ${text}`)) return undefined;
  return { name, before, after, added, altered, removed };
}

function isSame(before: ServerLine, after: ServerLine): boolean {
  return before.text === after.text && before.settings.defaultServer === after.settings.defaultServer;
}

function canBecome(before: Server, after: Server, hasOrder: boolean): boolean {
  const options = after.options.join(' ');
  return (
    before.options.join(' ') === options &&
    (before.weight === after.weight || (after.weight !== undefined && !hasOrder)) &&
    (!ENDS_CONNECTIONS.test(options) || isDeepStrictEqual({ ...before, weight: after.weight }, after))
  );
}

function countOf({ added, altered, removed }: BackendChange): number {
  return added.length + altered.length + removed.length;
}
