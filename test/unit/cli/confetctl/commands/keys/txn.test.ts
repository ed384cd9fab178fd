import { expect, test } from 'vitest';
import { parseCompare } from '../../../../../../src/cli/confetctl/commands/keys/txn.ts';

test.each([
  ['mod("k") > "0"', { target: 2, result: 1, targetUnion: { $case: 'modRevision', value: 0 } }],
  [
    'value("k") != "x y"',
    { target: 3, result: 3, targetUnion: { $case: 'value', value: Buffer.from('x y') } },
  ],
  ['c(`k`) < "4"', { target: 1, result: 2 }],
  ['ver("k") = "1"', { target: 0, result: 0 }],
  ['lease("k") = "ff"', { target: 4, targetUnion: { $case: 'lease', value: 255n } }],
])('parses the comparison %s', (line, compare) =>
  expect(parseCompare(line)).toMatchObject({ ...compare, key: Buffer.from('k') }),
);

test.each([
  'bogus',
  'mod(k) > "0"',
  'mod("k") ? "0"',
  'mod("k") constructor "0"',
  'mod("k") > 0',
  'x("k") = "0"',
  'mod("\\q") > "0"',
  'lease("k") = "zz"',
])('%s is malformed, and the error quotes it', (line) => {
  expect(() => parseCompare(line)).toThrow(
    expect.objectContaining({ exitCode: 3, message: expect.stringContaining(line) }),
  );
});
