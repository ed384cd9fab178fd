import { expect, test } from 'vitest';
import { formatList } from '../../../../src/ui/model/text.js';

test('a long list of names is abbreviated', () => {
  expect([formatList(['a']), formatList(['a', 'b']), formatList(['a', 'b', 'c', 'd', 'e'])]).toEqual([
    'a',
    'a and b',
    'a, b, c and 2 more',
  ]);
});
