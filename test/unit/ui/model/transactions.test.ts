import { expect, test } from 'vitest';
import { commonDirectory } from '../../../../src/ui/model/transactions.js';

test('the common directory of keys ends at a slash', () => {
  expect(commonDirectory(['/web/ab', '/web/a/c', '/web/aa'])).toBe('/web/');
  expect(commonDirectory(['/web/a', '/web'])).toBe('/');
  expect(commonDirectory(['/a', 'a'])).toBe('');
});
