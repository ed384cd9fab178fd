import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';

/** The default URLs, from which the cluster ID follows. */
const advertise = { client: 'http://localhost:2379', peer: 'http://localhost:2380' };

test('two installations with default settings give the same change different IDs', async () => {
  const ids: unknown[] = [];
  const receiver = createServer(({ headers }, response) => {
    ids.push(headers['idempotency-key']);
    response.end();
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => receiver.close().closeAllConnections());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;

  const install = async (): Promise<void> => {
    const cwd = scratch();
    writeFiles(cwd, { 'conf.d/h.toml': `[[hook]]\nkeys = ["/h"]\nurl = "${url}"\n` });
    const daemon = await Daemon.start({ cwd, advertise, args: ['--confdir', cwd] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    expect(await daemon.confetctl('put', '--wait', '/h', 'v')).toMatchObject({ code: 0 });
  };
  await Promise.all([install(), install()]);
  expect([ids.length, new Set(ids).size]).toEqual([2, 2]);
});
