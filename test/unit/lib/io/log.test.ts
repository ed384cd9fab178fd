import { expect, test } from 'vitest';
import { isLogged, logTo, silentLog } from '../../../../src/lib/io/log.ts';

test('says which levels are logged', () => {
  const log = logTo(() => undefined, 'info');
  expect([isLogged(log, 'debug'), isLogged(log, 'info'), isLogged(log, 'error')]).toEqual([
    false,
    true,
    true,
  ]);
  expect(isLogged(silentLog, 'error')).toBe(false);
});
