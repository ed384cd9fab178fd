import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ctl, setUp, spawn } from '../../../e2e/render/etcd-host.ts';
import { claimPort, eventually, writeFiles } from '../../../support/daemon.ts';
import type { RealEtcd } from '../../../support/etcd.ts';
import { peer } from '../../../support/peers.ts';

/** Forwards connections to etcd. */
async function forward(etcd: RealEtcd, host: string, port: number) {
  const sockets: Socket[] = [];
  const server = createServer((client) => {
    const upstream = connect(Number(etcd.endpoint.split(':')[1]), '127.0.0.1');
    for (const socket of [client, upstream]) sockets.push(socket.on('error', () => {}));
    client.pipe(upstream).pipe(client);
  });
  await once(server.listen(port, host), 'listening');
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(close);
  const silence = (): void => {
    for (const socket of sockets) socket.unpipe();
  };
  return { close, silence };
}

describe.skipIf(!peer('etcd'))('with a real etcd', { timeout: 90_000 }, () => {
  test.skipIf(!peer('nginx'))('watches that fall silent behind nginx are opened again', async () => {
    const { etcd, cwd, start, shows } = await setUp();
    const [front, back] = [await claimPort(), await claimPort()];
    const firewall = await forward(etcd, '127.0.0.1', back);
    writeFiles(cwd, {
      'nginx.conf': `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
        http { access_log off; client_body_timeout 1h; grpc_read_timeout 1h; grpc_send_timeout 1h;
          server { listen 127.0.0.1:${front} http2; location / { grpc_pass 127.0.0.1:${back}; } } }`,
    });
    spawn(cwd, [peer('nginx') ?? '', '-p', cwd, '-c', 'nginx.conf']);
    start(['--node', `127.0.0.1:${front}`]);
    await Promise.all([shows('v', 'old'), shows('state/hooks.json', '"/a"')]);
    await eventually(() => ctl(etcd.endpoint, 'put', '--wait', '/a/v', 'watched'));
    firewall.silence();
    await ctl(etcd.endpoint, 'put', '/a/v', 'new');
    await shows('v', 'new', 30_000);
    await shows('a.log', 'new:\n');
    await ctl(etcd.endpoint, 'put', '--wait', '/a/v', 'answered');
  });

  test.skipIf(!peer('dnsmasq') || process.getuid?.() !== 0).each(['record', 'name'])(
    'a daemon waits for DNS, and follows a changed %s',
    async (kind) => {
      const { etcd, cwd, start, shows } = await setUp();
      const port = await claimPort();
      const server = `127.53.${port >> 8}.${port & 255}`;
      const serveDns = (n: number) =>
        spawn(cwd, [
          ...[peer('dnsmasq') ?? '', '-d', '-C', '/dev/null', '-R', '-z', '-a', server, '--local=/test/'],
          `--host-record=etcd.test,etcd${n}.test,127.0.0.${n}`,
          `--srv-host=_etcd._tcp.test,etcd${n}.test,${port}`,
        ]);
      writeFiles(cwd, { 'resolv.conf': `nameserver ${server}\n` });
      const first = await forward(etcd, '127.0.0.2', port);
      await forward(etcd, '127.0.0.3', port);
      const daemon = start(
        [kind === 'record' ? '--srv-record=_etcd._tcp.test' : `--node=etcd.test:${port}`],
        ['unshare', '-m', 'sh', '-c', 'mount --bind resolv.conf /etc/resolv.conf && exec "$@"', 'sh'],
      );
      await eventually(() => expect(daemon.output).toMatch(/Cannot get nodes|can't connect/));
      const dns = serveDns(2);
      await shows('v', 'old');
      first.close();
      // The daemon must get the dead address from DNS at least once more.
      await new Promise((resolve) => setTimeout(resolve, 3_000));
      await dns.end('SIGKILL');
      serveDns(3);
      await ctl(etcd.endpoint, 'put', '/a/v', 'new');
      await shows('v', 'new', 10_000);
    },
  );
});
