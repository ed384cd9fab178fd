/**
 * Builds docs/benchmarks.md and its chart from page.md.in and the benchmark's results. The source has these directives:
 * - `@figure LABEL | SECTION | ROW` is a row of a table. `@chart` is the same, and also a bar of the chart.
 * - `@table SECTION` is that section's first table.
 * - `@setup` names the programs and the machine.
 */
import { readFileSync } from 'node:fs';
import { ratioChart } from './chart.ts';
import { Results } from './results.ts';

const FIGURE = /^@(figure|chart) (.+) \| (.+) \| (.+)$/gm;

function readSource(): string {
  return readFileSync(new URL('page.md.in', import.meta.url), 'utf8');
}

export function benchmarksPage(source = readSource(), results = new Results()): string {
  return source
    .replace(FIGURE, (_, _directive, label: string, section: string, name: string) => {
      const { confetd, peer, peerValue, ratio } = results.comparison(section, name);
      return `| ${label} | ${confetd} | ${peer.replace(/ [\d.]+$/, '')} | ${peerValue} | ${ratio} |`;
    })
    .replace(/^@table (.+)$/gm, (_, section: string) => results.table(section))
    .replace('@setup', () => results.setup);
}

export function benchmarksChart(source = readSource(), results = new Results()): string {
  const ratios = [...source.matchAll(FIGURE)]
    .filter(([, directive]) => directive === 'chart')
    .map(([, , label = '', section = '', name = '']) => {
      return [label, Number(results.comparison(section, name).ratio)] as const;
    });
  return ratioChart("confetd's cost ÷ the other program's: less is better", ratios);
}
