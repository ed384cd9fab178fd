import { expect, test } from 'vitest';
import { withSection } from '../../../bench/page/page.ts';
import { Report } from '../../../bench/report.ts';
import type { Results } from '../../../bench/results.ts';

const machine = {
  at: '2026-12-01T12:00:00Z',
  cpu: 'a processor',
  cores: 2,
  memoryGiB: 24,
  kernel: 'Linux version 6.1',
  fdatasyncMs: 0.3,
  loadAverageBefore: [0, 0, 0],
};

function resultsOf(report: Report): Results {
  return {
    machine,
    versions: { confetd: '1.0.0', etcd: '3.6.0' },
    quick: false,
    medians: report.rows(),
    tables: report.tables,
    values: report.rounds(),
    failures: report.failures,
  };
}

function measured(confetd: number, etcd: number): Results {
  const report = new Report();
  const figure = { name: 'puts', unit: '1/s', better: 'higher' } as const;
  report.add(figure, 'confetd', confetd);
  report.add(figure, 'etcd', etcd);
  return resultsOf(report);
}

test('a part replaces its own section and leaves the others, in the order in which they run', () => {
  const cluster = withSection('', 'cluster', measured(100, 200));
  const both = withSection(cluster, 'kv', measured(1_000, 4_000));
  expect(both.match(/^## .*/gm)).toEqual([
    '## How we measure',
    '## Puts, ranges and transactions',
    '## Clusters of three',
  ]);
  expect(both).toContain('| puts | 1/s | 100 | 200 | 2.0 |');
  expect(both).toContain('| puts | 1/s | 1,000 | 4,000 | 4.0 |');
  const again = withSection(both, 'kv', measured(5_000, 4_000));
  expect(again).toBe(both.replace('| 1,000 | 4,000 | 4.0 |', '| 5,000 | 4,000 | 0.80 |'));
});

test('says what could not be measured, and where and how the rest was', () => {
  const report = new Report();
  report.add({ name: 'puts', unit: '1/s', better: 'higher' }, 'confetd', 7);
  report.failed('txns', 'etcd', 'it exited');
  const page = withSection('', 'kv', resultsOf(report));
  expect(page).toContain('Not measured: txns (etcd): it exited.');
  expect(page).toContain('Measured on 1 December 2026 in 1 round (load 0, synced write 0.3 ms).');
  expect(page).toContain('Unless a section says otherwise, we measured confetd 1.0.0, etcd 3.6.0, Linux 6.1');
});

test('a section keeps its versions when most others are measured with new ones', () => {
  const newer = { ...measured(1, 2), versions: { confetd: '2.0.0' } };
  const page = withSection(withSection(withSection('', 'kv', measured(1, 2)), 'tls', newer), 'watch', newer);
  expect(page.match(/(measured|with) confetd [\d.]+/g)).toEqual([
    'measured confetd 2.0.0',
    'with confetd 1.0.0',
  ]);
});

test("a row that adds to another one doesn't repeat its name", () => {
  const report = new Report();
  for (const name of ['puts', 'puts: p99', 'gets: p99'])
    report.add({ name, unit: 'ms', better: 'lower' }, 'confetd', 1);
  expect(withSection('', 'kv', resultsOf(report))).toContain(
    '| puts | ms | 1 |\n| ↳ p99 | ms | 1 |\n| gets: p99 | ms | 1 |',
  );
});

test('names the other program in each cell if the rows have different ones', () => {
  const report = new Report();
  for (const other of ['confd', 'fork']) {
    const figure = { name: `against ${other}`, unit: 'ms', better: 'lower' } as const;
    report.add(figure, 'confetd', 1);
    report.add(figure, other, 2);
  }
  expect(withSection('', 'large-file', resultsOf(report))).toContain(
    '| against confd | ms | 1 | confd: 2 | 0.50 |\n| against fork | ms | 1 | fork: 2 | 0.50 |',
  );
});
