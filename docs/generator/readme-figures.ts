// The figures of the READMEs' table, from docs/benchmarks.md.
import { deepStrictEqual } from 'node:assert';
import { readFileSync } from 'node:fs';

const benchmarks = readFileSync('docs/benchmarks.md', 'utf8');
const FORK = 'The maintained fork of confd';
const COMPARISON = ['confetd', 'confd 0.16', 'ratio'];

/** A row of a table. Its first cell is the name. */
type Row = (column: string) => string;

function textOf(section: string): string {
  return benchmarks.split(`\n## ${section}\n`)[1]?.split('\n## ')[0] ?? '';
}

/** The rows of a section's first or second table whose name begins with `name`. Columns are found by their beginning too. */
function rows(section: string, name = '', table: 0 | 1 = 0): readonly [Row, ...Row[]] {
  const [header = [], , ...body] = (textOf(section).match(/(^\|.*\n)+/gm)?.[table] ?? '')
    .replaceAll('**', '')
    .trim()
    .split('\n')
    .map((line) =>
      line
        .split('|')
        .slice(1, -1)
        .map((cell) => cell.trim()),
    );
  const [first, ...others] = body
    .filter(([cell]) => cell?.startsWith(name))
    .map((cells) => (column: string) => {
      const cell = cells[header.findIndex((title) => title.startsWith(column))];
      if (cell === undefined) throw new Error(`"${section}" has no column "${column}"`);
      if (cell === 'not measured') throw new Error(`"${section}" lacks "${cells[0]}": run that part again`);
      return cell;
    });
  if (first === undefined) throw new Error(`"${section}" has no row "${name}"`);
  return [first, ...others];
}

function ratioToFork(name: string): string {
  const [row] = rows(FORK, name);
  return row('ratio');
}

function footprint(name: string): readonly string[] {
  const [row] = rows('Footprint', name);
  const confd = row('compared with').replace(/^confd: /, '');
  return [`${row('confetd')} ${row('unit')}`, `${confd} ${row('unit')}`, row('ratio'), ratioToFork(name)];
}

function untilClients(name: string): readonly string[] {
  const [row] = rows('From a put to the clients', name);
  return [...COMPARISON.map(row), ratioToFork(name)];
}

/** The READMEs tell the results of the bad changes in words, which somebody has to rewrite if they change. */
function checkBadChanges(): void {
  const bad = rows('Bad changes');
  const count = (table: readonly Row[], program: string, result: string) =>
    table.filter((row) => row(program).includes(result)).length;
  deepStrictEqual(
    {
      changes: bad.length,
      harmless: count(bad, 'confetd', 'not affected'),
      breakConfd: count(bad, 'confd 0.16', "can't start again"),
      breakFork: count(rows(FORK, '', 1), 'fork', "can't start again"),
    },
    { changes: 6, harmless: 6, breakConfd: 2, breakFork: 2 },
    'the results of the bad changes have changed: correct both READMEs, and the figures in this check',
  );
}

function figures(): readonly (readonly string[])[] {
  return [
    untilClients('HAProxy, 5,000 servers: one is added'),
    untilClients('nginx, 300 sites: one upstream'),
    untilClients('nginx, one site: one upstream'),
    footprint('one-shot that replaces a file'),
    footprint('idle render-only host: resident memory'),
  ];
}

/** Replaces the figures in the rows of a README's table, and keeps the names of the rows. */
export function withFigures(readme: string): string {
  checkBadChanges();
  const all = figures();
  let count = 0;
  const page = readme.replace(
    /^\| ([^|-][^|]*) \|.*/gm,
    (_, name: string) => `| ${[name, ...(all[count++] ?? [])].join(' | ')} |`,
  );
  if (count !== all.length) throw new Error(`the table has ${count} rows: expected ${all.length}`);
  return page;
}
