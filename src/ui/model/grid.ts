import { groupBy, groupsOf } from '../../lib/index.ts';
import { BADGES_BY_SEVERITY, type Badge, mostSevere } from './badges.ts';
import { fileBadge, type HostView, hostBadge } from './host.ts';
import { declaredPath } from './paths.ts';
import { MAX_COLUMNS, type Place, placeFiles, placeKey } from './places.ts';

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

interface HostRow extends Row {
  readonly hosts: readonly [HostView];
}

/** With more hosts than this, identical rows are merged. */
const MAX_ROWS = 12;

/** Returns the finest columns that fit: one for each file, or one for each directory, or those and one for the rest. */
export function gridColumns(views: readonly HostView[]): readonly Column[] {
  const problemFiles = new Set(
    views.flatMap(({ files, badges }) => [...badges.keys()].map((dest) => declaredPath(files, dest))),
  );
  const places = placeFiles(views, problemFiles);
  const byFile = groupsOf(places, placeKey).map(toColumn);
  if (byFile.length <= MAX_COLUMNS) return byFile;
  const byDirectory = groupsOf(places, (place) => placeKey({ ...place, name: firstPart(place.name) })).map(
    toColumn,
  );
  return byDirectory.length <= MAX_COLUMNS ? byDirectory : withOtherColumn(byDirectory, problemFiles);
}

/** The first directory of a name, such as `sites/`; the name itself if it has none. */
function firstPart(name: string): string {
  return name.slice(0, name.indexOf('/') + 1) || name;
}

/** A column has the name of its file, or else of the directory that its files are in. */
function toColumn(places: readonly [Place, ...Place[]]): Column {
  const [{ group, name }] = places;
  const count = new Set(places.map((place) => place.name)).size;
  return { group, name: count === 1 ? name : firstPart(name), files: places.map(({ file }) => file), count };
}

/** Keeps the columns with a problem, and then those with the most files. The last column takes all others. */
function withOtherColumn(columns: readonly Column[], problemFiles: ReadonlySet<string>): readonly Column[] {
  const hasProblem = ({ files }: Column) => files.some((file) => problemFiles.has(file));
  const ranked = columns.toSorted(
    (a, b) => Number(hasProblem(b)) - Number(hasProblem(a)) || b.files.length - a.files.length,
  );
  const kept = new Set(ranked.slice(0, MAX_COLUMNS - 1));
  const others = columns.filter((column) => !kept.has(column));
  const files = others.flatMap((column) => column.files);
  const count = others.reduce((sum, column) => sum + column.count, 0);
  return [...columns.filter((column) => kept.has(column)), { group: '', name: 'other', files, count }];
}

/** Builds the rows. With `showsAll`, identical rows aren't merged. */
export function gridRows(
  views: readonly HostView[],
  columns: readonly Column[],
  showsAll: boolean,
): readonly Row[] {
  // Hosts that have the same files, all of them up to date, share their cells.
  const sharedCells = new Map<readonly string[], Row['cells']>();
  const rows = views.map((view): HostRow => {
    const { files, badges, isRunning, isComplete } = view;
    const isHealthy = isRunning && isComplete && badges.size === 0;
    const cells = (isHealthy ? sharedCells.get(files) : undefined) ?? hostCells(view, columns);
    if (isHealthy) sharedCells.set(files, cells);
    return { hosts: [view], badge: hostBadge(view), cells };
  });
  return showsAll || rows.length <= MAX_ROWS ? rows : mergeRows(rows);
}

/**
 * Merges the rows that look the same. A host with a problem keeps its own row, unless more than {@link MAX_ROWS} hosts
 * report the same details. The rows with the fewest hosts come first, and among those the most severe.
 */
function mergeRows(rows: readonly HostRow[]): readonly Row[] {
  const detailsHash = ({ hosts: [{ host }] }: HostRow) => host.summary?.details || undefined;
  const rowsByHash = groupBy(rows.filter(detailsHash), detailsHash);
  const keyOf = (row: HostRow) => {
    const badges = [row.badge, ...row.cells.map((cell) => cell?.badge)];
    if (!row.cells.some((cell) => cell && isProblemBadge(cell.badge))) return JSON.stringify(badges);
    const hash = detailsHash(row);
    const isWidespread = (rowsByHash.get(hash)?.length ?? 0) > MAX_ROWS;
    return isWidespread ? JSON.stringify([badges, hash]) : row;
  };
  return groupsOf(rows, keyOf)
    .map((same) => ({ ...same[0], hosts: same.flatMap(({ hosts }) => hosts) }))
    .sort((a, b) => a.hosts.length - b.hosts.length || severityRank(a) - severityRank(b));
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

/** Counts the files with each badge, on all hosts that aren't stopped. */
export function countBadges(views: readonly HostView[]): Readonly<Partial<Record<Badge, number>>> {
  const counts = { up_to_date: 0, pending: 0, failed: 0, blocked: 0, paused: 0, unknown: 0 };
  for (const { host, details, isRunning, isComplete, badges, listed } of views) {
    const { files = 0, problems = 0 } = host.summary ?? {};
    if (!isRunning && host.presence !== 'stopped') counts.unknown += files;
    if (!isRunning) continue;
    if (!isComplete && details?.unlisted?.count === 0) {
      // A list that leaves nothing out, but lacks files with a problem, hides those from this user. So does the grid.
      const known = new Set([...listed, ...badges.keys()]);
      for (const dest of known) counts[badges.get(dest) ?? 'up_to_date']++;
      counts.unknown += Math.max(0, files - known.size);
      continue;
    }
    // The details list a limited number of files, but count all of them.
    if (details === undefined) counts.unknown += problems;
    else
      for (const state of ['failed', 'blocked', 'paused', 'pending'] as const)
        counts[state] += details.counts[state];
    counts.up_to_date += files - problems;
  }
  return counts;
}
