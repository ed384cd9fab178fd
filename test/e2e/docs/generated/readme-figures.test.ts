/** Copies the figures of the READMEs' table from docs/benchmarks.md: `npm run docs`. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';

const benchmarks = readFileSync('docs/benchmarks.md', 'utf8');
const NOT_MEASURED = '–';

/** A row of a table. Its first cell is the name. */
type Row = (column: string) => string;

/** The rows of a section's first table whose name begins with `name`. Columns are found by their beginning too. */
function rows(section: string, name = ''): readonly [Row, ...Row[]] {
  const text = benchmarks.split(`\n## ${section}\n`)[1] ?? '';
  const [header = [], , ...body] = (/(^\|.*\n)+/m.exec(text)?.[0] ?? '')
    .replaceAll('**', '')
    .trim()
    .split('\n')
    .map((line) => line.split('|').slice(1, -1).map((cell) => cell.trim()));
  const [first, ...others] = body
    .filter(([cell]) => cell?.startsWith(name))
    .map((cells) => (column: string) => {
      const cell = cells[header.findIndex((title) => title.startsWith(column))];
      if (cell === undefined) throw new Error(`"${section}" has no column "${column}"`);
      return cell;
    });
  if (first === undefined) throw new Error(`"${section}" has no row "${name}"`);
  return [first, ...others];
}

function measured(section: string, name: string, confdColumn: string): readonly string[] {
  const [row] = rows(section, name);
  const figures = [row('confetd'), row(confdColumn).replace(/^confd: /, '')];
  return [...figures.map((figure) => `${figure} ${row('unit')}`), NOT_MEASURED];
}

function figures(): readonly (readonly string[])[] {
  const bad = rows('Bad changes');
  const reloads = (program: string): string => rows('Changes of a map and a certificate', program)[0]('reloads');
  return [
    ['confetd', 'confd 0.16', 'consul-template'].map(
      (program) => `${bad.filter((row) => row(program).includes('can’t start again')).length} / ${bad.length}`,
    ),
    measured('Rendering', 'one key changes in a file of 10,000 keys', 'confd 0.16'),
    measured('Rendering', 'one-shot of 50,000 keys, .tmpl, from etcd', 'confd 0.16'),
    [reloads('confetd'), reloads('confd 0.16'), NOT_MEASURED],
    measured('Footprint', 'one-shot that replaces a file', 'compared with'),
    measured('Footprint', 'idle render-only host: resident memory', 'compared with'),
  ];
}

test.each(['README.md', 'README.zh-CN.md'])('%s has the figures of the benchmarks', async (path) => {
  const remaining = [...figures()];
  const page = readFileSync(path, 'utf8').replace(
    /^\| ([^|-][^|]*) \|.*/gm,
    (_, name: string) => `| ${[name, ...(remaining.shift() ?? ['?'])].join(' | ')} |`,
  );
  expect(remaining).toEqual([]);
  await expect(page).toMatchFileSnapshot(resolve(path));
});

test('the text around the table names the right winners', () => {
  const isBetter = figures().map(([confetd = '', confd = '']) => {
    const number = (cell: string): number => Number.parseFloat(cell.replaceAll(',', ''));
    return number(confetd) < number(confd);
  });
  expect(isBetter).toEqual([true, true, true, true, false, false]);
  expect(benchmarks).toContain('40 changes of 10,000 lines and 8 renewals a round');
});
