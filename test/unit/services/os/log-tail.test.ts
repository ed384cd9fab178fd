import { expect, test } from 'vitest';
import { markLogEnd } from '../../../../src/services/os/log-tail.ts';
import { webSpec } from '../fake-web-server.ts';
import { SimulatedHost } from '../simulated-host.ts';

test('a line that a service repeats is shown once, with its last time', async () => {
  const host = new SimulatedHost();
  const logFile = '/var/log/web.log';
  host.texts.set(logFile, 'old\n');
  const tail = await markLogEnd({ ...webSpec, logFile }, host);
  host.texts.set(
    logFile,
    'old\n2026/12/23 16:38:49 [emerg] port 80 is taken\n2026/12/23 16:38:50 [emerg] port 80 is taken\n2026/12/23 16:38:50 [emerg] port 81 is taken\n',
  );
  expect(await tail.read(false)).toBe(
    '2026/12/23 16:38:50 [emerg] port 80 is taken\n2026/12/23 16:38:50 [emerg] port 81 is taken',
  );
});

test('the first line of a long entry is kept', async () => {
  const host = new SimulatedHost();
  const logFile = '/var/log/web.log';
  const tail = await markLogEnd({ ...webSpec, logFile }, host);
  const paths = Array.from({ length: 30 }, (_, index) => `\tno file ${index}\n`);
  host.texts.set(logFile, `module not found:\n${paths.join('')}`);
  expect(await tail.read(false)).toMatch(/^module not found:\n\tno file 0\n/);
});
