import { posix } from 'node:path';
import { compileGlob, doubleStarMistake, messageOf } from '../../lib/index.ts';
import { type Environment, expandVariables, readExpanded } from './environment.ts';
import { FILE } from './settings/declarations.ts';
import type { Fields } from './toml/fields.ts';
import type { Hook } from './types.ts';

export type PrefixMode = (typeof PREFIX_MODES)[number];
export const PREFIX_MODES = ['replace', 'join'] as const;

/**
 * What `keys = ["/app"]` selects. In every backend: `/app` and everything under `/app/`. With `text`, as in confd's
 * file and consul backends, a Go template may also name keys such as `/app_name`. With `variables`,
 * the same, and both `/My_App` and `/my/app` stand for the variable MY_APP.
 */
export type KeyMatching = 'paths' | 'text' | 'variables';

/** The settings of the daemon that determine which keys a table selects. */
export interface KeysContext {
  /** The global prefix, which replaces or precedes the resource's own. */
  readonly prefix: string | undefined;
  /** Whether the global prefix replaces a resource's own prefix, as in confd, or precedes it. */
  readonly prefixMode: PrefixMode;
  readonly selection: KeyMatching;
  readonly env: Environment;
}

/** Reads `prefix`, which all tables that name keys have in common. */
function readPrefix(fields: Fields, { prefix: global, prefixMode, env }: KeysContext): string {
  const own = readExpanded(fields, FILE.prefix, env) ?? '';
  return prefixMode === 'join' ? joinKey(global ?? '', own) : cleanPrefix(global ?? own);
}

/** Makes an entry of `keys` a pattern, unless it is in a final `/*`. */
export const WILDCARD = /[*?[\\]/;

/** The directory in which a pattern searches; '' is the root. */
export function directoryOf(pattern: string): string {
  return pattern.replace(/(?:^|\/)[^/]*[*?[\\].*/, '');
}

/** Reads the prefix and `keys` of a template. */
export function readSubtrees(fields: Fields, context: KeysContext, src = ''): Selection {
  const prefix = readPrefix(fields, context);
  const keys = readKeys(fields, context);
  // As in confd, the entry stays a name. One with `[` is likely to be meant as that.
  for (const key of keys.filter((entry) => /[*?]/.test(entry))) {
    const directory = quotedDirectoryOf(key);
    fields.warning(
      'keys',
      `keys of a template takes no patterns, so ${JSON.stringify(key)} selects only a key of that name: write ${directory}, and use the pattern in gets or for_each`,
    );
  }
  const selected = select(prefix, keys, context);
  if (context.selection === 'paths' || /\.hbs$/i.test(src)) return selected;
  const subtrees = selected.subtrees.map((path) => (path === '' || path === prefix ? path : `${path}//`));
  return { ...selected, subtrees };
}

/** {@link directoryOf}, for a message. */
export function quotedDirectoryOf(pattern: string): string {
  return JSON.stringify(directoryOf(pattern) || '/');
}

/** Reads the prefix and `keys` of a hook, whose entries may be patterns. */
export function readHookKeys(fields: Fields, context: KeysContext): Selection & Pick<Hook, 'patterns'> {
  const prefix = readPrefix(fields, context);
  const keys = readKeys(fields, context);
  if (!keys.some((key) => WILDCARD.test(key))) return select(prefix, keys, context);
  const patterns = keys.map((key) => {
    const pattern = joinKey(prefix.replace(new RegExp(WILDCARD, 'g'), '\\$&'), key);
    try {
      compileGlob(pattern);
    } catch (error) {
      fields.error('keys', `keys: ${messageOf(error)}: write a backslash before a [ that is part of a name`);
    }
    const mistake = doubleStarMistake(key);
    if (mistake !== undefined)
      fields.error(
        'keys',
        `keys: ${mistake}: name a directory to select all keys below it, or write one * for each level`,
      );
    return pattern || '/*';
  });
  return { ...select(prefix, keys.map(directoryOf), context), patterns: [...new Set(patterns)] };
}

interface Selection {
  readonly prefix: string;
  readonly subtrees: readonly string[];
}

function readKeys(fields: Fields, { env }: KeysContext): readonly string[] {
  const keys = FILE.keys.read(fields)?.flatMap((key) => expandVariables(fields, 'keys', key, env) ?? []);
  // confd's redis and zookeeper backends ignore the asterisk, and so does the file backend of its fork.
  return keys?.map((key) => key.replace(/\/\*$/, '')) ?? ['/'];
}

function select(prefix: string, keys: readonly string[], { selection }: KeysContext): Selection {
  const normalize = selection === 'variables' ? variableKey : (key: string): string => key;
  const subtrees = keys.map((key) => normalize(joinKey(prefix, key)));
  // No key from the environment begins with a prefix such as `/My_App`, so, as in confd, it isn't removed from the
  // keys.
  return { prefix: normalize(prefix) === prefix ? prefix : '', subtrees: [...new Set(subtrees)] };
}

/**
 * Normalizes a prefix as confd does: with a leading slash, cleaned, without a trailing slash. An empty prefix is the
 * whole keyspace.
 */
function cleanPrefix(prefix: string): string {
  const cleaned = posix.join('/', prefix);
  return cleaned.endsWith('/') ? cleaned.slice(0, -1) : cleaned;
}

/** Joins a key of `keys` to the prefix, like Go's path.Join. As in confd, `..` can therefore lead out of the prefix. */
export function joinKey(prefix: string, key: string): string {
  return cleanPrefix(posix.join('/', prefix, key));
}

/**
 * Returns the key under which the env backend has a variable: `/My_App` and `/my/app` both mean MY_APP, or `/my/app`.
 */
function variableKey(key: string): string {
  return cleanPrefix(key.toLowerCase().replaceAll('_', '/'));
}
