import { normalize } from 'node:path';
import type { FileChange } from '../../types.ts';
import type { NginxConfiguration } from './configuration.ts';
import { resolveFrom, type Snapshot } from './files.ts';

const VARIABLE = /\$(?:\{\w+\}|\w+)/;
/** A user with a password in a form that nginx knows: `{SCHEME}…`, `$ID$…`, or the 13 characters of crypt(3). */
const PASSWORD_LINE = /^[^\s:#]+:(?:\{[A-Z]+\}|\$\w+\$|[./A-Za-z\d]{13}\r?$)/m;
const PASSWORD_SAMPLE_BYTES = 65_536;

/**
 * Gives the role `passwords` to what an `auth_basic_user_file` names.
 * A path with variables may also match pages, so it only counts for a file that has passwords.
 */
export async function findRoles(
  files: readonly FileChange[],
  configuration: NginxConfiguration,
  snapshot: Snapshot,
): Promise<ReadonlyMap<string, string>> {
  const { directory } = configuration;
  const roles = new Map<string, string>();
  const candidates = new Set(
    files.flatMap(({ dest, role = 'fragment' }) => (role === 'fragment' ? dest : [])),
  );
  if (candidates.size === 0) return roles;
  for (const path of passwordPaths(configuration)) {
    const dest = await snapshot.destinationAt(resolveFrom(directory, path)).catch(() => undefined);
    if (dest !== undefined && candidates.has(dest)) roles.set(dest, 'passwords');
  }
  const variablePaths = findVariablePasswordPaths(configuration);
  for (const { dest, after } of variablePaths.length === 0 ? [] : files) {
    await snapshot.step(variablePaths.length);
    if (candidates.has(dest) && variablePaths.some((path) => leadsTo(path, dest)) && hasPasswords(after))
      roles.set(dest, 'passwords');
  }
  return roles;
}

function passwordPaths({ references }: NginxConfiguration): ReadonlySet<string> {
  return new Set(references.flatMap(({ name, args }) => (name === 'auth_basic_user_file' ? args : [])));
}

/** The paths of password files that have variables, each as the parts around those. The first may be ''. */
export function findVariablePasswordPaths(configuration: NginxConfiguration): readonly (readonly string[])[] {
  return [...passwordPaths(configuration)]
    .filter((path) => path.includes('$'))
    .map((path) => (path.startsWith('$') ? path : normalize(resolveFrom(configuration.directory, path))))
    .map((path) => path.split(VARIABLE));
}

/** Whether a path becomes the destination if none of its variables has a slash. */
function leadsTo(parts: readonly string[], dest: string): boolean {
  const [start = '', end = ''] = [parts[0], parts.at(-1)];
  const hasSameDepth = parts.join('').split('/').length === dest.split('/').length;
  return start !== '' && hasSameDepth && dest.startsWith(start) && dest.endsWith(end);
}

/** A path that begins with a variable may lead anywhere, so only the content is a sign. */
export function mayBePasswords(parts: readonly string[], dest: string, content: Buffer): boolean {
  return (
    leadsTo(parts, dest) || (parts[0] === '' && dest.endsWith(parts.at(-1) ?? '') && hasPasswords(content))
  );
}

function hasPasswords(content: Buffer | undefined): boolean {
  return PASSWORD_LINE.test(content?.toString('latin1', 0, PASSWORD_SAMPLE_BYTES) ?? '');
}
