import { expect, test } from 'vitest';
import { formatList, shortPath } from '../../../../src/ui/model/text.ts';

test('a long list of names is abbreviated', () => {
  expect([formatList(['a']), formatList(['a', 'b']), formatList(['a', 'b', 'c', 'd', 'e'])]).toEqual([
    'a',
    'a and b',
    'a, b, c and 2 more',
  ]);
});

test('a long path loses its first directories, but never its name', () => {
  expect(shortPath('/etc/nginx/nginx.conf')).toBe('/etc/nginx/nginx.conf');
  expect(shortPath(`/home/${'a'.repeat(40)}/out/nginx.conf`)).toBe('…/out/nginx.conf');
  expect(shortPath(`/etc/${'a'.repeat(50)}`)).toBe(`…/${'a'.repeat(50)}`);
});
