import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { withGrades, withKinds, withOutcomes } from '../../../docs/generator/reasons.ts';

const STATES = readFileSync('docs/reference/states.md', 'utf8');
const WAITS = readFileSync('docs/reference/waits.md', 'utf8');

test('the generator corrects the severities, the kinds and the outcomes', () => {
  expect(withGrades(STATES.replaceAll('| critical |', '| – |').replaceAll('| error |', '| – |'))).toBe(
    STATES,
  );
  expect(withKinds(STATES.replaceAll('| fails nothing |', '| – |').replaceAll('| strict |', '| – |'))).toBe(
    STATES,
  );
  expect(withOutcomes(WAITS.replaceAll('--> | warning |', '--> | success |'))).toBe(WAITS);
});

test.each([
  '| `CheckFailed` | warning | error |',
  '| `Paused` | warning | delay |',
  '| **delay** | – | fails | fails | fails | – | fails | fails |',
  '| `StartWouldFail` | critical | [special](#what-a-reason-fails) |',
  '| special: `StartWouldFail` | fails | – | strict | strict | strict | strict | strict |',
  '| special: `ListSyncGone`, `ListSyncFailing` | fails | – | strict | – | – | strict | – |',
  '| `HookValueOmitted` | – | information |',
  '| `WriteFailed` or `StateFailed` on a full disk | severity critical |',
  "| `Debouncing` of a hook | doesn't fail readiness |",
])('the generator words what a reason fails: %s', (cells) => {
  expect(withKinds(withGrades(STATES))).toContain(cells);
});

test('the generator fails if a reason has no description, or one under another state', () => {
  const [row = ''] = /^\| `EmptyOutput` .*\n/m.exec(STATES) ?? [];
  const without = STATES.replace(row, '');
  expect(() => withGrades(without)).toThrow('describe EmptyOutput in a row under "Blocked"');
  expect(() => withGrades(without + row)).toThrow('move the row of EmptyOutput to "Blocked"');
});

test('the generator fails if the reasons of an outcome count differently', () => {
  const mixed = WAITS.replace('<!-- change: unread -->', '<!-- change: unread CheckFailed -->');
  expect(() => withOutcomes(mixed)).toThrow('split their row');
});
