import { useSignal } from '@preact/signals';
import { stateText } from '../../../proto/index.ts';
import { BADGES_BY_SEVERITY } from '../../model/badges.ts';
import { type Cell, type Column, countBadges, gridColumns, gridRows, type Row } from '../../model/grid.ts';
import { type HostView, viewState } from '../../model/host.ts';
import { isPattern } from '../../model/paths.ts';
import { linkTo } from '../../route.ts';
import { cluster } from '../../state.ts';
import { BadgeIcon, StatusBadge } from '../badge.tsx';
import { hasModifier, Search, Toggle } from '../controls.tsx';

/** A phone shows this many hosts at a glance, and so saves the space of the search field. */
const FEW_HOSTS = 5;

/** All files on all hosts. */
export function Grid({ hosts }: { readonly hosts: readonly HostView[] }) {
  const search = useSignal('');
  const showsAll = useSignal(false);
  const query = search.value.trim().toLowerCase();
  const matchingHosts = hosts.filter(({ host }) => host.name.toLowerCase().includes(query));
  const columns = gridColumns(hosts).filter(
    ({ files }) => matchingHosts.length > 0 || files.some((file) => file.toLowerCase().includes(query)),
  );
  const rows = gridRows(
    matchingHosts.length > 0 ? matchingHosts : hosts,
    columns,
    showsAll.value || query !== '',
  );
  const hasMergedRows = gridRows(hosts, columns, false).length < hosts.length;
  return (
    <section
      aria-labelledby="files"
      class={hosts.length <= FEW_HOSTS && query === '' ? 'few-hosts' : undefined}
    >
      <div class="section-header">
        <h2 id="files">Files on each host</h2>
        <Legend hosts={hosts} />
        {hasMergedRows && (
          <Toggle isOpen={showsAll}>
            {showsAll.value ? 'Group identical hosts' : `Show all ${hosts.length} hosts`}
          </Toggle>
        )}
        <Search label="Find a host or file" text={search} />
      </div>
      {columns.length === 0 ? (
        <p class="muted">No host or file matches “{search.value}”.</p>
      ) : (
        <table class="grid" onKeyDown={moveFocus}>
          <GridHeader columns={columns} />
          <tbody>
            {rows.map((row) => (
              <GridRow key={row.hosts[0]?.host.name} row={row} columns={columns} />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function Legend({ hosts }: { readonly hosts: readonly HostView[] }) {
  const counts = countBadges(hosts);
  const shown = BADGES_BY_SEVERITY.toReversed().filter(
    (badge) => badge === 'up_to_date' || Boolean(counts[badge]),
  );
  return (
    <div class="legend">
      {shown.map((badge) => (
        <StatusBadge key={badge} badge={badge}>
          {counts[badge]?.toLocaleString('en')} {stateText(badge)}
        </StatusBadge>
      ))}
    </div>
  );
}

function GridHeader({ columns }: { readonly columns: readonly Column[] }) {
  const groups: { readonly name: string; count: number }[] = [];
  for (const { group } of columns) {
    const last = groups.at(-1);
    if (last?.name === group) last.count++;
    else groups.push({ name: group, count: 1 });
  }
  return (
    <thead>
      <tr>
        <td />
        {groups.map(({ name, count }) =>
          name === '' ? (
            <td key={name} />
          ) : (
            <th key={name} scope="colgroup" colSpan={count}>
              {name}
            </th>
          ),
        )}
      </tr>
      <tr>
        <th scope="col">Host</th>
        {columns.map(({ group, name, count }) => (
          <th key={group + name} scope="col">
            {withEllipsis(name)} {count > 1 && <small>{count} files</small>}
          </th>
        ))}
      </tr>
    </thead>
  );
}

function GridRow({ row, columns }: { readonly row: Row; readonly columns: readonly Column[] }) {
  const isOpen = useSignal(false);
  const [first] = row.hosts;
  if (first === undefined) return null;
  const { name } = first.host;
  const upToDateCount = countBadges([first]).up_to_date ?? 0;
  const isMember = cluster.value?.members.some((member) => member.name === name);
  return (
    <tr class={isOpen.value ? 'expanded' : ''}>
      <th scope="row">
        {row.hosts.length > 1 ? (
          <span title={row.hosts.map(({ host }) => host.name).join(', ')}>{row.hosts.length} hosts </span>
        ) : (
          <a {...linkTo({ view: 'host', host: name })}>{name}</a>
        )}{' '}
        <small class={row.badge === 'critical' ? row.badge : undefined}>
          {hostNote(row, isMember ? name : undefined)}
        </small>
        {upToDateCount > 0 && (
          <Toggle isOpen={isOpen} class="more">
            {upToDateCount} up to date
          </Toggle>
        )}
      </th>
      {!first.isRunning ? (
        <td colSpan={columns.length}>
          <StatusBadge badge={viewState(first)}>{viewState(first)}</StatusBadge>
        </td>
      ) : (
        row.cells.map((cell, index) => (
          <td key={index}>
            {cell && <GridCell cell={cell} host={name} name={columns[index]?.name ?? ''} />}
          </td>
        ))
      )}
    </tr>
  );
}

/** Returns the note beside a host's name. `member` is the host's name if it is a member of the cluster. */
function hostNote({ hosts, badge }: Row, member: string | undefined): string {
  if (badge !== undefined && hosts[0]?.isRunning) return stateText(badge);
  if (hosts.length > 1) return badge === undefined ? 'identical' : '';
  if (member === undefined) return '';
  return member === cluster.value?.leader ? 'leader' : 'member';
}

interface GridCellProps {
  readonly cell: Cell;
  readonly host: string;
  readonly name: string;
}

function GridCell({ cell: { badge, count, files }, host, name }: GridCellProps) {
  const [file = ''] = files;
  const target =
    files.length === 1 && !isPattern(file)
      ? ({ view: 'file', host, dest: file } as const)
      : ({ view: 'host', host } as const);
  const label = stateText(badge);
  return (
    // Tab stops only at files that aren't up to date; the arrow keys reach all files.
    <a {...linkTo(target)} class={`badge ${badge}`} tabIndex={badge === 'up_to_date' ? -1 : 0}>
      <BadgeIcon badge={badge} />
      <b>{withEllipsis(name)}</b>{' '}
      <span>
        {files.length > 1 && badge !== 'up_to_date' && badge !== 'unknown' ? `${count} ${label}` : label}
      </span>
    </a>
  );
}

/** Shows that a column's name, such as `sites/a.conf`, is the end of a longer path. */
function withEllipsis(name: string): string {
  return name.indexOf('/') > 0 ? `…/${name}` : name;
}

const ARROW_STEPS: Readonly<Record<string, readonly [number, number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

/** Moves the focus between the cells of the table. */
function moveFocus(event: KeyboardEvent): void {
  const step = ARROW_STEPS[event.key];
  const cell =
    event.target instanceof Element ? event.target.closest<HTMLTableCellElement>('.grid td, .grid th') : null;
  const table = cell?.closest('table');
  if (step === undefined || cell === null || !table || hasModifier(event)) return;
  event.preventDefault();
  let column = cell.cellIndex;
  let row = (cell.parentNode as HTMLTableRowElement).rowIndex;
  for (;;) {
    column += step[0];
    row += step[1];
    const next = table.rows[row]?.cells[column];
    if (next === undefined) return;
    const link = next.querySelector('a');
    if (!link?.checkVisibility()) continue;
    link.focus();
    return;
  }
}
