import { expect, test } from 'vitest';
import type { RenderCause } from '../../../../../src/proto/generated/render.js';
import { History, type PassOutcome } from '../../../../../src/render/engine/target/history.js';

const change = (revision: number): RenderCause => ({ revision, at: 0, count: 1, keys: [] });

/** The revision that is blamed after passes with these outcomes, each with the change that caused it. */
function blamed(...passes: readonly (readonly [outcome: PassOutcome, revision?: number])[]) {
  const history = new History();
  for (const [outcome, revision] of passes) {
    const pass = {
      at: 0,
      durationMs: 1,
      trigger: 'change',
      revision: 1,
      outcome,
      reason: undefined,
    } as const;
    history.record(pass, revision === undefined ? undefined : change(revision));
  }
  return history.blamed?.revision;
}

test('a file’s failure is blamed on the change with which it began, not on later ones', () => {
  expect(blamed(['written', 1], ['failed', 2], ['failed'], ['failed', 3])).toBe(2);
  expect(blamed(['failed', 2], ['written', 3])).toBeUndefined();
  expect(blamed(['failed', 2], ['written', 3], ['refused', 4], ['failed', 5])).toBe(4);
});

test('if no change was the reason, a later one isn’t either', () => {
  expect(blamed(['written', 1], ['failed'], ['failed', 2])).toBeUndefined();
});

test('the first change that a held file didn’t take is named', () => {
  expect(blamed(['in sync'], ['held'], ['held', 2], ['held', 3])).toBe(2);
  expect(blamed(['held'], ['failed', 2], ['failed', 3])).toBe(2);
});

test('retries with the same error share one entry although nginx prints its time and process ID', () => {
  const history = new History();
  const pass = { at: 0, durationMs: 1, trigger: 'retry', revision: 1, outcome: 'failed' } as const;
  for (const detail of ['04:36:46 [emerg] 47#47: bad', '04:37:46 [emerg] 52#52: bad'])
    history.record({ ...pass, reason: { code: 'TemplateFailed', detail } }, undefined);
  expect(history.passes).toMatchObject([{ times: 2, reason: { detail: '04:37:46 [emerg] 52#52: bad' } }]);
});
