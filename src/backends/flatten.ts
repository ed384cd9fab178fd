import { posix } from 'node:path';
import { Unquoted } from '../lib/documents/index.ts';
import { formatFloat } from '../lib/text/index.ts';
import { cleanKey } from './subtree.ts';

/** More than any real configuration needs, and well within the call stack's limit. */
const MAX_DEPTH = 200;

/** Receives the keys, as a Map does. */
interface KeySink {
  set(key: string, value: string): void;
  /** Gets the values of a document that have no quotes, including its nulls. */
  readonly setUnquoted?: (key: string, value: Unquoted) => void;
  /** Gets each name as it is written, before `..` and repeated slashes are resolved. False skips the entry. */
  readonly acceptsName?: ((name: string) => boolean) | undefined;
  /** Gets each name as it is written, and below the top level, the key of its map. May throw to refuse the name. */
  readonly checkName?: (name: string, parent: string | undefined) => void;
  /** Gets each list, as a directory with a final slash. */
  readonly setList?: (directory: string, length: number) => void;
  /** Gets each map or list without entries. */
  readonly setEmpty?: (key: string) => void;
}

/**
 * Flattens nested maps and lists into keys, as confd's file backend does: `/a/b`, with list items under their index.
 * Null values and empty maps produce no key. Maps may be Map instances or plain objects.
 * @throws Error with a message for users if the root isn't a map, is nested too deeply, or has a map or list as a key.
 */
export function flatten(root: unknown, into: KeySink): void {
  if (root === null || root === undefined) return;
  if (!(root instanceof Map) && (typeof root !== 'object' || Array.isArray(root))) {
    throw new Error('expected a map of keys at the top');
  }
  walk(root, '/', 0, into);
}

function walk(value: unknown, key: string, depth: number, into: KeySink): void {
  if (depth > MAX_DEPTH) throw new Error(`nested deeper than ${MAX_DEPTH} levels`);
  if (value instanceof Unquoted) {
    into.setUnquoted?.(cleanKey(key), value);
    return;
  }
  if (Array.isArray(value)) into.setList?.(posix.join(key, '/'), value.length);
  if (isEmptyCollection(value)) into.setEmpty?.(cleanKey(key));
  const children = childEntries(value);
  if (children !== undefined) {
    for (const [name, child] of children) {
      const text = segmentName(name);
      // The name of a directory may end with a slash.
      const isDirectory = typeof child === 'object' && !(child instanceof Unquoted);
      if (into.acceptsName?.(isDirectory ? text.replace(/\/$/, '') : text) === false) continue;
      into.checkName?.(text, depth > 0 ? key : undefined);
      walk(child, posix.join(key, text), depth + 1, into);
    }
    return;
  }
  const text = formatScalar(value);
  if (text !== undefined) into.set(cleanKey(key), text);
}

export function isEmptyCollection(value: unknown): boolean {
  return value instanceof Map ? value.size === 0 : Array.isArray(value) && value.length === 0;
}

function childEntries(value: unknown): Iterable<[unknown, unknown]> | undefined {
  if (value instanceof Map || Array.isArray(value)) return value.entries();
  return typeof value === 'object' && value !== null ? Object.entries(value) : undefined;
}

function segmentName(name: unknown): string {
  if (typeof name === 'string') return name;
  const text = formatScalar(name);
  if (text === undefined) throw new Error('expected keys that are text or numbers');
  return text;
}

/** Formats a scalar as Go prints it; returns undefined for other values. */
export function formatScalar(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value === 'boolean' || typeof value === 'bigint') return String(value);
  return typeof value === 'number' ? formatNumber(value) : undefined;
}

/** Formats a number with the fewest digits that read back as the same number, without an exponent. */
export function formatNumber(value: number): string {
  return formatFloat(value, 'f', -1);
}
