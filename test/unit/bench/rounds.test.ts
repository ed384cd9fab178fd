import { expect, test } from 'vitest';
import { Samples } from '../../../bench/footprint/samples.ts';
import { footprintTable } from '../../../bench/footprint/table.ts';
import {
  badChangeCell,
  lastOldCells,
  latencyCells,
  reloadCells,
  reloadRatioCells,
} from '../../../bench/reloads/cells.ts';
import { formatRatio, Report } from '../../../bench/report.ts';

const harmless = { failedSeconds: 0, restarts: true, reported: true, exited: false };

test('rounds of a bad change that differ only in their times agree', () => {
  const rounds = [2.4, 9, 2.5].map((failedSeconds) => ({ ...harmless, failedSeconds }));
  expect(badChangeCell(rounds)).toBe('**requests fail for 2.5 s**');
});

test('says how the rounds of a bad change differ', () => {
  expect(badChangeCell([harmless, { ...harmless, restarts: false }, harmless])).toBe(
    "not affected, error logged (2 of 3 rounds), or **can't start again** (1 of 3 rounds)",
  );
});

test('a failed request or a slow change of one round is not hidden by the others', () => {
  const round = {
    requests: 100,
    failures: [],
    reloads: 4,
    workers: 2,
    workerBytes: 2 ** 20,
    latenciesMs: [10],
  };
  const bad = { ...round, failures: ['HTTP/1.1 503'], reloads: 9, latenciesMs: [900] };
  expect(reloadCells([round, bad, round])).toEqual([
    '1 of 300 (1 × HTTP/1.1 503)',
    '4',
    '2',
    '1 MiB',
    '10 ms',
    '900 ms',
  ]);
  expect(reloadRatioCells([round, bad, round], [round])).toEqual(['–', '1.0', '1.0', '1.0', '1.0', '90']);
});

test('the time to the clients is compared with that of confd in the same round', () => {
  const round = (ms: number, reloads = 0) => ({ latenciesMs: [ms / 2, ms, 9 * ms], reloads, failures: [] });
  const confetd = [round(10), round(60), { ...round(30), failures: ['HTTP/1.1 503'] }];
  const confd = [round(100, 1), round(300, 2), round(50, 3)];
  expect(latencyCells(confetd, confd).slice(2)).toEqual(['0.20', '0 and 6', '1 and 0']);
});

test('the last old answer has its own times and ratio', () => {
  const round = (lastOldMs: number) => ({ latenciesMs: [10], lastOldMs, reloads: 1, failures: [] });
  expect(lastOldCells([round(30)], [round(120)])).toEqual(['30 ms', '120 ms', '0.25', '–', '–']);
});

test.each([
  ['lower', 0.25],
  ['higher', 4],
] as const)(
  "a quarter of the other program's figure, where %s is better, is a ratio of %d",
  (better, ratio) => {
    const report = new Report();
    report.add({ name: 'puts', unit: '', better }, 'confetd', 1);
    report.add({ name: 'puts', unit: '', better }, 'etcd', 4);
    expect(report.rows()).toMatchObject([{ ratio }]);
  },
);

test('ratios have two significant digits and no exponent', () => {
  expect([0.00678, 1, 113, 1 / 0].map(formatRatio)).toEqual(['0.0068', '1.0', '110', '–']);
});

test("there is no ratio if the other program's cost is zero in most rounds", () => {
  const report = new Report();
  for (const [at, etcd] of [0, 0, 2].entries()) {
    report.round = at + 1;
    report.add({ name: 'growth', unit: 'MiB', better: 'lower' }, 'confetd', 4);
    report.add({ name: 'growth', unit: 'MiB', better: 'lower' }, 'etcd', etcd);
  }
  expect(report.rows()).toMatchObject([{ confetd: 4, baselineValue: 0, ratio: undefined }]);
});

test('the footprint compares each figure with that of the peer, round by round', () => {
  const samples = new Samples();
  for (const slowdown of [1, 3, 2]) {
    samples.add('replace', 'executable', 80 * slowdown);
    samples.add('replace', 'Node.js of the executable', 40 * slowdown);
    samples.add('replace', 'peer', 20 * slowdown);
  }
  samples.add('renderOnlyMemory', 'executable', 90);
  samples.add('renderOnlyMemory', 'Node.js of the executable', 40);
  const { rows } = footprintTable(samples, { name: 'executable', nodeVersion: '26.0.0' }, false);
  expect(rows.map((row) => row.join(' | '))).toEqual(
    expect.arrayContaining([
      'one-shot that replaces a file | ms | 160 | confd: 40 | 4.0 | 80',
      'idle render-only host: resident memory | MiB | 90 | – | – | 40',
    ]),
  );
});
