import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { withGrades, withOutcomes } from '../../../docs/generator/reasons.ts';

const STATES = readFileSync('docs/reference/states.md', 'utf8');

test('the generator corrects the severities and the outcomes', () => {
  expect(withGrades(STATES.replaceAll('| critical |', '| – |').replaceAll('| all |', '| – |'))).toBe(STATES);
  const wrong = STATES.replaceAll('--> | warning |', '--> | success |').replaceAll(
    '| fails nothing |',
    '| – |',
  );
  expect(withOutcomes(wrong)).toBe(STATES);
});

test.each([
  '| `CheckFailed` | warning | all |',
  '| `Applying` | – | all but `status`, `--check` |',
  '| `StartWouldFail` | critical | `status`; strict: all but readiness |',
  '| `KeysSkipped` | warning | `--wait`, `--check`; strict: `wait`, `wait --drain`, one-shots |',
  '| `HookValueOmitted` | – | – |',
  '| `WriteFailed` or `StateFailed` on a full disk | severity critical |',
  "| `Debouncing` of a hook | doesn't fail readiness |",
])('the generator words what a reason fails: %s', (cells) => {
  expect(withOutcomes(withGrades(STATES))).toContain(cells);
});

test('the generator fails if a reason has no description, or one under another state', () => {
  const [row = ''] = /^\| `EmptyOutput` .*\n/m.exec(STATES) ?? [];
  const without = STATES.replace(row, '');
  expect(() => withGrades(without)).toThrow('describe EmptyOutput in a row under "Blocked"');
  expect(() => withGrades(without + row)).toThrow('move the row of EmptyOutput to "Blocked"');
});

test('the generator fails if the reasons of an outcome count differently', () => {
  const mixed = STATES.replace('<!-- change: unread -->', '<!-- change: unread CheckFailed -->');
  expect(() => withOutcomes(mixed)).toThrow('split their row');
});
