import { expect, test } from 'vitest';
import { lastLinesWithError } from '../../../../../src/render/reconcile/commands/reload-output.ts';

const AFTER = ['a', 'b', 'c', 'd', 'e'];

test('the last error is kept, however many lines follow it', () => {
  const output = ['FATAL: earlier', 'FATAL: the reason', '[warn] an error', ...AFTER].join('\n');
  expect(lastLinesWithError(output).split('\n')).toEqual(['FATAL: the reason', ...AFTER]);
});

test("an error among the last lines isn't repeated", () => {
  expect(lastLinesWithError('a\nFATAL: the reason\nb')).toBe('a\nFATAL: the reason\nb');
});
