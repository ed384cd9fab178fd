import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { logConsoleErrors } from '../../../../src/lib/log/log.js';

test('what a library prints is logged, except for the full disk that the store reports itself', () => {
  const lines: string[] = [];
  let printed = '';
  const output = { error: (..._values: unknown[]): void => {} };
  const stderr = {
    write: (text: string) => {
      printed += text;
    },
  };
  logConsoleErrors({ ...silentLog, error: (_fields, message) => lines.push(message) }, output, stderr);
  output.error('E', { code: 5 });
  output.error(Object.assign(new Error('No space left on device'), { code: 28 }));
  expect([lines, printed]).toEqual([['E { code: 5 }'], '\n']);
});
