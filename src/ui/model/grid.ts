import { BADGES_BY_SEVERITY, type Badge, mostSevere } from './badges.js';
import { type HostView, hostBadge } from './host.js';

/** A column of the grid: one file, or a directory of files. */
export interface Column {
  /** The directory in the first header row, such as `/etc/nginx`; '' for the column of the remaining files. */
  readonly group: string;
  readonly name: string;
  readonly files: readonly string[];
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

/** Returns a column for each file or, if there are too many files, for each directory. */
export function gridColumns(views: readonly HostView[]): readonly Column[] {
  const lists = new Set(views.map(({ host }) => host.files));
  const problemFiles = new Set(views.flatMap(({ badges }) => [...badges.keys()]));
  const files = [...new Set([...[...lists].flat(), ...problemFiles])].sort();
  const fileColumns = files.map((file) => createColumn([file], file));
  if (fileColumns.length <= MAX_COLUMNS) return fileColumns;
  const directories = new Map<string, string[]>();
  for (const file of files) {
    const { group, name } = splitPath(file);
    const slash = name.indexOf('/');
    const directory = slash === -1 ? file : `${group}/${name.slice(0, slash + 1)}`;
    const members = directories.get(directory) ?? [];
    members.push(file);
    directories.set(directory, members);
  }
  const columns = [...directories].map(([directory, members]) =>
    createColumn(members, members.length === 1 ? members[0] : directory),
  );
  if (columns.length <= MAX_COLUMNS) return columns;
  // Columns with a problem are the last to be merged into "other".
  const weight = ({ files: members }: Column) =>
    (members.some((file) => problemFiles.has(file)) ? 1e9 : 0) + members.length;
  const keptColumns = new Set([...columns].sort((a, b) => weight(b) - weight(a)).slice(0, MAX_COLUMNS - 1));
  const remainingFiles = columns
    .filter((column) => !keptColumns.has(column))
    .flatMap((column) => column.files);
  return [
    ...columns.filter((column) => keptColumns.has(column)),
    { group: '', name: 'other', files: remainingFiles },
  ];
}

function createColumn(files: readonly string[], path = ''): Column {
  return { ...splitPath(path), files };
}

/** Splits a path for the two header rows: `/etc/nginx/sites/a.conf` becomes `/etc/nginx` and `sites/a.conf`. */
export function splitPath(path: string): { readonly group: string; readonly name: string } {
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
    const { host, badges } = view;
    const cells = (badges.size === 0 ? sharedCells.get(host.files) : undefined) ?? hostCells(view, columns);
    if (badges.size === 0) sharedCells.set(host.files, cells);
    return { hosts: [view], badge: hostBadge(view), cells };
  });
  if (showsAll || views.length <= MAX_ROWS) return rows;
  const rowsBySignature = new Map<string, Row>();
  for (const row of rows) {
    const hasNoProblems = row.cells.every(
      (cell) => cell === undefined || cell.badge === 'up_to_date' || cell.badge === 'pending',
    );
    const signature =
      hasNoProblems && row.badge !== 'offline'
        ? JSON.stringify([row.badge, row.cells.map((cell) => cell?.badge)])
        : (row.hosts[0]?.host.name ?? '');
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

function hostCells({ host, badges }: HostView, columns: readonly Column[]): Row['cells'] {
  const hostFiles = new Set([...host.files, ...badges.keys()]);
  return columns.map(({ files }): Cell | undefined => {
    const present = files.filter((file) => hostFiles.has(file));
    if (present.length === 0) return undefined;
    const fileBadges = present.map((file) => badges.get(file) ?? 'up_to_date');
    const badge = mostSevere(fileBadges);
    return { badge, count: fileBadges.filter((other) => other === badge).length, files: present };
  });
}

/** Counts the files of all hosts by their badge. */
export function countBadges(views: readonly HostView[]): Readonly<Record<Badge, number>> {
  const counts = { up_to_date: 0, pending: 0, failed: 0, blocked: 0, paused: 0, offline: 0 };
  for (const { host, badges } of views) {
    const total = host.report?.total ?? 0;
    if (!host.isAlive) {
      counts.offline += total;
      continue;
    }
    for (const badge of badges.values()) counts[badge]++;
    // A report lists a limited number of pending files, but counts all of them.
    const { problemCount = 0, pending = 0, waiting = [] } = host.report ?? {};
    counts.pending += pending - waiting.length;
    counts.up_to_date += total - problemCount - pending;
  }
  return counts;
}
