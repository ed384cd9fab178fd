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

test("a client that PostgreSQL turns away during its start doesn't hide why that has failed", () => {
  const last = ['[11569] FATAL:  the database system is starting up', ...AFTER.slice(1)];
  const output = ['[11568] FATAL:  the reason', ...last].join('\n');
  expect(lastLinesWithError(output)).toBe(output);
});
