// biome-ignore-all lint/suspicious/noTemplateCurlyInString: services write variables like this
import { expect, test } from 'vitest';
import { hideSecrets } from '../../../../src/services/check/secrets.ts';

const SECRETS = {
  PIN: '1234',
  KEY: 's3cr.t+(key)',
  OPTIONS: '-f /etc/lb/conf.d -a password1',
  DIR: '/etc/lb',
};

test.each([
  ["bad '1234', line 12345", "bad '${PIN}', line 12345"],
  ['xs3cr.t+(key)x', 'x${KEY}x'],
  ['/etc/lb/conf.d/a.cfg: password1', '/etc/lb/conf.d/a.cfg: ${OPTIONS}'],
])('%s becomes %s', (output, shown) => {
  expect(hideSecrets(output, SECRETS, 'lb -c /etc/lb/lb.cfg')).toBe(shown);
});
