import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NO_TLS } from '../../../support/messages.ts';
import { Certificates } from '../certificates.ts';
import { Harness } from '../harness.ts';
import { LogLines } from '../proxy/harness.ts';

test('a client that cancels its connection attempt is no reason for a warning, but one without TLS is', async () => {
  const certificates = await Certificates.create();
  onTestFinished(() => certificates.remove());
  const { certFile, keyFile } = await certificates.authority('server');
  const tls = { cert: await readFile(certFile), key: await readFile(keyFile), clientCertAuth: false };
  const log = new LogLines();
  const debug = vi.spyOn(log, 'debug');
  const harness = await Harness.start({ log, tls: async () => tls });
  onTestFinished(() => harness.stop());
  const { port } = await harness.api.listen('https://127.0.0.1:0', '');

  await once(connect(port, '127.0.0.1').end().resume(), 'close');
  await expect.poll(() => debug).toHaveBeenCalled();
  expect(log.lines).toEqual([]);

  await expect(fetch(`http://127.0.0.1:${port}/version`)).rejects.toThrow();
  await expect.poll(() => log.lines).toEqual([expect.stringContaining(`the client ${NO_TLS}`)]);
});
