import { expect, test } from 'vitest';
import { benchmarksChart, benchmarksPage } from '../../../docs/generator/benchmarks/page.ts';
import { Results } from '../../../docs/generator/benchmarks/results.ts';

const results = new Results(`
## Store
|  | unit | confetd | etcd 3.4.23 | ratio |
| --- | --- | --: | --: | --: |
| **puts** | 1/s | 1,000 | 4,000 | 4.0 |
| gets | 1/s | 7 | – | – |

## Footprint
|  | unit | confetd | compared with | ratio |
| --- | --- | --: | --- | --: |
| memory | MiB | 100 | etcd and confd: 50 | 2.0 |

## Reloads
|  | confetd | confd 0.16.0 | ratio | reloads |
| --- | --: | --: | --: | --: |
| nginx | 50.0 ms | 1,000 ms | 0.050 | 0 and 3 |
`);

test.each([
  ['@figure Puts | Store | puts', '| Puts | 1,000/s | etcd | 4,000/s | 4.0 |'],
  ['@figure Memory | Footprint | memory', '| Memory | 100 MiB | etcd and confd | 50 MiB | 2.0 |'],
  ['@chart A change | Reloads | nginx', '| A change | 50.0 ms | confd | 1,000 ms | 0.050 |'],
])('%s gets the figures of the run, with their units', (directive, row) => {
  expect(benchmarksPage(directive, results)).toBe(row);
});

test.each(['Store | gets', 'Store | txns', 'Hooks | puts'])(
  "%s wasn't compared, and can't be shown",
  (row) => {
    expect(() => benchmarksPage(`@figure Label | ${row}`, results)).toThrow('run that part');
  },
);

test('the chart has a bar for each row that asks for one, in the order of the page', () => {
  const source = '@chart A | Reloads | nginx\n@figure B | Footprint | memory\n@chart C | Store | puts';
  const texts = [...benchmarksChart(source, results).matchAll(/>([^<\n]+)<\/text>/g)].map(([, text]) => text);
  expect(texts.slice(1)).toEqual(['A', '0.050', 'C', '4.0']);
});
