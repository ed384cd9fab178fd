import { expect, test } from 'vitest';
import { parseRollout } from '../../../../src/fleet/rollout/record.js';

const REQUIRED = { revision: 5, state: 'running', reason: '', slotHolders: ['a'] };
const parseWith = (fields: object) => parseRollout(JSON.stringify({ ...REQUIRED, ...fields }));

test('optional fields of a record get defaults, and unknown ones are dropped', () => {
  expect(parseWith({ added: 1 })).toEqual({ ...REQUIRED, failed: '', slotsGranted: 0 });
});

test('host names and the slot count are coerced', () => {
  expect(parseWith({ failed: 7, slotHolders: [1], slotsGranted: '3' })).toMatchObject({
    failed: '7',
    slotHolders: ['1'],
    slotsGranted: 3,
  });
});

test.each([
  { revision: '5' },
  { state: 'done' },
  { reason: undefined },
  { slotHolders: 'a' },
  { failed: { toString: 1 } },
])('a record with %j is ignored', (fields) => {
  expect(parseWith(fields)).toBeUndefined();
});

test.each(['', 'null', '[]', '{'])('%j is not a record', (text) => {
  expect(parseRollout(text)).toBeUndefined();
});
