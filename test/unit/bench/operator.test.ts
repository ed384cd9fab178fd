import { expect, test } from 'vitest';
import { falseAlarms, type Outcome, withMove } from '../../../bench/operator/outcome.ts';
import { describe, OPERATIONS, SLIPS, totalsTable } from '../../../bench/operator/table.ts';

const QUIET = { failed: false, output: 'OK' };
const harmless: Outcome = { harm: undefined, feedback: [QUIET] };
const silent: Outcome = { harm: 'pages fail', feedback: [QUIET] };
const warned: Outcome = { ...silent, feedback: [{ failed: false, output: 'warning: unread' }, QUIET] };
const failed: Outcome = { ...silent, feedback: [QUIET, { failed: true, output: '' }] };
const refused: Outcome = { ...failed, harm: undefined };
const temporary: Outcome = { harm: 'pages fail for a while', isTemporary: true, feedback: [QUIET] };

test.each([
  ['a frozen file is harm', refused, failed, 'pages fail after the move; error'],
  ['an error of the move alone counts', harmless, refused, 'no harm; error'],
  ["an error of the move doesn't excuse earlier harm", silent, failed, 'pages fail; silent'],
  ['harm that the move ends still counts', silent, harmless, 'pages fail until the move; silent'],
  ['temporary harm is remembered', temporary, harmless, 'pages fail for a while; silent'],
])('%s', (_, steps, move, cell) => {
  expect(describe(withMove(steps, move))).toBe(cell);
});

test('an operation stays wrong unless all its harm has ended by itself', () => {
  const outcomes = [
    harmless,
    { ...warned, harm: undefined },
    refused,
    withMove(temporary, harmless),
    withMove(temporary, silent),
    withMove(silent, temporary),
  ];
  const rows = outcomes.map((confetd) => ({ name: 'operation', isControl: false, confetd, confd: harmless }));
  expect(totalsTable(OPERATIONS, rows, 'confd').rows).toEqual([
    ['wrong until somebody intervenes', '2', '0', '–'],
    ['wrong at least for a while', '3', '0', '–'],
    ['wrong, or an error', '4', '0', '–'],
    ['wrong, an error or a warning', '5', '0', '–'],
  ]);
});

test('harm is silent only if no step has failed or warned, and a control is no slip', () => {
  const slips = [harmless, silent, warned, failed].map((confetd) => ({
    name: 'slip',
    isControl: false,
    confetd,
    confd: silent,
  }));
  const control = { name: 'control', isControl: true, confetd: harmless, confd: harmless };
  expect(totalsTable(SLIPS, [control, ...slips], 'confd')).toEqual({
    header: ['of 4 slips', 'confetd', 'confd', 'ratio'],
    rows: [
      ['silent harm', '1', '4', '0.25'],
      ['harm with at most a warning', '2', '4', '0.50'],
      ['any harm', '3', '4', '0.75'],
    ],
  });
});

test('a problem after the steps or the move of a silent operation is a false alarm, unless it is expected', () => {
  const paused = { ...harmless, problems: ['warning Paused /a'] };
  const outcome = withMove(paused, { ...harmless, problems: ['warning KeysDeleted /b'] });
  expect(falseAlarms(outcome)).toEqual(['warning Paused /a', 'warning KeysDeleted /b']);
  expect(falseAlarms(outcome, 'Paused')).toEqual(['warning KeysDeleted /b']);
  expect(falseAlarms(withMove(paused, refused))).toEqual([]);
});
