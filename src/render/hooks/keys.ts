import { cleanKey, containsSubtree, inSubtrees, textPrefix } from '../../backends/index.ts';
import { compileGlob, isReservedKey, TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import type { Hook } from '../confdir/index.ts';

export type HookKeys = Pick<Hook, 'subtrees' | 'patterns'>;

/** Whether a hook gets the changes of a key. No hook gets confetd's own keys, which include the positions of hooks. */
export function isHookKey({ subtrees, patterns }: HookKeys, key: string): boolean {
  const name = cleanKey(key);
  if (!inSubtrees(subtrees, name) || isReservedKey(name)) return false;
  if (name.startsWith(TEMPLATES_DIRECTORY)) return false;
  // Like any entry of `keys`, a pattern also selects everything below its matches.
  const selects = (pattern: string): boolean =>
    compileGlob(pattern).matches(name.split('/', pattern.split('/').length).join('/'));
  return patterns?.some(selects) ?? true;
}

/** Whether a hook may get a key of a subtree. */
export function mayShareKeys(hook: HookKeys, subtree: string): boolean {
  const { subtrees, patterns } = hook;
  if (subtree === '' || subtrees.some((own) => own !== '' && containsSubtree(subtree, own))) return true;
  if (!subtrees.some((own) => containsSubtree(own, subtree))) return false;
  // The name of the subtree decides only if it has all the levels that the patterns look at.
  const levels = subtree.split('/').length;
  const isUndecided =
    textPrefix(subtree) !== undefined || patterns?.some((one) => one.split('/').length > levels);
  return isUndecided || isHookKey(hook, subtree);
}
