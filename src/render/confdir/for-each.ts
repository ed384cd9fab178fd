import { posix } from 'node:path';
import { doubleStarMistake } from '../../lib/index.ts';
import type { Probe } from '../../services/index.ts';
import { type Environment, readExpanded } from './environment.ts';
import { directoryOf, joinKey, WILDCARD } from './keys.ts';
import { FILE } from './settings/declarations.ts';
import type { Fields } from './toml/fields.ts';
import type { ForEach, Item, Resource } from './types.ts';

/** Matches `{{name}}` (the last part of an item's key) and `{{item}}` (the whole key), with or without Go's dot. */
const PLACEHOLDER = /\{\{\s*\.?(name|item)\s*\}\}/g;
/**
 * Anyone who may write keys chooses the names of items, and they end up in paths and commands. These characters mean
 * nothing to a shell. A name also can't be mistaken for an option, or lead to another directory.
 */
const ITEM_NAME = /^(?!-|\.\.?$)[\w.@+=:,-]+$/;
/** Base64url, as in the tokens of ACME. It may begin with `-`, so it is allowed only where no command gets the file. */
const TOKEN = /^[\w-]+$/;
/** File systems allow 255 bytes. The name of a staged file is up to 27 bytes longer than that of its destination. */
const MAX_NAME_BYTES = 228;

/**
 * Reads `for_each`, which renders one file per matching key (an item), and `prune`, which deletes the files of removed
 * items.
 */
export function readForEach(
  fields: Fields,
  { prefix, subtrees }: Pick<Resource, 'prefix' | 'subtrees'>,
  dest: string | undefined,
  env: Environment,
): ForEach | undefined {
  const written = readExpanded(fields, FILE.forEach, env);
  const prune = FILE.prune.given(fields);
  if (written === undefined) {
    if (dest !== undefined && !fields.has('for_each') && dest.search(PLACEHOLDER) >= 0)
      fields.warning('dest', 'dest has a placeholder, but there is no for_each to fill it in');
    if (prune !== undefined && !fields.has('for_each'))
      fields.error('prune', 'prune requires a for_each: add one, or remove prune');
    return undefined;
  }
  const glob = posix.join('/', written).replace(/(?<=.)\/$/, '');
  if (!WILDCARD.test(glob)) {
    return fields.error(
      'for_each',
      `for_each = ${JSON.stringify(written)} matches one key at most: write a glob such as "/sites/*"`,
    );
  }
  const mistake = doubleStarMistake(glob);
  if (mistake !== undefined)
    return fields.error(
      'for_each',
      `for_each = ${JSON.stringify(written)}: ${mistake}: write one * for each level`,
    );
  if (dest !== undefined && dest.search(PLACEHOLDER) < 0) {
    return fields.error(
      'dest',
      'dest is the same for every item of for_each: write {{name}} (or {{item}}) into it',
    );
  }
  const root = joinKey(prefix, directoryOf(glob));
  return {
    glob,
    root,
    subtrees,
    prune: prune ?? FILE.prune.default,
    mayBeEmptied: !fields.has('min_entries'),
  };
}

/** Returns why a key can't be an item of a `for_each`, and what to do about it; undefined if it can. */
export function itemNameError(
  resource: Pick<Resource, 'dest' | 'forEach' | 'checkCmd' | 'verifyCmd' | 'reloadCmd' | 'service'>,
  key: string,
): string | undefined {
  const { dest, forEach, checkCmd, verifyCmd, reloadCmd, service } = resource;
  // The supervised command is never given the names of files.
  const recipe = service?.isSupervised === true ? undefined : service;
  const hasCommands = (checkCmd ?? verifyCmd ?? reloadCmd ?? recipe) !== undefined;
  const levels = forEach?.glob.split('/') ?? [''];
  // A level without wildcards is the operator's own text.
  const names = key.split('/').filter((part, index) => part !== levels[index] || WILDCARD.test(part));
  if (!names.every((name) => ITEM_NAME.test(name) || (!hasCommands && TOKEN.test(name))))
    return 'rename it, using only A-Z, a-z, 0-9 and _.@+=:,- (not - at the start, and not . or .. alone)';
  // The directories before the first placeholder are the operator's own text too.
  const fileNames = fillItem(dest.slice(dest.lastIndexOf('/', dest.search(PLACEHOLDER)) + 1), key).split('/');
  if ([...names, ...fileNames].some((name) => Buffer.byteLength(name) > MAX_NAME_BYTES))
    return `give it a shorter name, so that its file name has at most ${MAX_NAME_BYTES} bytes`;
  return undefined;
}

/** Creates the resource for one item of a `for_each`. Returns undefined if {@link itemNameError} rejects the key. */
export function instantiate(resource: Resource, key: string): Resource | undefined {
  if (itemNameError(resource, key) !== undefined) return undefined;
  const item: Item = { of: resource.name, key, name: posix.basename(key) };
  return {
    ...resource,
    name: `${resource.name}[${key}]`,
    dest: fillItem(resource.dest, key),
    subtrees: (resource.forEach?.subtrees ?? resource.subtrees).map((subtree) => fillItem(subtree, key)),
    keepExpired: resource.keepExpired.map((directory) => fillItem(directory, key)),
    ...(resource.probe && { probe: probeOfItem(resource.probe, key) }),
    // With `for_each` this limit counts items, so it applies to the resource as a whole.
    minEntries: 0,
    forEach: undefined,
    item,
    pattern: resource.forEach,
  };
}

/** Returns the subtrees needed to find the items and to render them. */
export function watchedSubtrees({ glob, root, subtrees }: ForEach): readonly string[] {
  // `{{item}}` begins with the same directory for all items.
  const anyItem = `${directoryOf(glob)}/{{name}}`;
  return [...new Set([root, ...subtrees.map((subtree) => commonSubtree(fillItem(subtree, anyItem)))])];
}

/** Returns the common subtree of all items: the path up to the last directory before a placeholder. */
export function commonSubtree(subtree: string): string {
  const index = subtree.search(PLACEHOLDER);
  return index < 0 ? subtree : subtree.slice(0, subtree.lastIndexOf('/', index));
}

function probeOfItem({ http, host, tcp, ...rest }: Probe, key: string): Probe {
  return {
    ...rest,
    // With these characters, a name could lead the URL to another host or port.
    http: http && fillItem(http, key.replace(/[@:]/g, encodeURIComponent)),
    host: host && fillItem(host, key),
    tcp: tcp && fillItem(tcp, key),
  };
}

/** Replaces the placeholders in a text with the parts of an item's key. */
export function fillItem(text: string, key: string): string {
  return text.replace(PLACEHOLDER, (_all, placeholder: string) =>
    placeholder === 'name' ? posix.basename(key) : key.slice(1),
  );
}
