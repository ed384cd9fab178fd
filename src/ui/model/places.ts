// Decides under which heading and name the grid shows a file. Files of different hosts with the same place are copies.

import { groupsOf } from '../../lib/index.ts';
import type { HostView } from './host.ts';
import { declaredPath, withPattern } from './paths.ts';

/** Where a file is in the two header rows, such as `/etc/nginx` and `sites/a.conf`. */
export interface Place {
  readonly file: string;
  readonly group: string;
  readonly name: string;
}

/** Wider tables don't fit on a screen. */
export const MAX_COLUMNS = 8;

/** The number of directories in an ordinary heading, such as `/etc/nginx`. */
const HEADING_DEPTH = 2;

/** The heading of files that are in another directory on each host. */
const VARYING_DIRECTORY = "In each host's directory";

/** If more of the names in the hosts' directories are distinct, the few equal ones are a coincidence. */
const MAX_DISTINCT_SHARE = 2 / 3;

/**
 * Places the files of all hosts and the `unlisted` ones, sorted by path. If the hosts' directories have a shared heading,
 * a file in one of them goes below that. Every other file goes below the first directories of its path.
 */
export function placeFiles(views: readonly HostView[], unlisted: Iterable<string> = []): readonly Place[] {
  const lists = fileLists(views).filter((list) => list.length > 0);
  const files = [...new Set([...lists.flat(), ...unlisted])].sort();
  const directories = [...new Set(lists.map(hostDirectory))];
  const names = files.map((file) => nameWithin(directories, file));
  const group = sharedHeading(directories, names);
  return files.map((file, index) => {
    const name = names[index] ?? file;
    return group === undefined || name === file ? placeByPath(file) : { file, group, name };
  });
}

/** Equal for the copies of a file. */
export function placeKey({ group, name }: Place): string {
  return `${group}/${name}`;
}

/** Hosts with the same resources share one list, which is returned once. */
function fileLists(views: readonly HostView[]): readonly (readonly string[])[] {
  return [...new Set(views.map(({ files }) => files))];
}

/** The deepest directory that contains all files of a host, or its parent if it has too many files for a column each. */
function hostDirectory(files: readonly string[]): string {
  let directory = parentOf(files[0] ?? '');
  for (const file of files)
    while (directory !== '' && !file.startsWith(`${directory}/`)) directory = parentOf(directory);
  const isCrowded = files.filter((file) => parentOf(file) === directory).length > MAX_COLUMNS;
  return isCrowded ? parentOf(directory) : directory;
}

/** The path of a file relative to one of the directories; its whole path if it is in none. */
function nameWithin(directories: readonly string[], file: string): string {
  const directory = directories.findLast((one) => file.startsWith(`${one}/`));
  return directory === undefined ? file : file.slice(directory.length + 1);
}

/**
 * One directory is the heading if an ordinary heading would show only a part of it. Several directories share a heading if
 * they have mostly the same `names`, as when several hosts run on one machine. Otherwise, the result is undefined.
 */
function sharedHeading(directories: readonly string[], names: readonly string[]): string | undefined {
  const [directory = ''] = directories;
  if (directories.length <= 1) return ordinaryHeading(directory) === directory ? undefined : directory;
  return new Set(names).size <= MAX_DISTINCT_SHARE * names.length ? VARYING_DIRECTORY : undefined;
}

function placeByPath(file: string): Place {
  const group = ordinaryHeading(parentOf(file));
  return { file, group, name: group === '' ? file : file.slice(group.length + 1) };
}

function ordinaryHeading(directory: string): string {
  const [root, ...names] = directory.split('/');
  return [root, ...names.slice(0, HEADING_DEPTH)].join('/');
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

/** Each row of the list of changes asks for the copies, and `views` changes only with a report. */
const copiesCache = new WeakMap<readonly HostView[], ReadonlyMap<string, readonly string[]>>();

/** Returns all paths that the hosts have for these files: those that have the same place. */
export function copiesOf(dests: readonly string[], views: readonly HostView[]): ReadonlySet<string> {
  let copies = copiesCache.get(views);
  if (copies === undefined) {
    const groups = groupsOf(placeFiles(views), placeKey).map((same) => same.map(({ file }) => file));
    copies = new Map(groups.flatMap((files) => files.map((file) => [file, files] as const)));
    copiesCache.set(views, copies);
  }
  const lists = fileLists(views);
  return new Set(
    dests.flatMap((dest) => {
      const listed = copies.get(dest);
      if (listed !== undefined) return listed;
      const patterns = [...new Set(lists.map((files) => declaredPath(files, dest)))];
      const items = patterns.flatMap((pattern) =>
        (copies.get(pattern) ?? []).map((other) => withPattern(dest, pattern, other)),
      );
      return [dest, ...items];
    }),
  );
}
