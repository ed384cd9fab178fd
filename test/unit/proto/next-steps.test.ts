import { expect, test } from 'vitest';
import { commandLine } from '../../../src/proto/next-steps.ts';

test('a step from another host can name no other command, and pass no flag', () => {
  expect(commandLine({ text: '', command: 'del', operands: ['/a'] })).toBeUndefined();
  expect(commandLine({ text: '', command: 'rollback', operands: ['/a b', '--help'], revision: 3 })).toBe(
    "confetctl rollback --revision 3 -- '/a b' --help",
  );
});
