import { type HostView, hostMark } from './host.js';
import { BY_URGENCY, type Mark, worst } from './marks.js';

/** A column of the table: a file, or a folder with many. */
export interface Column {
  /** The directory in the first line of the heading, such as `/etc/nginx`; empty for what is left over. */
  readonly group: string;
  readonly name: string;
  readonly files: readonly string[];
}

export interface Cell {
  readonly mark: Mark;
  /** How many files have this mark. */
  readonly count: number;
  readonly files: readonly string[];
}

/** One host, or several that look alike. */
export interface Row {
  readonly hosts: readonly HostView[];
  readonly mark: Mark | undefined;
  /** Undefined where the host doesn't have the files. */
  readonly cells: readonly (Cell | undefined)[];
}

/** Wider tables don't fit on a screen. */
const MAX_COLUMNS = 8;
/** More hosts than this are shown as one row where they look alike. */
const MAX_ROWS = 12;

export function columnsOf(views: readonly HostView[]): readonly Column[] {
  const lists = new Set(views.map(({ host }) => host.files));
  const troubled = new Set(views.flatMap(({ marks }) => [...marks.keys()]));
  const files = [...new Set([...[...lists].flat(), ...troubled])].sort();
  const single = files.map((file) => columnOf([file], file));
  if (single.length <= MAX_COLUMNS) return single;
  const folders = new Map<string, string[]>();
  for (const file of files) {
    const { group, name } = placeOf(file);
    const slash = name.indexOf('/');
    const folder = slash === -1 ? file : `${group}/${name.slice(0, slash + 1)}`;
    const inside = folders.get(folder) ?? [];
    inside.push(file);
    folders.set(folder, inside);
  }
  const columns = [...folders].map(([folder, inside]) =>
    columnOf(inside, inside.length === 1 ? inside[0] : folder),
  );
  if (columns.length <= MAX_COLUMNS) return columns;
  // The files that are in trouble aren't hidden among others, as far as there is room.
  const weight = ({ files: inside }: Column) =>
    (inside.some((file) => troubled.has(file)) ? 1e9 : 0) + inside.length;
  const kept = new Set([...columns].sort((a, b) => weight(b) - weight(a)).slice(0, MAX_COLUMNS - 1));
  const rest = columns.filter((column) => !kept.has(column)).flatMap((column) => column.files);
  return [...columns.filter((column) => kept.has(column)), { group: '', name: 'other', files: rest }];
}

function columnOf(files: readonly string[], path = ''): Column {
  return { ...placeOf(path), files };
}

/** `/etc/nginx/sites/a.conf` is `sites/a.conf` of `/etc/nginx`. */
export function placeOf(path: string): { readonly group: string; readonly name: string } {
  const [, group = '', name = path] = /^(\/[^/]+(?:\/[^/]+(?=\/))?)\/(.+)$/.exec(path) ?? [];
  return { group, name };
}

/** `showsAll`: gives every host a row of its own. */
export function rowsOf(
  views: readonly HostView[],
  columns: readonly Column[],
  showsAll: boolean,
): readonly Row[] {
  // Hosts with the same files and no exceptions have the same cells.
  const calm = new Map<readonly string[], Row['cells']>();
  const rows = views.map((view) => {
    const { host, marks } = view;
    const cells = (marks.size === 0 ? calm.get(host.files) : undefined) ?? cellsOf(view, columns);
    if (marks.size === 0) calm.set(host.files, cells);
    return { hosts: [view], mark: hostMark(view), cells };
  });
  if (showsAll || views.length <= MAX_ROWS) return rows;
  const alike = new Map<string, Row>();
  for (const row of rows) {
    const isCalm = row.cells.every(
      (cell) => cell === undefined || cell.mark === 'ok' || cell.mark === 'wait',
    );
    const look =
      isCalm && row.mark !== 'gone'
        ? JSON.stringify([row.mark, row.cells.map((cell) => cell?.mark)])
        : (row.hosts[0]?.host.name ?? '');
    const other = alike.get(look);
    alike.set(look, other === undefined ? row : { ...other, hosts: [...other.hosts, ...row.hosts] });
  }
  return [...alike.values()].sort((a, b) => a.hosts.length - b.hosts.length || urgencyOf(a) - urgencyOf(b));
}

function urgencyOf({ mark, cells }: Row): number {
  return BY_URGENCY.indexOf(worst([mark ?? 'ok', ...cells.map((cell) => cell?.mark ?? 'ok')]));
}

function cellsOf({ host, marks }: HostView, columns: readonly Column[]): Row['cells'] {
  const own = new Set([...host.files, ...marks.keys()]);
  return columns.map(({ files }): Cell | undefined => {
    const here = files.filter((file) => own.has(file));
    if (here.length === 0) return undefined;
    const found = here.map((file) => marks.get(file) ?? 'ok');
    const mark = worst(found);
    return { mark, count: found.filter((one) => one === mark).length, files: here };
  });
}

/** How many files of all hosts have each mark. */
export function countsOf(views: readonly HostView[]): Readonly<Record<Mark, number>> {
  const counts = { ok: 0, wait: 0, bad: 0, hand: 0, held: 0, gone: 0 };
  for (const { host, marks } of views) {
    const total = host.report?.total ?? 0;
    if (!host.isAlive) {
      counts.gone += total;
      continue;
    }
    for (const mark of marks.values()) counts[mark]++;
    // A report names only the first of very many files.
    const { troubled = 0, pending = 0, waiting = [] } = host.report ?? {};
    counts.wait += pending - waiting.length;
    counts.ok += total - troubled - pending;
  }
  return counts;
}
