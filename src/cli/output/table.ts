import { type Columns, cellsOf, HASHES, HEALTHS, MEMBERS, STATUS } from './columns.js';
import { type Printer, unsupported } from './printer.js';

const no = unsupported('table');

/** Tables for responses that are lists; other responses aren't supported. */
export const tablePrinter: Printer = {
  put: no,
  get: no,
  del: no,
  txn: no,
  watch: no,
  leaseGrant: no,
  leaseTimeToLive: no,
  leaseKeepAlive: no,
  leases: no,
  memberList: ({ members }) => listed(MEMBERS, members),
  memberAdd: no,
  memberChange: no,
  alarm: no,
  endpointStatus: (statuses) => listed(STATUS, statuses),
  endpointHashKv: (hashes) => listed(HASHES, hashes),
  endpointHealth: (healths) => listed(HEALTHS, healths),
  message: no,
};

/** Draws a table with a row for each item. */
export function listed<Item>(
  columns: Columns<Item>,
  items: readonly Item[],
  align?: 'left' | 'right',
): string {
  return table(Object.keys(columns), cellsOf(columns, items), align);
}

/**
 * Draws a table with `+`, `-` and `|`. The head is centered and in capitals; cells are right-aligned unless `align`
 * says otherwise.
 */
export function table(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  align: 'left' | 'right' = 'right',
): string {
  const widths = head.map((title, column) =>
    Math.max(width(title), ...rows.map((row) => width(row[column] ?? ''))),
  );
  const rule = `+${widths.map((columns) => '-'.repeat(columns + 2)).join('+')}+\n`;
  const line = (cells: readonly string[]): string => `|${cells.map((cell) => ` ${cell} `).join('|')}|\n`;
  const titles = head.map((title, column) => centred(title.toUpperCase(), widths[column] ?? 0));
  const body = rows.map((row) =>
    line(
      widths.map((columns, column) => {
        const cell = row[column] ?? '';
        const gap = ' '.repeat(columns - width(cell));
        return align === 'right' ? gap + cell : cell + gap;
      }),
    ),
  );
  return rule + line(titles) + rule + body.join('') + rule;
}

function centred(text: string, columns: number): string {
  const gap = columns - width(text);
  const left = Math.floor(gap / 2);
  return ' '.repeat(left) + text + ' '.repeat(gap - left);
}

function width(text: string): number {
  // Counts code points, as etcdctl does; combining marks and wide characters are rare in names and URLs.
  return Array.from(text).length;
}
