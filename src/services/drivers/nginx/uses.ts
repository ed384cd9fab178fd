// What nginx does with the changed files that it doesn't include: pages, scripts, data, or configuration that is left out.
import { basename, normalize } from 'node:path';
import { compileGlob } from '../../../lib/index.ts';
import type { FileChange } from '../../types.ts';
import type { FileRole, FileUses, SyntaxLookup } from '../driver.ts';
import { possiblePaths, type Reference, type References } from '../references.ts';
import type { NginxConfiguration, NginxStatement } from './configuration.ts';
import { hasWildcard, resolveFrom, type Snapshot } from './files.ts';
import type { NginxInvocation } from './instance.ts';
import { findKeyPairs, namedPaths } from './key-pairs.ts';
import type { Selection } from './syntax.ts';

/** Debian's directories for files that are meant to be included. */
const SITE_OR_SNIPPET = /\/(?:sites-available|snippets)\/[^/]+$/;
/** A module is named only by the script that imports it, so it is recognized by its extension. */
const SCRIPT = /\.(?:lua|m?js|p[lm])$/;
/** The directives for certificates and keys other than those with which nginx answers its clients. */
const OTHER_PURPOSE = /^(?!ssl_certificate)\w*ssl_\w*certificate/;
/** The role `certificate` also covers other PEM files, such as revocation lists. */
const HALF_OF_PAIR = /(?:CERTIFICATE|PRIVATE KEY)-----/;
const VARIABLE = /\$(?:\{\w+\}|\w+)/;
/** A user with a password in a form that nginx knows: `{SCHEME}…`, `$ID$…`, or the 13 characters of crypt(3). */
const PASSWORD_LINE = /^[^\s:#]+:(?:\{[A-Z]+\}|\$\w+\$|[./A-Za-z\d]{13}\r?$)/m;
const PASSWORD_SAMPLE_BYTES = 65_536;
const MAY_BE_PASSWORDS =
  'an auth_basic_user_file with a variable may name this file, and nothing has checked that the workers can use it. If it is a password file, give it role = "passwords"';

/** `isCertain`: `configuration` is known to begin with the main file that nginx reads. */
export async function findUses(
  files: readonly FileChange[],
  configuration: NginxConfiguration,
  snapshot: Snapshot,
  isCertain: boolean,
): Promise<
  Required<Pick<FileUses, 'unused' | 'unexamined' | 'unverified' | 'uncompiled' | 'readDirectly' | 'roles'>>
> {
  const { leftOut } = configuration;
  const unverified = new Map<string, string>();
  const doubt = (dest: string, question: string) =>
    unverified.set(dest, `it isn't known ${question}, because confetd can't examine ${leftOut}`);
  const notIncluded = files.filter(({ dest }) => !configuration.included.has(dest));
  const roles = await findRoles(notIncluded, configuration, snapshot);
  const others = notIncluded.map((file) => ({ ...file, role: roles.get(file.dest) ?? file.role }));
  const [unused, unexamined, uncompiled] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const variablePaths = findVariablePasswordPaths(configuration);
  let namedBy: Awaited<ReturnType<typeof findNames>> | undefined;
  for (const { dest, role, after } of others) {
    if (after === undefined || isData(role)) continue;
    namedBy ??= await findNames(configuration, snapshot);
    const directives = namedBy(dest);
    if (isUncompiled(dest, directives)) uncompiled.add(dest);
    else if (isCertain && directives.length === 0 && (await isConfiguration(dest, after, snapshot))) {
      (leftOut === undefined ? unused : unexamined).add(dest);
      if (leftOut !== undefined) doubt(dest, 'whether it includes this file');
    } else if (directives.length === 0 && variablePaths.some((path) => mayBePasswords(path, dest, after)))
      unverified.set(dest, MAY_BE_PASSWORDS);
  }
  if (isCertain && leftOut !== undefined)
    for (const dest of await findUnpaired(others, configuration, snapshot))
      doubt(dest, 'whether this file is used with a matching key or certificate');
  const readDirectly = new Set(others.flatMap(({ dest, role }) => (role === 'passwords' ? [] : dest)));
  // Only a reload reads a certificate with a fixed path, and nginx doesn't keep the passwords that it reads.
  if (others.some(({ role }) => role === 'certificate'))
    for (const path of namedPaths(configuration.statements, configuration.directory))
      readDirectly.delete(path);
  return { unused, unexamined, unverified, uncompiled, readDirectly, roles };
}

/** See `FileUses.roles`. A path with variables may also match pages, so it only counts for a file that has passwords. */
async function findRoles(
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
function findVariablePasswordPaths(configuration: NginxConfiguration): readonly (readonly string[])[] {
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
function mayBePasswords(parts: readonly string[], dest: string, content: Buffer): boolean {
  return (
    leadsTo(parts, dest) || (parts[0] === '' && dest.endsWith(parts.at(-1) ?? '') && hasPasswords(content))
  );
}

function hasPasswords(content: Buffer | undefined): boolean {
  return PASSWORD_LINE.test(content?.toString('latin1', 0, PASSWORD_SAMPLE_BYTES) ?? '');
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

/** Leaves out data, unless a part of `configuration` is missing, and the files that `configuration` includes by their own path or through a link. */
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
  const linked = new Set<string | undefined>();
  for (const path of paths) linked.add(await snapshot.destinationAt(path));
  return others.filter((dest) => !linked.has(dest));
}

/** Compares locations too, because links give a file several paths. */
export async function findSyntaxes(
  { includes, paths }: NginxConfiguration,
  snapshot: Snapshot,
): Promise<SyntaxLookup> {
  const locate = (path: string): Promise<string> => snapshot.locate(path).catch(() => path);
  const located = new Set<string>();
  for (const path of [...includes, ...paths]) located.add(path).add(await locate(path));
  const globs = [...located]
    .filter(hasWildcard)
    .map((pattern) => compileGlob(pattern.replaceAll('[!', '[^')));
  const isIncluded = (path: string): boolean => located.has(path) || globs.some((glob) => glob.matches(path));
  return async (dest) => (isIncluded(dest) || isIncluded(await locate(dest)) ? 'nginx' : undefined);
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

/** The directives whose argument is a directory that nginx reads from. */
const DIRECTORY = /^(?:root|alias|js_path|perl_modules)$/;
/** The directives whose argument is a file, even if it is a single word or has variables. */
const FILE = /_file$|ssl_\w*(?:certificate|key|crl|dhparam)$|^lua_package_c?path$/;
/** The directives for programs and rules, which may read any file. */
const PROGRAM = /_by_lua|^(?:js_import|js_include|perl|perl_require|perl_set|modsecurity_rules\w*)$/;
/** In any other directive, such as that of a module, only a fixed path or a name with an extension counts. */
const FIXED_PATH = /^(?=.*(?:\/[a-z]|\.[a-z]))[^$:\s]+$/i;
const NO_FILES = /^(?:server|server_name|location|access_log|error_log)$/;

/** The directives that {@link findReferences} needs. */
export const NAMING_FILES: Selection = {
  names: new RegExp(`^include$|${DIRECTORY.source}|${FILE.source}|${PROGRAM.source}`),
  argument: FIXED_PATH,
};

/** The paths that nginx may read. */
export async function findReferences(
  { statements, directory, paths, leftOut, missing }: NginxConfiguration,
  { prefix = directory, isCertain }: NginxInvocation,
  snapshot: Snapshot,
): Promise<References> {
  // `html` is the default of `root`.
  const references: Reference[] = [
    { path: `${prefix}/html`, covers: 'tree' },
    ...[...paths].map((path) => ({ path })),
  ];
  const unread = leftOut ?? missing;
  let doubt = isCertain
    ? unread && `confetd can't examine ${unread}`
    : "confetd can't tell which files nginx reads";
  const visit = async (block: readonly NginxStatement[]): Promise<void> => {
    for (const statement of block) {
      await snapshot.step();
      const { name } = statement;
      if (PROGRAM.test(name)) doubt ??= 'a script or a module may read it';
      const covers = DIRECTORY.test(name) ? 'tree' : undefined;
      const role = name.includes('ssl_certificate') ? 'certificate' : undefined;
      for (const path of fileNamesOf(statement).flatMap((one) => possiblePaths(one, [directory, prefix])))
        references.push({ path, covers, role });
      await visit(statement.block ?? []);
    }
  };
  await visit(statements);
  return { references, doubt };
}

function fileNamesOf({ name, args }: NginxStatement): readonly string[] {
  if (name.startsWith('lua_package_'))
    return args.flatMap((list) => list.replaceAll('?', '$module').split(';'));
  if (DIRECTORY.test(name) || FILE.test(name)) return args;
  return NO_FILES.test(name) ? [] : args.filter((one) => FIXED_PATH.test(one));
}
