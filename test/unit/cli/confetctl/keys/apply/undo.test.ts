import { expect, test } from 'vitest';
import { undoAdvice } from '../../../../../../src/cli/confetctl/keys/apply/undo.js';

const commands = (...keys: readonly string[]) =>
  undoAdvice(
    keys.map((key) => Buffer.from(key)),
    7,
  )
    .split('\n')
    .slice(1)
    .map((line) => line.trim());

test('rolls back the longest common directory under each top-level one, never all keys', () => {
  expect(commands('/app/web/a1', '/tls/a b', '/app/web/a2/x', '/app/web/a3', 'top')).toEqual([
    'confetctl rollback --revision 7 /app/web/',
    "confetctl rollback --revision 7 '/tls/a b'",
    'confetctl rollback --revision 7 top',
  ]);
});

test('lists at most ten commands', () => {
  expect(commands(...'abcdefghijkl'.split('')).slice(9)).toEqual([
    'confetctl rollback --revision 7 j',
    'and so on for 2 more prefixes',
  ]);
});
