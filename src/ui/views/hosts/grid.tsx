import { useSignal } from '@preact/signals';
import { type Cell, type Column, columnsOf, countsOf, type Row, rowsOf } from '../../model/grid.js';
import { type HostView, revisionOf } from '../../model/host.js';
import { BY_URGENCY, WORDS } from '../../model/marks.js';
import { linkTo } from '../../route.js';
import { changes, cluster } from '../../state.js';
import { hasModifier, Toggle } from '../action.js';
import { Marked, Sign } from '../mark.js';
import { Search } from '../search.js';

/** All files on all hosts. */
export function Grid({ hosts }: { readonly hosts: readonly HostView[] }) {
  const search = useSignal('');
  const showsAll = useSignal(false);
  const wanted = search.value.trim().toLowerCase();
  const byHost = hosts.filter(({ host }) => host.name.toLowerCase().includes(wanted));
  const columns = columnsOf(hosts).filter(
    ({ files }) => byHost.length > 0 || files.some((file) => file.toLowerCase().includes(wanted)),
  );
  const rows = rowsOf(byHost.length > 0 ? byHost : hosts, columns, showsAll.value || wanted !== '');
  const isShort = rowsOf(hosts, columns, false).length < hosts.length;
  return (
    <section aria-labelledby="files">
      <div class="head">
        <h2 id="files">Files on each host</h2>
        <Legend hosts={hosts} />
        {isShort && (
          <Toggle isOpen={showsAll}>
            {showsAll.value ? 'Show only what is not in sync' : `Show all ${hosts.length} hosts`}
          </Toggle>
        )}
        <Search label="Find a host or file" text={search} />
      </div>
      {columns.length === 0 ? (
        <p class="soft">No host or file is called “{search.value}”.</p>
      ) : (
        <table class="grid" onKeyDown={walk}>
          <Heading columns={columns} />
          <tbody>
            {rows.map((row) => (
              <Line key={row.hosts[0]?.host.name} row={row} columns={columns} />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function Legend({ hosts }: { readonly hosts: readonly HostView[] }) {
  const counts = countsOf(hosts);
  const shown = BY_URGENCY.toReversed().filter((mark) => mark === 'ok' || counts[mark] > 0);
  return (
    <div class="legend">
      {shown.map((mark) => (
        <Marked key={mark} mark={mark}>
          {counts[mark].toLocaleString('en')} {mark === 'gone' ? 'unknown' : WORDS[mark]}
        </Marked>
      ))}
    </div>
  );
}

function Heading({ columns }: { readonly columns: readonly Column[] }) {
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
        <td class="rev" />
        {groups.map(({ name, count }) => (
          <th key={name} scope="colgroup" colSpan={count}>
            {name}
          </th>
        ))}
      </tr>
      <tr>
        <th scope="col">Host</th>
        <th scope="col" class="rev">
          Revision
        </th>
        {columns.map(({ group, name, files }) => (
          <th key={group + name} scope="col">
            {name} {files.length > 1 && <small>{files.length}</small>}
          </th>
        ))}
      </tr>
    </thead>
  );
}

function Line({ row, columns }: { readonly row: Row; readonly columns: readonly Column[] }) {
  const isOpen = useSignal(false);
  const [first] = row.hosts;
  if (first === undefined) return null;
  const { name, report } = first.host;
  const calm = (report?.total ?? 0) - first.marks.size;
  const isMember = cluster.value?.members.includes(name);
  return (
    <tr class={isOpen.value ? 'all' : ''}>
      <th scope="row">
        {row.hosts.length > 1 ? (
          <span title={row.hosts.map(({ host }) => host.name).join(', ')}>{row.hosts.length} hosts </span>
        ) : (
          <a {...linkTo({ view: 'host', host: name })}>{name}</a>
        )}{' '}
        <small>{noteOf(row, isMember ? name : undefined)}</small>
        {row.mark !== 'gone' && calm > 0 && (
          <Toggle isOpen={isOpen} class="more">
            {calm} in sync
          </Toggle>
        )}
      </th>
      <td class="rev soft">{report && revisionOf(first, changes.value ?? []).toLocaleString('en')}</td>
      {row.mark === 'gone' ? (
        <td colSpan={columns.length}>
          <Marked mark="gone">no report</Marked>
        </td>
      ) : (
        row.cells.map((cell, at) => (
          <td key={at}>{cell && <State cell={cell} host={name} name={columns[at]?.name ?? ''} />}</td>
        ))
      )}
    </tr>
  );
}

/** What there is to say about a host beside its name. */
function noteOf({ hosts, mark }: Row, member: string | undefined): string {
  if (mark === 'wait') return 'waiting';
  if (hosts.length > 1) return 'alike';
  if (mark === 'bad') return 'error';
  if (member === undefined) return '';
  return member === cluster.value?.leader ? 'leader' : 'member';
}

interface StateProps {
  readonly cell: Cell;
  readonly host: string;
  readonly name: string;
}

function State({ cell: { mark, count, files }, host, name }: StateProps) {
  const [file = ''] = files;
  const to =
    files.length === 1 ? ({ view: 'file', host, dest: file } as const) : ({ view: 'host', host } as const);
  const word = mark === 'hand' && files.length > 1 ? 'edited' : WORDS[mark];
  return (
    // Tab stops only at exceptions; the arrow keys reach the others.
    <a {...linkTo(to)} class={`mark ${mark}`} tabIndex={mark === 'ok' ? -1 : 0}>
      <Sign mark={mark} />
      <b>{name}</b> <span>{files.length > 1 && mark !== 'ok' ? `${count} ${word}` : word}</span>
    </a>
  );
}

const STEPS: Readonly<Record<string, readonly [number, number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

/** Moves the focus between the cells of the table. */
function walk(event: KeyboardEvent): void {
  const step = STEPS[event.key];
  const cell =
    event.target instanceof Element ? event.target.closest<HTMLTableCellElement>('.grid td, .grid th') : null;
  const table = cell?.closest('table');
  if (step === undefined || cell === null || !table || hasModifier(event)) return;
  event.preventDefault();
  let column = cell.cellIndex;
  let line = (cell.parentNode as HTMLTableRowElement).rowIndex;
  for (;;) {
    column += step[0];
    line += step[1];
    const next = table.rows[line]?.cells[column];
    if (next === undefined) return;
    const link = next.querySelector('a');
    if (!link?.checkVisibility()) continue;
    link.focus();
    return;
  }
}
