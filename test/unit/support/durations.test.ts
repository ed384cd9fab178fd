import { expect, test } from 'vitest';
import { maskDurations } from '../../support/durations.ts';

const MICROSECONDS = '972.392µs';

test.each(['5s', '1m2.5s', '3.1 ms', '800ns', MICROSECONDS, Buffer.from(MICROSECONDS).toString('latin1')])(
  'masks %s',
  (duration) => expect(maskDurations(`{"took":"${duration}"}`)).toBe('{"took":"TIME"}'),
);

test('leaves other numbers alone', () => {
  expect(maskDurations('3 servers on k8s at revision 12')).toBe('3 servers on k8s at revision 12');
});
