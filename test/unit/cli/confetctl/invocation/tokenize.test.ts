import { expect, test } from 'vitest';
import { tokenize } from '../../../../../src/cli/confetctl/invocation/tokenize.ts';

test('splits a line into quoted, escaped and plain words', () => {
  expect(tokenize(`put "a \\"b\\"\\n" 'c d' e=f --prev-kv`).map(String)).toEqual([
    'put',
    'a "b"\n',
    'c d',
    'e=f',
    '--prev-kv',
  ]);
});
