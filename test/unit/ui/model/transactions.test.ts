import { expect, test } from 'vitest';
import { commonDirectory, netChanges } from '../../../../src/ui/model/transactions.ts';

test('the common directory of keys ends at a slash', () => {
  expect(commonDirectory(['/web/ab', '/web/a/c', '/web/aa'])).toBe('/web/');
  expect(commonDirectory(['/web/a', '/web'])).toBe('/');
  expect(commonDirectory(['/a', 'a'])).toBe('');
});

test('the changes of a key add up to one, also if it has its first value again, perhaps with another lease', () => {
  const change = (key: string, revision: number, previous?: string, value?: string) =>
    ({ key, revision, previous, value, kind: 'put', at: undefined, author: undefined, message: '' }) as const;
  const changes = [
    change('/a', 5, '2', '3'),
    change('/b', 4, 'x'),
    change('/b', 3, undefined, 'x'),
    change('/a', 2, '1', '2'),
  ];
  expect(netChanges(changes)).toEqual([change('/a', 5, '1', '3'), change('/b', 4)]);
});
