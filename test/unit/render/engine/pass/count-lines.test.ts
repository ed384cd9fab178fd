import { expect, it } from 'vitest';
import { countLines } from '../../../../../src/render/engine/pass/count-lines.js';

const count = (before: string | undefined, after: string | undefined) =>
  countLines(
    before === undefined ? undefined : Buffer.from(before),
    after === undefined ? undefined : Buffer.from(after),
  );

it('counts lines that only one text has, as often as it has them', () => {
  expect(count('a\nb\nb\n', 'b\na\nc\n')).toEqual({ added: 1, removed: 1 });
  expect(count(undefined, 'a\nb')).toEqual({ added: 2, removed: 0 });
  expect(count('a\n', undefined)).toEqual({ added: 0, removed: 1 });
  expect(count('a\n', 'a')).toEqual({ added: 0, removed: 0 });
  expect(count('a'.repeat(3 * 1024 * 1024), '')).toBeUndefined();
});
