// The figures of the READMEs' table, from docs/benchmarks.md.
import { readFileSync } from 'node:fs';

const benchmarks = readFileSync('docs/benchmarks.md', 'utf8');
const COMPARISON = ['confetd', 'confd 0.16', 'ratio'];
const NO_RATIO = '–';

/** A row of a table. Its first cell is the name. */
type Row = (column: string) => string;

function textOf(section: string): string {
  return benchmarks.split(`\n## ${section}\n`)[1]?.split('\n## ')[0] ?? '';
}

/** The rows of a section's first table whose name begins with `name`. Columns are found by their beginning too. */
function rows(section: string, name = ''): readonly [Row, ...Row[]] {
  const [header = [], , ...body] = (/(^\|.*\n)+/m.exec(textOf(section))?.[0] ?? '')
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

function footprint(name: string): readonly string[] {
  const [row] = rows('Footprint', name);
  const confd = row('compared with').replace(/^confd: /, '');
  return [`${row('confetd')} ${row('unit')}`, `${confd} ${row('unit')}`, row('ratio')];
}

function untilClients(name: string): readonly string[] {
  const [row] = rows('From a put to the clients', name);
  return COMPARISON.map(row);
}

function badChanges(): readonly string[] {
  const bad = rows('Bad changes');
  const broken = (program: string) => bad.filter((row) => row(program).includes('can’t start again')).length;
  return [`${broken('confetd')} / ${bad.length}`, `${broken('confd 0.16')} / ${bad.length}`, NO_RATIO];
}

/** A row of a table of totals, whose header says how many cases were tried. */
function share(section: string, name: string): readonly string[] {
  const [row] = rows(section, name);
  const total = /^\| of (\d+) /m.exec(textOf(section))?.[1];
  if (total === undefined) throw new Error(`"${section}" has no column "of N …"`);
  return [`${row('confetd')} / ${total}`, `${row('confd 0.16')} / ${total}`, row('ratio')];
}

function figures(): readonly (readonly string[])[] {
  return [
    badChanges(),
    share('Ordinary slips', 'silent harm'),
    share('Ordinary slips', 'any harm'),
    share('Correct operations', 'wrong until somebody intervenes'),
    untilClients('HAProxy, 5,000 servers: one is added'),
    untilClients('nginx, 300 sites: one upstream'),
    untilClients('nginx, one site: one upstream'),
    footprint('one-shot that replaces a file'),
    footprint('idle render-only host: resident memory'),
  ];
}

/** Replaces the figures in the rows of a README's table, and keeps the names of the rows. */
export function withFigures(readme: string): string {
  const all = figures();
  let count = 0;
  const page = readme.replace(
    /^\| ([^|-][^|]*) \|.*/gm,
    (_, name: string) => `| ${[name, ...(all[count++] ?? [])].join(' | ')} |`,
  );
  if (count !== all.length) throw new Error(`the table has ${count} rows: expected ${all.length}`);
  return page;
}
