import { expect, test } from 'vitest';
import { type MainRow, measureRepeatedly } from '../../../bench/quick.js';

function row(name: string, ratio: number | undefined): MainRow {
  return {
    ...{ name, ratio, part: 'kv', unit: '1/s', confetd: 1, baseline: 'etcd', baselineValue: 1 },
    ...{ target: '', reached: undefined, isMain: true },
  };
}

/** Measures these ratios, one after the other, and records which figures were requested. */
function measurements(ratios: Readonly<Record<string, readonly (number | undefined)[]>>) {
  const requested: string[][] = [];
  const measure = async (names?: ReadonlySet<string>) => {
    const wanted = Object.keys(ratios).filter((name) => names?.has(name) ?? true);
    const run = requested.push(wanted) - 1;
    return wanted.map((name) => row(name, ratios[name]?.[run]));
  };
  return { requested, measure };
}

test('measures only regressions of more than 15 % again, until they disappear', async () => {
  const { requested, measure } = measurements({ puts: [0.8, 0.9], reads: [2, 9], new: [0.1] });
  const rows = await measureRepeatedly(measure, { puts: 1, reads: 2.3 });
  expect(requested).toEqual([['puts', 'reads', 'new'], ['puts']]);
  expect(rows.map(({ name, ratio }) => [name, ratio])).toEqual([
    ['puts', 0.9],
    ['reads', 2],
    ['new', 0.1],
  ]);
});

test('gives up after the fourth run, with the best ratio', async () => {
  const { requested, measure } = measurements({ puts: [0.5, 0.8, 0.7, 0.6, 1] });
  const rows = await measureRepeatedly(measure, { puts: 1 });
  expect(requested).toHaveLength(4);
  expect(rows.map(({ ratio }) => ratio)).toEqual([0.8]);
});

test('compares nothing where the other program is missing', async () => {
  const { requested, measure } = measurements({ puts: [undefined] });
  await measureRepeatedly(measure, { puts: 1 });
  expect(requested).toHaveLength(1);
});
