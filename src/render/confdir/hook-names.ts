import { filesNamed } from '../../lib/text/index.ts';
import type { ConfdFile, Hook } from './types.ts';

/** Whether the hook has the setting `name`. */
export function isNamed({ name, defaultName }: Hook): boolean {
  return name !== defaultName;
}

/**
 * Finds the hooks whose `name` would make a command such as `confetctl pause NAME` ambiguous, with the error of each.
 * Of two hooks with one name, that whose file has had it in `previous` keeps it, or else the first.
 */
export function findNameConflicts(
  files: readonly ConfdFile[],
  previous: readonly ConfdFile[],
): ReadonlyMap<Hook, string> {
  const namedIn = (some: readonly ConfdFile[]) => some.flatMap(({ hooks }) => hooks.filter(isNamed));
  const idOf = ({ name, position }: Hook): string => `${name} ${position.file}`;
  const established = new Set(namedIn(previous).map(idOf));
  const rank = (hook: Hook): number => (established.has(idOf(hook)) ? 0 : 1);
  const resources = files.flatMap((file) => file.resources);
  const owners = new Map<string, Hook>();
  const conflicts = new Map<Hook, string>();
  for (const hook of namedIn(files).sort((a, b) => rank(a) - rank(b))) {
    const owner = owners.getOrInsert(hook.name, hook);
    const other = owner === hook ? filesNamed(resources, hook.name, '')[0] : owner;
    if (other === undefined) continue;
    const { file, line } = other.position;
    const kind = other === owner ? 'hook' : 'resource';
    conflicts.set(hook, `name = "${hook.name}" is taken by the ${kind} in ${file}:${line}: choose another`);
  }
  return conflicts;
}
