import { displayWidth, maxDisplayWidth } from '../width.ts';
import {
  type Columns,
  HASH_COLUMNS,
  HEALTH_COLUMNS,
  MEMBER_COLUMNS,
  STATUS_COLUMNS,
  tableRows,
} from './columns.ts';
import { type Printer, unsupported } from './printer.ts';

const notSupported = unsupported('table');

/** Tables for responses that are lists; other responses aren't supported. */
export const tablePrinter: Printer = {
  put: notSupported,
  get: notSupported,
  del: notSupported,
  txn: notSupported,
  watch: notSupported,
  leaseGrant: notSupported,
  leaseTimeToLive: notSupported,
  leaseKeepAlive: notSupported,
  leases: notSupported,
  memberList: ({ members }) => listTable(MEMBER_COLUMNS, members),
  memberAdd: notSupported,
  memberChange: notSupported,
  alarm: notSupported,
  endpointStatus: (statuses) => listTable(STATUS_COLUMNS, statuses),
  endpointHashKv: (hashes) => listTable(HASH_COLUMNS, hashes),
  endpointHealth: (healths) => listTable(HEALTH_COLUMNS, healths),
  message: notSupported,
};

/** Draws a table with a row for each item. */
export function listTable<Item>(
  columns: Columns<Item>,
  items: readonly Item[],
  align?: 'left' | 'right',
): string {
  return table(Object.keys(columns), tableRows(columns, items), align);
}

/**
 * Draws a table with `+`, `-` and `|`. The titles are centered and in capitals; cells are right-aligned unless `align`
 * says otherwise.
 */
export function table(
  titles: readonly string[],
  rows: readonly (readonly string[])[],
  align: 'left' | 'right' = 'right',
): string {
  const widths = titles.map((title, column) =>
    maxDisplayWidth([title, ...rows.map((row) => row[column] ?? '')]),
  );
  const rule = `+${widths.map((columns) => '-'.repeat(columns + 2)).join('+')}+\n`;
  const line = (cells: readonly string[]): string => `|${cells.map((cell) => ` ${cell} `).join('|')}|\n`;
  const headerCells = titles.map((title, column) => center(title.toUpperCase(), widths[column] ?? 0));
  const body = rows.map((row) =>
    line(
      widths.map((columns, column) => {
        const cell = row[column] ?? '';
        const gap = ' '.repeat(columns - displayWidth(cell));
        return align === 'right' ? gap + cell : cell + gap;
      }),
    ),
  );
  return rule + line(headerCells) + rule + body.join('') + rule;
}

function center(text: string, columns: number): string {
  const gap = columns - displayWidth(text);
  const left = Math.floor(gap / 2);
  return ' '.repeat(left) + text + ' '.repeat(gap - left);
}
