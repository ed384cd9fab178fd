import { expect, test } from 'vitest';
import { undoAdvice } from '../../../../../../../src/cli/confetctl/commands/keys/apply/undo.ts';

const LOCAL = {
  endpoints: ['127.0.0.1:2379'],
  cacert: '',
  cert: '',
  key: '',
  user: '',
  'insecure-skip-tls-verify': false,
};

const commands = (...keys: readonly string[]) =>
  undoAdvice(
    keys.map((key) => Buffer.from(key)),
    7,
    LOCAL,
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

test('connects as the failed command did, but shows no password', () => {
  const connection = {
    ...LOCAL,
    endpoints: ['https://a:1', 'https://b:1'],
    cacert: 'my ca',
    user: 'ci:hunter2',
  };
  expect(undoAdvice([Buffer.from('/a')], 7, connection)).toContain(
    "confetctl --endpoints=https://a:1,https://b:1 '--cacert=my ca' --user=ci rollback --revision 7 /a",
  );
});
