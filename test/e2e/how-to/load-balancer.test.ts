import { expect, test } from 'vitest';
import { peers } from '../../support/peers.js';
import { Reader } from './reader.js';

test.skipIf(!peers('haproxy'))('servers get requests by their weights, and none once drained', async () => {
  const reader = await Reader.open('load-balancer', [8080, 8001, 8002]);
  const daemon = await reader.startDaemon();
  reader.stopServiceAfterTest();
  const servers = async () => (await reader.run(reader.block('requests'))).stdout.split('\n').sort().join('');
  const processes = async () => (await reader.run('pgrep -P $(cat haproxy.pid)')).stdout;

  await reader.runWithJobs(reader.block('start'));
  await expect.poll(servers).toBe('aaab');

  expect(await reader.run(reader.block('drain'))).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('drained'),
  });
  expect(await servers()).toBe('bbbb');
  // The worker of the first configuration exits.
  await expect.poll(processes).toMatch(/^\d+\n$/);
  const workers = await processes();

  expect(await reader.run(reader.inline('confetctl del'))).toMatchObject({ code: 0, stderr: '' });
  expect(await servers()).toBe('bbbb');
  expect(await processes(), 'HAProxy was reloaded').toBe(workers);

  const invalid = await daemon.confetctl('put', '--wait', '/web/c', '{"address": "nowhere"}');
  expect(invalid).toMatchObject({ code: 1, stderr: expect.stringContaining('skipped "/web/c"') });
});
