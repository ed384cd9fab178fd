// Copies the headline figures of the benchmark into the READMEs' table.
import { deepStrictEqual } from 'node:assert';
import { Results, type Row } from './results.ts';

const FORK = 'The maintained fork of confd';

/** The section and the name of each row of the table. The section about the fork has rows of the same names. */
const HEADLINES = [
  ['From a put to the clients', 'HAProxy, 5,000 servers: one is added'],
  ['From a put to the clients', 'nginx, 300 sites: one upstream'],
  ['From a put to the clients', 'nginx, one site: one upstream'],
  ['Footprint', 'one-shot that replaces a file'],
  ['Footprint', 'idle render-only host: resident memory'],
] as const;

/** The READMEs tell the results of the bad changes in words, which somebody has to rewrite if they change. */
function checkBadChanges(results: Results): void {
  const bad = results.rows('Bad changes');
  const count = (table: readonly Row[], program: string, result: string) =>
    table.filter((row) => row(program).includes(result)).length;
  deepStrictEqual(
    {
      changes: bad.length,
      harmless: count(bad, 'confetd', 'not affected'),
      breakConfd: count(bad, 'confd 0.16', "can't start again"),
      breakFork: count(results.rows(FORK, 1), 'fork', "can't start again"),
    },
    { changes: 6, harmless: 6, breakConfd: 2, breakFork: 2 },
    'the results of the bad changes have changed: correct both READMEs, and the figures in this check',
  );
}

/** Replaces the figures in the rows of a README's table, and keeps the names of the rows. */
export function withFigures(readme: string): string {
  const results = new Results();
  checkBadChanges(results);
  const all = HEADLINES.map(([section, name]) => {
    const { confetd, peerValue, ratio } = results.comparison(section, name);
    return [confetd, peerValue, ratio, results.comparison(FORK, name).ratio];
  });
  let count = 0;
  const page = readme.replace(
    /^\| ([^|-][^|]*) \|.*/gm,
    (_, name: string) => `| ${[name, ...(all[count++] ?? [])].join(' | ')} |`,
  );
  if (count !== all.length) throw new Error(`the table has ${count} rows: expected ${all.length}`);
  return page;
}
