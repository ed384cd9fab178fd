import { expect, test } from 'vitest';
import { withoutTakeover } from '../../../../../../src/services/drivers/haproxy/configuration/command-line.ts';

test('a command line that is run again names no earlier process', () => {
  const argv = 'haproxy -sf 7 8 -x sockpair@4 -W -f a.cfg -st 9 -- b.cfg'.split(' ');
  expect(withoutTakeover(argv)).toEqual(['haproxy', '-W', '-f', 'a.cfg', '--', 'b.cfg']);
  expect(withoutTakeover([])).toBeUndefined();
});
