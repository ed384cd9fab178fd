import { basename } from 'node:path';
import { inSubtrees, keyOfVariable, textPrefix } from '../../backends/index.ts';
import { compileGlob, messageOf } from '../../lib/index.ts';
import {
  bracesInKey,
  canMatch,
  type KeyArgument,
  type KeyPath,
  keyArgument,
  looksLikeVariable,
  mistakeInPath,
} from '../../templates/index.ts';
import type { ConfigProblem, Resource } from '../confdir/index.ts';

/** A call that looks up a literal key, glob or directory in the store. Its position is that of the call's errors. */
export interface KeyReference {
  readonly name: string;
  readonly key: string;
  readonly line: number;
  readonly column: number;
}

type Scope = Pick<Resource, 'prefix' | 'subtrees' | 'name'>;

/** Whether a function reads from the store. */
export function readsKeys(name: string): boolean {
  return keyArgument(name) !== undefined;
}

/** Returns the error in a reference that can be detected without any keys, or undefined if there is none. */
export function checkReference(
  { name, key }: KeyReference,
  resource: Scope,
): { readonly severity: 'error' | 'warning'; readonly message: string } | undefined {
  const call = `${name} ${JSON.stringify(key)}`;
  try {
    if (keyArgument(name) === 'glob') compileGlob(key);
  } catch (error) {
    return { severity: 'error', message: `${call}: ${messageOf(error)}` };
  }
  const keys = { canExist: (path: string, kind: KeyArgument) => canExist(resource, path, kind) };
  const mistake = bracesInKey(key) ?? mistakeInPath(name, key, keys, describe(resource));
  return mistake === undefined ? undefined : { severity: 'warning', message: `${call}: ${mistake}` };
}

/** Warns of a name in a Handlebars template that stands for a key which the resource doesn't see. */
export function checkKeyPath(
  { file, line, column, text, key }: KeyPath,
  resource: Scope,
): readonly ConfigProblem[] {
  if (canExist(resource, key, 'directory')) return [];
  const message = `${text} can't match any key: ${resource.prefix}${key} lies outside the keys of ${describe(resource)}`;
  return [{ severity: 'warning', file, line, column, message }];
}

/** The backend isn't known, so the variable `APP_PORT` counts as visible wherever the key `/app/port` is. */
function canExist(resource: Scope, path: string, kind: KeyArgument): boolean {
  return (
    canMatch(resource, path, kind) ||
    (looksLikeVariable(basename(path)) &&
      inSubtrees(resource.subtrees, keyOfVariable(resource.prefix + path)))
  );
}

function describe({ name, subtrees }: Scope): string {
  return `${name} (${subtrees.map((subtree) => textPrefix(subtree) ?? subtree).join(', ')})`;
}
