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
    "confetctl rollback --revision 7 /app/web/ '/tls/a b' top",
  ]);
});

test('names any number of prefixes, and the set of templates, in one command', () => {
  const keys = 'abcdefghijkl'.split('');
  expect(commands(...keys, '/_templates/prod/a', '/_templates/prod/b/c')).toEqual([
    `confetctl rollback --revision 7 ${keys.join(' ')} /_templates/prod/`,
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
