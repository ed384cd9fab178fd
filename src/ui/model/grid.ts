import { BADGES_BY_SEVERITY, type Badge, mostSevere } from './badges.js';
import { fileBadge, type HostView, hostBadge } from './host.js';
import { declaredPath, withPattern } from './paths.js';

/** A column of the grid: one file, or a directory of files. */
export interface Column {
  /** The directory in the first header row, such as `/etc/nginx`; '' for the column of the remaining files. */
  readonly group: string;
  readonly name: string;
  readonly files: readonly string[];
  /** The number of files, in which the copies of a file in different directories count once. */
  readonly count: number;
}

export interface Cell {
  readonly badge: Badge;
  /** How many of the files have this badge. */
  readonly count: number;
  readonly files: readonly string[];
}

/** One host, or several hosts whose cells are identical. */
export interface Row {
  readonly hosts: readonly HostView[];
  readonly badge: Badge | undefined;
  /** Undefined where the host doesn't have the files. */
  readonly cells: readonly (Cell | undefined)[];
}

/** Wider tables don't fit on a screen. */
const MAX_COLUMNS = 8;
/** With more hosts than this, identical rows are merged. */
const MAX_ROWS = 12;

/** The first header row of files that are in another directory on each host. */
const VARYING_DIRECTORY = "In each host's directory";

/** If more of the names in the hosts' directories are distinct, the few equal ones are a coincidence. */
const MAX_DISTINCT_SHARE = 2 / 3;

/** Where a file is in the two header rows. */
type Place = Pick<Column, 'group' | 'name'>;

/** Returns a column for each file or, if there are too many files, for each directory. */
export function gridColumns(views: readonly HostView[]): readonly Column[] {
  const problemFiles = new Set(
    views.flatMap(({ files, badges }) => [...badges.keys()].map((dest) => declaredPath(files, dest))),
  );
  const places = placeFiles([...new Set(views.map(({ files }) => files))], problemFiles);
  const fileColumns = groupColumns(places, ({ name }) => name);
  if (fileColumns.length <= MAX_COLUMNS) return fileColumns;
  const columns = groupColumns(places, ({ name }) => name.slice(0, name.indexOf('/') + 1) || name);
  if (columns.length <= MAX_COLUMNS) return columns;
  // Columns with a problem are the last to be merged into "other".
  const weight = ({ files: members }: Column) =>
    (members.some((file) => problemFiles.has(file)) ? 1e9 : 0) + members.length;
  const keptColumns = new Set([...columns].sort((a, b) => weight(b) - weight(a)).slice(0, MAX_COLUMNS - 1));
  const others = columns.filter((column) => !keptColumns.has(column));
  return [
    ...columns.filter((column) => keptColumns.has(column)),
    {
      group: '',
      name: 'other',
      files: others.flatMap(({ files }) => files),
      count: others.reduce((sum, { count }) => sum + count, 0),
    },
  ];
}

/**
 * Places each file by its path. But hosts often have the same files in different directories, as when several run on
 * one machine. Then, and if all files are in one deep directory, a file is placed by its path within that directory.
 */
function placeFiles(
  lists: readonly (readonly string[])[],
  unlisted: ReadonlySet<string>,
): ReadonlyMap<string, Place> {
  const files = [...new Set([...lists.flat(), ...unlisted])].sort();
  const roots = [...new Set(lists.filter((list) => list.length > 0).map(commonDirectory))];
  const names = new Map(
    files.map((file) => {
      const root = roots.findLast((directory) => file.startsWith(`${directory}/`));
      return [file, root === undefined ? file : file.slice(root.length + 1)];
    }),
  );
  const [root = ''] = roots;
  const isRelative =
    roots.length > 1
      ? new Set(names.values()).size <= MAX_DISTINCT_SHARE * files.length
      : root.split('/').length > 3;
  const group = roots.length > 1 ? VARYING_DIRECTORY : root;
  return new Map(
    [...names].map(([file, name]) => [file, isRelative && name !== file ? { group, name } : splitPath(file)]),
  );
}

/** Each row of the list of changes asks for the copies, and `views` changes only with a report. */
const copiesCache = new WeakMap<readonly HostView[], ReadonlyMap<string, readonly string[]>>();

/** Returns all paths that the hosts have for these files: those that share a column with them in the grid. */
export function copiesOf(dests: readonly string[], views: readonly HostView[]): ReadonlySet<string> {
  let copies = copiesCache.get(views);
  if (copies === undefined) {
    const places = placeFiles([...new Set(views.map(({ files }) => files))], new Set());
    const columns = groupColumns(places, ({ name }) => name);
    copies = new Map(columns.flatMap(({ files }) => files.map((file) => [file, files] as const)));
    copiesCache.set(views, copies);
  }
  const lists = [...new Set(views.map(({ files }) => files))];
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

/** The deepest directory that contains all files, or its parent if it has too many files for a column each. */
function commonDirectory(files: readonly string[]): string {
  const parent = (path: string) => path.slice(0, Math.max(0, path.lastIndexOf('/')));
  let directory = parent(files[0] ?? '');
  for (const file of files)
    while (directory !== '' && !file.startsWith(`${directory}/`)) directory = parent(directory);
  return files.filter((file) => parent(file) === directory).length > MAX_COLUMNS
    ? parent(directory)
    : directory;
}

/** Merges the files for which `nameOf` is the same. A column with only one file keeps that file's name. */
function groupColumns(places: ReadonlyMap<string, Place>, nameOf: (place: Place) => string): Column[] {
  const columns = new Map<string, { readonly first: Place; files: string[]; names: Set<string> }>();
  for (const [file, place] of places) {
    const key = `${place.group}/${nameOf(place)}`;
    const column = columns.get(key) ?? { first: place, files: [], names: new Set() };
    column.files.push(file);
    column.names.add(place.name);
    columns.set(key, column);
  }
  return [...columns.values()].map(({ first, files, names: { size } }) => ({
    group: first.group,
    name: size === 1 ? first.name : nameOf(first),
    files,
    count: size,
  }));
}

/** Splits a path for the two header rows: `/etc/nginx/sites/a.conf` becomes `/etc/nginx` and `sites/a.conf`. */
function splitPath(path: string): { readonly group: string; readonly name: string } {
  const [, group = '', name = path] = /^(\/[^/]+(?:\/[^/]+(?=\/))?)\/(.+)$/.exec(path) ?? [];
  return { group, name };
}

/** Builds the rows. With `showsAll`, identical rows aren't merged. */
export function gridRows(
  views: readonly HostView[],
  columns: readonly Column[],
  showsAll: boolean,
): readonly Row[] {
  // Hosts that have the same files, all of them up to date, share their cells.
  const sharedCells = new Map<readonly string[], Row['cells']>();
  const rows = views.map((view) => {
    const { files, badges, isRunning, isComplete } = view;
    const isHealthy = isRunning && isComplete && badges.size === 0;
    const cells = (isHealthy ? sharedCells.get(files) : undefined) ?? hostCells(view, columns);
    if (isHealthy) sharedCells.set(files, cells);
    return { hosts: [view], badge: hostBadge(view), cells };
  });
  if (showsAll || views.length <= MAX_ROWS) return rows;
  const sharing = new Map<string, number>();
  for (const { host } of views)
    if (host.summary?.details)
      sharing.set(host.summary.details, (sharing.get(host.summary.details) ?? 0) + 1);
  const rowsBySignature = new Map<string, Row>();
  for (const row of rows) {
    // Hosts whose problems are known keep their own rows, unless they share their details with many others.
    const hasNoProblems = row.cells.every((cell) => cell === undefined || !isProblemBadge(cell.badge));
    const [view] = row.hosts;
    const isCommon = (sharing.get(view?.host.summary?.details ?? '') ?? 0) > MAX_ROWS;
    const signature =
      hasNoProblems || isCommon
        ? JSON.stringify([
            row.badge,
            row.cells.map((cell) => cell?.badge),
            hasNoProblems || view?.host.summary?.details,
          ])
        : (view?.host.name ?? '');
    const other = rowsBySignature.get(signature);
    rowsBySignature.set(
      signature,
      other === undefined ? row : { ...other, hosts: [...other.hosts, ...row.hosts] },
    );
  }
  return [...rowsBySignature.values()].sort(
    (a, b) => a.hosts.length - b.hosts.length || severityRank(a) - severityRank(b),
  );
}

function severityRank({ badge, cells }: Row): number {
  return BADGES_BY_SEVERITY.indexOf(
    mostSevere([badge ?? 'up_to_date', ...cells.map((cell) => cell?.badge ?? 'up_to_date')]),
  );
}

function isProblemBadge(badge: Badge): boolean {
  return badge === 'failed' || badge === 'blocked' || badge === 'paused';
}

function hostCells(view: HostView, columns: readonly Column[]): Row['cells'] {
  // A pattern stands for itself, and for those of its items that aren't up to date.
  const paths = new Map(view.files.map((path) => [path, [path]]));
  for (const dest of view.badges.keys()) {
    const path = declaredPath(view.files, dest);
    paths.set(path, [...new Set([...(paths.get(path) ?? []), dest])]);
  }
  return columns.map(({ files }): Cell | undefined => {
    const present = files.flatMap((file) => paths.get(file) ?? []);
    if (present.length === 0) return undefined;
    const fileBadges = present.map((file) => fileBadge(view, file));
    const badge = mostSevere(fileBadges);
    return { badge, count: fileBadges.filter((other) => other === badge).length, files: present };
  });
}

/** Counts the files of all hosts that aren't stopped by their badge. */
export function countBadges(views: readonly HostView[]): Readonly<Partial<Record<Badge, number>>> {
  const counts = { up_to_date: 0, pending: 0, failed: 0, blocked: 0, paused: 0, unknown: 0 };
  for (const { host, details, isRunning } of views) {
    const { files = 0, problems = 0 } = host.summary ?? {};
    if (!isRunning && host.presence !== 'stopped') counts.unknown += files;
    if (!isRunning) continue;
    // The details list a limited number of files, but count all of them.
    if (details === undefined) counts.unknown += problems;
    else
      for (const state of ['failed', 'blocked', 'paused', 'pending'] as const)
        counts[state] += details.counts[state];
    counts.up_to_date += files - problems;
  }
  return counts;
}
