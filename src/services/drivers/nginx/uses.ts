// What nginx does with the changed files that it doesn't include: pages, scripts, data, or configuration that is left out.
import { basename } from 'node:path';
import type { FileChange } from '../../types.ts';
import type { FileRole, FileUses } from '../driver.ts';
import type { NginxConfiguration } from './configuration.ts';
import { resolveFrom, type Snapshot } from './files.ts';
import { findKeyPairs, namedPaths } from './key-pairs.ts';
import { findRoles, findVariablePasswordPaths, mayBePasswords } from './password-files.ts';

/** Debian's directories for files that are meant to be included. */
const SITE_OR_SNIPPET = /\/(?:sites-available|snippets)\/[^/]+$/;
/** A module is named only by the script that imports it, so it is recognized by its extension. */
const SCRIPT = /\.(?:lua|m?js|p[lm])$/;
/** The directives for certificates and keys other than those with which nginx answers its clients. */
const OTHER_PURPOSE = /^(?!ssl_certificate)\w*ssl_\w*certificate/;
/** The role `certificate` also covers other PEM files, such as revocation lists. */
const HALF_OF_PAIR = /(?:CERTIFICATE|PRIVATE KEY)-----/;
const MAY_BE_PASSWORDS =
  'an auth_basic_user_file with a variable may name this file, and nothing has checked that the workers can use it. If it is a password file, give it role = "passwords"';

/** `isCertain`: `configuration` is known to begin with the main file that nginx reads. */
export async function findUses(
  files: readonly FileChange[],
  configuration: NginxConfiguration,
  snapshot: Snapshot,
  isCertain: boolean,
): Promise<FileUses> {
  const { leftOut } = configuration;
  const whyUncertain = new Map<string, string>();
  const markUncertain = (dest: string, question: string) =>
    whyUncertain.set(dest, `it isn't known ${question}, because confetd can't examine ${leftOut}`);
  const notIncluded = files.filter(({ dest }) => !configuration.included.has(dest));
  const roles = await findRoles(notIncluded, configuration, snapshot);
  const others = notIncluded.map((file) => ({ ...file, role: roles.get(file.dest) ?? file.role }));
  const [unused, maybeUnused, uncompiled] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const variablePaths = findVariablePasswordPaths(configuration);
  let namedBy: Awaited<ReturnType<typeof findNames>> | undefined;
  for (const { dest, role, after } of others) {
    if (after === undefined || isData(role)) continue;
    namedBy ??= await findNames(configuration, snapshot);
    const directives = namedBy(dest);
    if (isUncompiled(dest, directives)) uncompiled.add(dest);
    else if (isCertain && directives.length === 0 && (await isConfiguration(dest, after, snapshot))) {
      (leftOut === undefined ? unused : maybeUnused).add(dest);
      if (leftOut !== undefined) markUncertain(dest, 'whether it includes this file');
    } else if (directives.length === 0 && variablePaths.some((path) => mayBePasswords(path, dest, after)))
      whyUncertain.set(dest, MAY_BE_PASSWORDS);
  }
  if (isCertain && leftOut !== undefined)
    for (const dest of await findUnpaired(others, configuration, snapshot))
      markUncertain(dest, 'whether this file is used with a matching key or certificate');
  const readDirectly = new Set(others.flatMap(({ dest, role }) => (role === 'passwords' ? [] : dest)));
  // Only a reload reads a certificate with a fixed path, and nginx doesn't keep the passwords that it reads.
  if (others.some(({ role }) => role === 'certificate'))
    for (const path of namedPaths(configuration.statements, configuration.directory))
      readDirectly.delete(path);
  return { unused, maybeUnused, whyUncertain, uncompiled, readDirectly, roles };
}

/** The certificates and keys for which `configuration` shows neither the other half nor another purpose. */
async function findUnpaired(
  files: readonly FileChange[],
  configuration: NginxConfiguration,
  snapshot: Snapshot,
): Promise<readonly string[]> {
  const dests = files.flatMap(({ dest, role, after }) =>
    role === 'certificate' && HALF_OF_PAIR.test(after?.toString() ?? '') ? dest : [],
  );
  if (dests.length === 0) return [];
  const pairs = await findKeyPairs(configuration, dests, snapshot, async () => undefined).catch(() => []);
  const known = new Set(pairs.flatMap(({ certificate, key }) => [certificate, key]));
  for (const path of namedPaths(configuration.statements, configuration.directory, OTHER_PURPOSE))
    known.add(await snapshot.destinationAt(path).catch(() => undefined));
  return dests.filter((dest) => !known.has(dest));
}

/** The files that nginx includes neither directly nor through a link. Data counts only if `configuration` has gaps. */
export async function findPossiblyUnused(
  files: readonly FileRole[],
  { paths, isComplete }: NginxConfiguration,
  snapshot: Snapshot,
): Promise<readonly string[]> {
  const others = files
    .filter(({ dest, role }) => !(isComplete && isData(role)) && !paths.has(dest))
    .map(({ dest }) => dest);
  if (others.length === 0) return [];
  for (const dest of others) await snapshot.addDestination(dest);
  const linked = new Set(await Array.fromAsync(paths, (path) => snapshot.destinationAt(path)));
  return others.filter((dest) => !linked.has(dest));
}

/** Whether a role is that of certificates, passwords or other files that are neither configuration nor scripts. */
function isData(role = 'fragment'): boolean {
  return role !== 'fragment' && role !== 'main';
}

/** Returns a function that lists the directives which may name a destination. */
async function findNames(
  { references, directory }: NginxConfiguration,
  snapshot: Snapshot,
): Promise<(dest: string) => readonly string[]> {
  // By destination. A relative path also counts by its last part, because each module has its own directories for those.
  const names = new Map<string, Set<string>>();
  for (const { name, args } of references)
    for (const path of args) {
      const dest = await snapshot.destinationAt(resolveFrom(directory, path)).catch(() => undefined);
      const key = dest ?? (path.startsWith('/') ? path : basename(path));
      names.set(key, (names.get(key) ?? new Set()).add(name));
    }
  return (dest) => [...(names.get(dest) ?? []), ...(names.get(basename(dest)) ?? [])];
}

/**
 * `nginx -t` compiles JavaScript and Perl, but no Lua. A reload compiles the script of `init_by_lua_file`, and the others
 * are compiled when they first run.
 */
function isUncompiled(dest: string, directives: readonly string[]): boolean {
  if (directives.includes('init_by_lua_file')) return false;
  return dest.endsWith('.lua') || directives.some((name) => name.endsWith('_by_lua_file'));
}

/** nginx reads pages without naming them, so a file counts as unused only if it is clearly a configuration file. */
async function isConfiguration(dest: string, content: Buffer, snapshot: Snapshot): Promise<boolean> {
  if (SCRIPT.test(dest)) return false;
  if (SITE_OR_SNIPPET.test(dest)) return true;
  // Comments alone are also valid in the files of a module, such as the rules that ModSecurity includes.
  if (!/^[ \t]*[^#\s]/m.test(content.toString())) return false;
  const file = await snapshot.parse(content).catch(() => undefined);
  return file !== undefined && (file.directives.length > 0 || (file.isComplete && dest.endsWith('.conf')));
}
