import { expect, test } from 'vitest';
import type { RenderCause } from '../../../../../src/proto/generated/render.ts';
import { FileHistory } from '../../../../../src/render/desired/file/history.ts';
import type { Reason } from '../../../../../src/render/model/index.ts';

const change = (revision: number): RenderCause => ({ revision, at: 0, count: 1, keys: [] });

const REASONS = {
  written: undefined,
  failed: { code: 'TemplateFailed', detail: '' },
  blocked: { code: 'EmptyOutput' },
} satisfies Record<string, Reason | undefined>;

/** The revision that is failedCause after reconciles with these results, each with the change that caused it. */
function failedCause(...results: readonly (readonly [result: keyof typeof REASONS, revision?: number])[]) {
  const history = new FileHistory();
  for (const [result, revision] of results) {
    const entry = {
      at: 0,
      durationMs: 1,
      trigger: 'change',
      revision: 1,
      written: result === 'written',
    } as const;
    history.record(
      { ...entry, reason: REASONS[result] },
      revision === undefined ? undefined : change(revision),
    );
  }
  return history.failedCause?.revision;
}

test("a file's failure is failedCause on the change with which it began, not on later ones", () => {
  expect(failedCause(['written', 1], ['failed', 2], ['failed'], ['failed', 3])).toBe(2);
  expect(failedCause(['failed', 2], ['written', 3])).toBeUndefined();
  expect(failedCause(['failed', 2], ['written', 3], ['failed', 4], ['failed', 5])).toBe(4);
});

test("if no change was the reason, a later one isn't either", () => {
  expect(failedCause(['written', 1], ['failed'], ['failed', 2])).toBeUndefined();
});

test("the first change that a blocked file didn't get is named", () => {
  expect(failedCause(['written'], ['blocked'], ['blocked', 2], ['blocked', 3])).toBe(2);
  expect(failedCause(['blocked'], ['failed', 2], ['failed', 3])).toBe(2);
});

test('retries with the same error share one entry although nginx prints its time and process ID', () => {
  const history = new FileHistory();
  const entry = { at: 0, durationMs: 1, trigger: 'retry', revision: 1, written: false } as const;
  for (const detail of ['04:36:46 [emerg] 47#47: bad', '04:37:46 [emerg] 52#52: bad'])
    history.record({ ...entry, reason: { code: 'TemplateFailed', detail } }, undefined);
  expect(history.entries).toMatchObject([{ times: 2, reason: { detail: '04:37:46 [emerg] 52#52: bad' } }]);
});
