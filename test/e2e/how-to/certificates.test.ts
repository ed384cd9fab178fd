import { expect, test } from 'vitest';
import { peers } from '../../support/peers.ts';
import { Reader } from './reader.ts';

test.skipIf(!peers('nginx'))('nginx presents the first certificate, and then the renewed one', async () => {
  const reader = await Reader.open('certificates: Store and renew a certificate', [8443]);
  const daemon = await reader.startDaemon();
  reader.stopServiceAfterTest();
  const response = async () => (await reader.run(reader.block('request'))).stdout;

  expect(await reader.run(reader.block('issue'))).toMatchObject({ code: 0 });
  await reader.follow('store');
  await reader.follow('start');
  await expect.poll(response).toBe('ok\n');
  await reader.follow('request');

  // curl trusts only the newest certificate.
  expect(await reader.run(reader.block('issue'))).toMatchObject({ code: 0 });
  await reader.follow('renew');
  await expect.poll(response).toBe('ok\n');
  expect(await reader.run(reader.inline('confetctl status'))).toMatchObject({ code: 0 });
  expect(daemon.process.output).not.toContain('PRIVATE KEY');
});
