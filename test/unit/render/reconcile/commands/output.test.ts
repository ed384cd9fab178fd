import { expect, test } from 'vitest';
import { lastLines } from '../../../../../src/render/reconcile/commands/output.js';

test('the output of HAProxy begins with its reason, not with its version', () => {
  const alert = "[ALERT]    (71) : config : Proxy 'web': unable to find required default_backend: 'app'.";
  const output = `[NOTICE]   (71) : haproxy version is 3.4.7-1
[NOTICE]   (71) : path to executable is /usr/sbin/haproxy
${alert}
`;
  expect(lastLines(output)).toBe(alert);
});
