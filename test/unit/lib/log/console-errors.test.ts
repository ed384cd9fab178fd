import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { logConsoleErrors } from '../../../../src/lib/log/log.ts';

test('what a library prints is logged', () => {
  const lines: string[] = [];
  const output = { error: (..._values: unknown[]): void => {} };
  logConsoleErrors({ ...silentLog, error: (_fields, message) => lines.push(message) }, output);
  output.error('E', { code: 5 });
  expect(lines).toEqual(['E { code: 5 }']);
});
