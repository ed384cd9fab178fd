import { expect, test } from 'vitest';
import * as go from '../engines/gotemplate/support.ts';
import { render } from '../support.ts';

const names = ['0', '2', '10', '01', '1a', 'a'];
const keys = Object.fromEntries(
  names.flatMap((name) => [`/s/${name}`, `/d/${name}/x`].map((key) => [key, name])),
);
const inOrder = `${names.join(' ')} `;

test.each([
  ['s', 'this'],
  ['(gets "/s/*")', 'value'],
  ['(gets "/d/*/x")', 'value'],
  ['(validGets "/s/*" "name")', 'value'],
  ['(safeLs "/s")', 'value'],
  ['(tree "/d")', 'value'],
  ['(ls "/s")', 'this'],
  ['(lsdir "/d")', 'this'],
  ['(validLs "/s")', 'this'],
  ['(validLsdir "/d")', 'this'],
  ['(keys s)', 'this'],
  ['(values s)', 'this'],
])('a loop over %s visits numbers first, in their order', async (list, field) => {
  expect(await render(`{{#each ${list}}}{{${field}}} {{/each}}`, { keys })).toBe(inOrder);
});

test("in Go, only confd's own functions order numbers as text", async () => {
  const loop = (list: string, field: string) => go.render(`{{range ${list}}}{{${field}}} {{end}}`, { keys });
  expect(await loop('validGets "/s/*" "name"', '.Value')).toBe(inOrder);
  expect(await loop('tree "/d"', '.Value')).toBe(inOrder);
  expect(await loop('gets "/s/*"', '.Value')).toBe('0 01 10 1a 2 a ');
  expect(await loop('ls "/s"', '.')).toBe('0 01 10 1a 2 a ');
  expect(await loop('lsdir "/d"', '.')).toBe('0 01 10 1a 2 a ');
});
