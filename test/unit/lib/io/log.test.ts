import { expect, it } from 'vitest';
import { isLogged, logTo, silentLog } from '../../../../src/lib/io/log.js';

it('says which levels are logged', () => {
  const log = logTo(() => undefined, 'info');
  expect([isLogged(log, 'debug'), isLogged(log, 'info'), isLogged(log, 'error')]).toEqual([
    false,
    true,
    true,
  ]);
  expect(isLogged(silentLog, 'error')).toBe(false);
});
