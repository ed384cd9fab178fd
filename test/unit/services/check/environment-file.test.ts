import { expect, test } from 'vitest';
import { parseEnvironmentFile } from '../../../../src/services/check/environment-file.ts';

test.each([
  ['A=1\n# B=2\n; C=3\n\n  D = two words  \nA=4', { A: '4', D: 'two words' }],
  ['A="-f /etc/a" \nB=\'$x \\n\'\nC="a\\"b\\$c\\d"', { A: '-f /etc/a', B: '$x \\n', C: 'a"b$c\\d' }],
  ['A="one\ntwo"\nB=one\\\ntwo\r\nC=', { A: 'one\ntwo', B: 'onetwo', C: '' }],
  ['A=-g "x" # text\nexport B=1\nnothing\nC=$A', { A: '-g "x" # text', C: '$A' }],
])('reads %j as systemd does', (text, variables) => {
  expect(parseEnvironmentFile(text)).toEqual(variables);
});
