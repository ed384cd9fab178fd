import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { describe, expect, onTestFinished, test } from 'vitest';
import { socketOwner } from '../../../../src/lib/linux/socket-owner.ts';
import { claimPort } from '../../../support/daemon.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);

const OWN = { kind: 'local', uid: process.getuid?.() };

/** The server's end of the connection that `dial` makes. */
async function accepted(host: string, dial: (port: number) => void): Promise<Socket> {
  const server = createServer({ allowHalfOpen: true }).listen(0, host);
  await once(server, 'listening');
  dial((server.address() as AddressInfo).port);
  const [socket] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => {
    socket.end();
    server.close();
  });
  return socket;
}

describe.runIf(process.platform === 'linux')('the account of a local client', () => {
  const withIpv6 = [
    ['::1', '::1'],
    ['::', '127.0.0.1'],
    ['127.0.0.1', '::ffff:127.0.0.1'],
  ];
  test.each([['127.0.0.2', '127.0.0.2'], ...(hasIpv6 ? withIpv6 : [])])(
    'is found on %s, called as %s',
    async (host, to) => {
      expect(socketOwner(await accepted(host, (port) => connect(port, to)))).toEqual(OWN);
    },
  );

  test.runIf(process.getuid?.() === 0)('is that of the client, not of the server', async () => {
    const script = (port: number) => `process.setuid(1234); net.connect(${port}, '127.0.0.1')`;
    const socket = await accepted('127.0.0.1', (port) => spawn(process.execPath, ['-e', script(port)]));
    expect(socketOwner(socket)).toEqual({ kind: 'local', uid: 1234 });
  });

  test('is unknown once the client has closed its socket', async () => {
    const socket = await accepted('127.0.0.1', (port) => {
      const client = connect(port, '127.0.0.1', () => client.destroy());
    });
    await once(socket.resume(), 'end');
    expect(socketOwner(socket).kind).toBe('unknown');
  });

  test('is found if the client has only stopped sending', async () => {
    const socket = await accepted('127.0.0.1', (port) => connect(port, '127.0.0.1').end());
    await once(socket.resume(), 'end');
    expect(socketOwner(socket)).toEqual(OWN);
  });

  test('is not that of a later client that uses the same port', async () => {
    const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    // An ephemeral port may be shared with other connections, and then can't be bound again.
    const from = { localAddress: '127.0.0.3', localPort: await claimPort() };
    const to = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, ...from };
    const first = connect(to);
    const [[old]] = (await Promise.all([once(server, 'connection'), once(first, 'connect')])) as [
      [Socket],
      unknown,
    ];
    await once(first.resetAndDestroy(), 'close');
    const second = connect(to);
    const [current] = (await once(server, 'connection')) as [Socket];
    expect([old.destroyed, socketOwner(old).kind, socketOwner(current)]).toEqual([false, 'unknown', OWN]);
    for (const socket of [old, current, second]) socket.destroy();
    server.close();
  });
});
