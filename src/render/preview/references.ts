import { basename } from 'node:path';
import { compileGlob, messageOf } from '../../lib/index.js';
import { inSubtrees, keyOfVariable } from '../backends/index.js';
import type { Problem, Resource } from '../confdir/index.js';
import {
  bracesInKey,
  type KeyPath,
  keyArgument,
  looksLikeVariable,
  recursivePattern,
} from '../template/index.js';

/** A call that looks up a literal key, glob or directory in the store. Lines and columns start at 1. */
export interface KeyReference {
  readonly name: string;
  readonly key: string;
  readonly line: number;
  readonly column: number;
}

/** Whether a function reads from the store. */
export function readsKeys(name: string): boolean {
  return keyArgument(name) !== undefined;
}

/** Returns the error in a reference that can be detected without any keys, or undefined if there is none. */
export function checkReference(
  { name, key }: KeyReference,
  { prefix, subtrees, name: resource }: Pick<Resource, 'prefix' | 'subtrees' | 'name'>,
): { readonly severity: 'error' | 'warning'; readonly message: string } | undefined {
  const call = `${name} ${JSON.stringify(key)}`;
  const braces = bracesInKey(key);
  if (braces !== undefined) return { severity: 'warning', message: `${call}: ${braces}` };
  const kind = keyArgument(name);
  let literal = key;
  try {
    if (kind === 'glob') literal = compileGlob(key).literal;
  } catch (error) {
    return { severity: 'error', message: `${call}: ${messageOf(error)}` };
  }
  const recursive = kind === 'glob' ? recursivePattern(key) : undefined;
  if (recursive !== undefined) return { severity: 'warning', message: `${call}: ${recursive}` };
  // The reference is a listing of the root, or a glob that begins with a wildcard.
  if (literal === '') return undefined;
  if (!literal.startsWith('/')) {
    const message = `${call} matches nothing: keys begin with a slash, so write ${JSON.stringify(`/${key}`)}`;
    return { severity: 'warning', message };
  }
  const fullKey = `${prefix}${literal.length > 1 ? literal.replace(/\/$/, '') : ''}` || '/';
  if (isVisible(subtrees, fullKey)) return undefined;
  // The visible keys may begin deeper: below a listed directory, or where a glob continues.
  const searchPrefix = kind === 'directory' ? prefix + literal.replace(/\/*$/, '/') : prefix + literal;
  const matchesBelow = kind === 'directory' || literal !== key;
  if (matchesBelow && subtrees.some((subtree) => subtree.startsWith(searchPrefix))) return undefined;
  const visible = subtrees.map((subtree) => subtree || '/').join(', ');
  const message = `${call} finds nothing: ${fullKey} lies outside the keys that ${resource} sees (${visible})`;
  return { severity: 'warning', message };
}

/** Warns of a name in a Handlebars template that stands for a key which the resource doesn't see. */
export function checkKeyPath(
  { file, line, column, text, key }: KeyPath,
  { prefix, subtrees, name }: Pick<Resource, 'prefix' | 'subtrees' | 'name'>,
): readonly Problem[] {
  const fullKey = prefix + key;
  if (isVisible(subtrees, fullKey) || subtrees.some((subtree) => subtree.startsWith(`${fullKey}/`)))
    return [];
  const message = `${text} can't match any key: ${fullKey} lies outside the keys that ${name} sees (${subtrees.join(', ')})`;
  return [{ severity: 'warning', file, line, column, message }];
}

/** The variable `APP_PORT` is visible wherever the key `/app/port` is. */
function isVisible(subtrees: Resource['subtrees'], key: string): boolean {
  return (
    inSubtrees(subtrees, key) ||
    (looksLikeVariable(basename(key)) && inSubtrees(subtrees, keyOfVariable(key)))
  );
}
