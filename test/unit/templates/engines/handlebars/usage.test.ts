import { expect, test } from 'vitest';
import { Usage } from '../../../../../src/templates/engines/handlebars/usage.ts';

test('a use in a partial is found after any number of calls of other partials', () => {
  const [file, other, list] = [new Usage(), new Usage(), new Usage()];
  list.add('loop', './hosts');
  for (const partial of [...Array<Usage>(300).fill(other), list])
    file.addCall({ partial, context: '', named: new Map() });
  expect([file.has('loop', '/hosts'), file.has('print', '/hosts')]).toEqual([true, false]);
});

test('a recursion that keeps renaming a value ends, and hides no use', () => {
  const [file, tree] = [new Usage(), new Usage()];
  tree.add('print', './parent/parent/name');
  tree.addCall({
    partial: tree,
    context: './child',
    named: new Map([
      ['parent', '.'],
      ['left', '.'],
    ]),
  });
  file.addCall({ partial: tree, context: '/top', named: new Map() });
  expect([file.has('print', '/top/name'), file.has('print', '/top/other')]).toEqual([true, false]);
});
