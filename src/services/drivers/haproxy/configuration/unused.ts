import { basename, normalize } from 'node:path';
import { mapConcurrently, messageOf, SliceBudget } from '../../../../lib/index.ts';
import { decode } from '../../../../lib/syntax/index.ts';
import type { OperatingSystem, OsFiles } from '../../../os/operating-system.ts';
import type { FileChange } from '../../../types.ts';
import type { FileRole } from '../../driver.ts';
import { possiblePaths, type Reference, type References } from '../../references.ts';
import { type HaproxyConfiguration, readDataFile, STAT_CONCURRENCY } from './configuration.ts';
import { findDirectives } from './document.ts';
import { baseDirectories, findSiblings, findUncertainPath } from './paths.ts';

/**
 * The destinations that the running HAProxy is certain not to read: `.cfg` files that are neither on its command line
 * nor in one of its directories. Any other file may be read through a crt-list, a directory or a Lua script.
 */
export function findUnusedFiles(
  files: readonly FileChange[],
  { after, problem }: HaproxyConfiguration,
): ReadonlySet<string> {
  if (problem !== undefined) return new Set();
  const read = new Set(after.map(({ change }) => change));
  return new Set(
    files
      .filter((file) => file.after !== undefined && file.dest.endsWith('.cfg') && !read.has(file))
      .map(({ dest }) => dest)
      .filter((dest) => after.every(({ document }) => !document.content.includes(basename(dest)))),
  );
}

/** The `.cfg` files that aren't part of the configuration on disk. Only those can be among {@link findUnusedFiles}. */
export async function findPossiblyUnused(
  inPlace: readonly FileRole[],
  { after, invocation }: HaproxyConfiguration,
  files: OsFiles,
): Promise<readonly string[]> {
  const idsOf = (paths: readonly string[]) =>
    mapConcurrently(paths, STAT_CONCURRENCY, async (path) => (await files.identify(path))?.id);
  const paths = new Set(after.map(({ name }) => `${invocation.root}${name}`));
  const others = inPlace.map(({ dest }) => dest).filter((dest) => dest.endsWith('.cfg') && !paths.has(dest));
  if (others.length === 0) return [];
  // HAProxy may reach a file by another path, through a link or a mount.
  const [read, ids] = [new Set(await idsOf([...paths])), await idsOf(others)];
  return others.filter((_dest, at) => ids[at] === undefined || !read.has(ids[at]));
}

/** The destinations that a Lua script may read at any time: all but the configuration, maps, ACL files and certificates. */
export function findDirectlyReadFiles(
  files: readonly FileChange[],
  { after }: HaproxyConfiguration,
): ReadonlySet<string> {
  const read = new Set(after.map(({ change }) => change));
  const isOther = (file: FileChange): boolean => file.role === 'fragment' && !file.dest.endsWith('.cfg');
  return new Set(files.filter((file) => isOther(file) && !read.has(file)).map(({ dest }) => dest));
}

/** The keywords and converters that a path follows. */
const BEFORE_PATH =
  /^(?:-f|crt|default-crt|crt-list|map(?:_\w+)?|[\w.-]+[-.]file|file|issuers-chain-path|tls-ticket-keys|lua-[\w-]+)$/;
/** The keywords whose path may be a directory. */
const BEFORE_DIRECTORY = /^(?:crt|default-crt|ca-file|ca-verify-file|issuers-chain-path)$/;
/** What HAProxy appends to the name of a certificate to find its other files. */
const SIBLING = /(?:\.(?:rsa|dsa|ecdsa))?(?:\.(?:key|ocsp|issuer|sctl))?$/;
const BASES = ['crt-base', 'key-base', 'ca-base'];
const LINES_PER_SLICE = 250;

/** The paths by which HAProxy may read the `wanted` files. The contents in `changes` take the place of those on disk. */
export async function findReferences(
  wanted: readonly FileRole[],
  changes: readonly FileChange[],
  configuration: HaproxyConfiguration,
  { files, clock }: Pick<OperatingSystem, 'files' | 'clock'>,
): Promise<References> {
  const { after, invocation, problem } = configuration;
  const directories = [invocation.directory, ...baseDirectories(configuration)];
  const bases = findDirectives(after, BASES).flatMap(({ line }) =>
    possiblePaths(decode(line.words[1] ?? ''), directories),
  );
  const names = new Set(wanted.map(({ dest }) => basename(dest)));
  const suffixes = new Set([...names].flatMap((name) => SIBLING.exec(name)?.[0] || []));
  const siblings = findSiblings(after);
  const budget = new SliceBudget(LINES_PER_SLICE);
  const references: Reference[] = after.flatMap(({ name, isAssumed }) =>
    isAssumed ? [] : { path: `${invocation.root}${name}`, syntax: 'haproxy' },
  );
  const lists = new Set<string>();

  const add = (keyword: string, name: string): void => {
    const isCertificate = keyword.endsWith('crt');
    const covers = BEFORE_DIRECTORY.test(keyword) ? 'entries' : undefined;
    const syntax =
      keyword === '-f' ? 'haproxy-list' : /^map(?:_|$)/.test(keyword) ? 'haproxy-map' : undefined;
    for (const own of possiblePaths(name, [...directories, ...bases])) {
      const path = own.startsWith('$') ? own : `${invocation.root}${own}`;
      references.push({ path, covers, syntax, role: isCertificate ? 'certificate' : undefined });
      if (keyword === 'crt-list') lists.add(path);
      for (const suffix of isCertificate ? suffixes : [])
        references.push({ path: siblings.pathOf(path, suffix) });
    }
  };
  const addLine = async (words: readonly string[]): Promise<void> => {
    if (budget.consume(1)) await clock.yield();
    const parts = words.flatMap((word) => word.split(/[(),[\]]/));
    for (const [at, part] of parts.entries()) {
      const keyword = parts[at - 1] ?? '';
      const name = part.replace(/^(?:opt|file)@/, '');
      if (keyword === 'lua-prepend-path') add(keyword, name.replaceAll('?', '$module'));
      else if (BEFORE_PATH.test(keyword) || parts[at - 2] === 'errorfile' || names.has(basename(name)))
        add(keyword, name);
    }
  };

  for (const { lines } of after.flatMap(({ document }) => document.sections))
    for (const { words } of lines) await addLine(words.map(decode));
  let doubt = problem ?? findUncertainPath(after);
  for (const path of [...lists]) {
    const change = changes.find(({ dest }) => `${invocation.root}${dest}` === normalize(path));
    if (path.includes('$')) doubt ??= 'the path of a crt-list has a variable';
    const text =
      change?.after?.toString() ??
      (await readDataFile(path, files).catch((error: unknown) => {
        doubt ??= messageOf(error);
      }));
    for (const [line] of (text ?? '').matchAll(/^[ \t]*[^\s#].*/gm))
      await addLine(['crt', ...line.trim().split(/\s+/)]);
  }
  if (findDirectives(after, ['lua-load', 'lua-load-per-thread']).length > 0)
    doubt ??= 'a Lua script may read it';
  return { references, doubt };
}
