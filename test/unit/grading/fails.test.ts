import { expect, test } from 'vitest';
import { fails, type Graded, gradesOfRow, TABLE } from '../../../src/grading/index.ts';

const newer = (fields: object, state?: string): Graded => ({ reason: { code: 'Newer', ...fields }, state });

test.each<[string, Graded, { status: boolean; wait: boolean; strict: boolean }]>([
  ['nothing', newer({}), { status: true, wait: true, strict: true }],
  ['a failed state', newer({ severity: 'warning' }, 'failed'), { status: true, wait: true, strict: true }],
  ['a paused state', newer({ severity: 'warning' }, 'paused'), { status: false, wait: true, strict: true }],
  [
    'a critical warning',
    newer({ severity: 'critical' }, 'warning'),
    { status: true, wait: false, strict: true },
  ],
  ['a caveat', newer({ caveat: 'unconfirmed' }), { status: false, wait: false, strict: true }],
  ['a warning', newer({}, 'warning'), { status: false, wait: false, strict: true }],
  [
    'a warning that is an error',
    newer({ isError: true }, 'warning'),
    { status: true, wait: false, strict: true },
  ],
])('a code that only a newer host knows is graded by its record: %s', (_, problem, expected) => {
  expect({
    status: fails(problem, 'status'),
    wait: fails(problem, 'wait'),
    strict: fails(problem, 'wait', { strict: true }),
  }).toEqual(expected);
});

test('the name of a property of all objects is an unknown code', () => {
  expect(fails({ reason: { code: 'constructor' } }, 'status')).toBe(true);
});

test('every critical problem fails status, and whatever fails status is in the gauge', () => {
  const odd = Object.entries(TABLE).filter(([, row]) => {
    const { gauge, status } = gradesOfRow(row);
    return gauge === (status === 'fails' ? 'no' : 'critical');
  });
  expect(odd).toEqual([]);
});
