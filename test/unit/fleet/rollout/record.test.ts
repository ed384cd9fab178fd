import { expect, test } from 'vitest';
import { IgnoredRecord } from '../../../../src/fleet/records/parse.ts';
import {
  blankRecord,
  inCluster,
  parseRollout,
  type RolloutRecord,
} from '../../../../src/fleet/rollout/record.ts';

const failure = { host: 'a', service: 's', reason: '', revision: 5, dests: [], isInPlace: false };
const HALTED: RolloutRecord = {
  ...blankRecord('1'),
  revision: 5,
  good: { revision: 4, templates: [], definitions: [] },
  phase: { state: 'halted', failure },
};
const parse = (value: string) => parseRollout({ key: 'web', value, modRevision: 6 });

test('unknown fields are dropped', () => {
  expect(parse(JSON.stringify({ ...HALTED, added: 1 }))).toEqual(HALTED);
});

test.each([
  { revision: '5' },
  { revision: 6 },
  { good: { revision: 6, templates: [], definitions: [] } },
  { phase: { state: 'halted', failure: { ...failure, revision: 6 } } },
  { phase: { state: 'halted' } },
  { phase: { state: 'done' } },
])('a record with %j is ignored', (fields) => {
  expect(parse(JSON.stringify({ ...HALTED, ...fields }))).toBeInstanceOf(IgnoredRecord);
});

test.each(['', 'null', '[]', '{'])('%j is not a record', (text) => {
  expect(parse(text)).toBeInstanceOf(IgnoredRecord);
});

test('a copy from another cluster stays halted, but its revisions are dropped', () => {
  expect(inCluster(HALTED, '2')).toEqual({
    ...blankRecord('2'),
    phase: { state: 'halted', failure: { ...failure, revision: 0 } },
  });
});
