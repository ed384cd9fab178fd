/** Copies the figures of the READMEs' table from docs/benchmarks.md: `npm run docs`. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';

const benchmarks = readFileSync('docs/benchmarks.md', 'utf8');
const NOT_MEASURED = '–';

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

function untilClients(name: string): readonly string[] {
  const section = 'From a put to the clients';
  if (textOf(section).includes('Not measured yet.')) return [NOT_MEASURED, NOT_MEASURED, NOT_MEASURED];
  const [row] = rows(section, name);
  return [row('confetd'), row('confd 0.16'), NOT_MEASURED];
}

function badChanges(): readonly string[] {
  const bad = rows('Bad changes');
  return ['confetd', 'confd 0.16', 'consul-template'].map(
    (program) => `${bad.filter((row) => row(program).includes('can’t start again')).length} / ${bad.length}`,
  );
}

function manyKeys(): readonly (readonly string[])[] {
  return [
    measured('Rendering', 'one key changes in a file of 10,000 keys', 'confd 0.16'),
    measured('Rendering', 'one-shot of 50,000 keys, .tmpl, from etcd', 'confd 0.16'),
  ];
}

function footprint(): readonly (readonly string[])[] {
  return [
    measured('Footprint', 'one-shot that replaces a file', 'compared with'),
    measured('Footprint', 'idle render-only host: resident memory', 'compared with'),
  ];
}

function figures(): readonly (readonly string[])[] {
  const changes = [
    'HAProxy, 5,000 servers: one is added',
    'HAProxy, 5,000 servers: a line of a map of 10,000',
    'HAProxy, 5,000 servers: one of 300 certificates',
    'HAProxy, 200 servers: all are replaced, 15 a second',
    'HAProxy, 200 servers: one moves every 400 ms',
    'nginx, one site: one upstream',
    'nginx, 300 sites: one upstream',
    'nginx, 300 sites: ten certificates, and one with confd',
  ];
  return [badChanges(), ...changes.map(untilClients), ...manyKeys(), ...footprint()];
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
  const isBetter = [badChanges(), ...manyKeys(), ...footprint()].map(([confetd = '', confd = '']) => {
    const number = (cell: string): number => Number.parseFloat(cell.replaceAll(',', ''));
    return number(confetd) < number(confd);
  });
  expect(isBetter).toEqual([true, true, true, false, false]);
});
