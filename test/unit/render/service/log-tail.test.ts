import { expect, test } from 'vitest';
import { markLogEnd } from '../../../../src/render/service/log-tail.js';
import { webSpec } from './fake-web-server.js';
import { SimulatedHost } from './simulated-host.js';

test('a line that a service repeats is shown once, with its last time', async () => {
  const host = new SimulatedHost();
  const logFile = '/var/log/web.log';
  host.texts.set(logFile, 'old\n');
  const readLogTail = await markLogEnd({ ...webSpec, logFile }, host);
  host.texts.set(
    logFile,
    'old\n2026/12/23 16:38:49 [emerg] port 80 is taken\n2026/12/23 16:38:50 [emerg] port 80 is taken\n2026/12/23 16:38:50 [emerg] port 81 is taken\n',
  );
  expect(await readLogTail()).toBe(
    '2026/12/23 16:38:50 [emerg] port 80 is taken\n2026/12/23 16:38:50 [emerg] port 81 is taken',
  );
});
