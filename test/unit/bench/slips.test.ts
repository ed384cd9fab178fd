import { expect, test } from 'vitest';
import type { Outcome } from '../../../bench/reloads/slips/outcome.js';
import { totalsTable } from '../../../bench/reloads/slips/table.js';

const QUIET = { failed: false, output: 'OK' };
const harmless: Outcome = { harm: undefined, feedback: [QUIET] };
const silent: Outcome = { harm: 'pages fail', feedback: [QUIET] };
const warned: Outcome = { ...silent, feedback: [{ failed: false, output: 'warning: unread' }, QUIET] };
const failed: Outcome = { ...silent, feedback: [QUIET, { failed: true, output: '' }] };

test('harm is silent only if no step has failed or warned, and a control is no slip', () => {
  const slips = [harmless, silent, warned, failed].map((confetd) => ({
    name: 'slip',
    isControl: false,
    confetd,
    confd: silent,
  }));
  const control = { name: 'control', isControl: true, confetd: harmless, confd: harmless };
  expect(totalsTable([control, ...slips], 'confd')).toEqual({
    header: ['of 4 slips', 'confetd', 'confd', 'ratio'],
    rows: [
      ['silent harm', '1', '4', '0.25'],
      ['harm with at most a warning', '2', '4', '0.50'],
      ['any harm', '3', '4', '0.75'],
    ],
  });
});
