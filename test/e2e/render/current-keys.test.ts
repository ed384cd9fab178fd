import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../support/child.js';
import {
  claimPort,
  eventually,
  runConfetctl,
  scratch,
  waitForFile,
  writeFiles,
} from '../../support/daemon.js';
import { type RealEtcd, startEtcd } from '../../support/etcd.js';
import { NIGHTLY } from '../../support/nightly.js';
import { peer } from '../../support/peers.js';
import { CONFETD } from '../../support/programs.js';

async function ctl(endpoint: string, ...args: string[]): Promise<void> {
  expect(await runConfetctl(['--endpoints', endpoint, ...args])).toMatchObject({ code: 0 });
}

function spawn(cwd: string, [program = '', ...args]: readonly string[]): Child {
  const child = new Child(program, args, { cwd });
  onTestFinished(async () => void (await child.end('SIGKILL')));
  return child;
}

/** An etcd, and a host with a file and two hooks. The keys of the second hook never change. */
async function setUp() {
  const etcd = await startEtcd('--heartbeat-interval', '10', '--election-timeout', '100');
  onTestFinished(() => etcd.stop());
  await ctl(etcd.endpoint, 'put', '/a/v', 'old');
  const cwd = scratch();
  const hook = (key: string) =>
    `[[hook]]\nkeys = ["/${key}"]\ncommand = 'echo "$CONFETD_VALUE:$CONFETD_GAP" >> ${cwd}/${key}.log'\n`;
  writeFiles(cwd, {
    'templates/v.tmpl': '{{getv "/a/v"}}',
    'conf.d/v.toml': `[template]\nsrc = "v.tmpl"\ndest = "${cwd}/v"\nkeys = ["/a"]\n`,
    'conf.d/hooks.toml': `${hook('a')}once = "cluster"\n${hook('b')}`,
  });
  let daemon: Child;
  const start = (args: readonly string[], wrapper: readonly string[] = []): Child => {
    const flags = ['--backend=etcdv3', '--watch', `--confdir=${cwd}`, `--state-dir=${cwd}/state`];
    daemon = spawn(cwd, [...wrapper, ...CONFETD, ...flags, ...args]);
    return daemon;
  };
  const shows = (name: string, text: string, timeoutMs = 20_000) =>
    waitForFile(join(cwd, name), (content) => content.includes(text), {
      timeoutMs,
      what: () => daemon.output,
    });
  return { etcd, cwd, start, shows };
}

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

describe.skipIf(!peer('etcd') || !peer('etcdutl'))('with a real etcd', { timeout: 90_000 }, () => {
  test.each([
    ['stopped', []],
    ['running', ['--bump-revision=1000', '--mark-compacted']],
  ])(
    'a restore that has passed the old revision is noticed by a daemon that was %s',
    async (state, flags) => {
      const { etcd, cwd, start, shows } = await setUp();
      const args = ['--node', etcd.endpoint];
      let daemon = start(args);
      await shows('state/hooks.json', '"/a"');
      await ctl(etcd.endpoint, 'snapshot', 'save', `${cwd}/backup`);
      await ctl(etcd.endpoint, 'put', '/a/lost', 'x');
      await ctl(etcd.endpoint, 'put', '/a/v', 'new');
      await Promise.all([shows('v', 'new'), shows('a.log', 'new:'), shows('state/hooks.json', '"/b"')]);
      if (state === 'stopped') await daemon.end('SIGTERM');

      await etcd.kill();
      rmSync(etcd.dataDir, { recursive: true });
      const url = `http://127.0.0.1:${etcd.peerPort}`;
      const member = [
        `--initial-cluster=default=${url}`,
        `--initial-advertise-peer-urls=${url}`,
        '--initial-cluster-token=first',
      ];
      const restore = ['snapshot', 'restore', `${cwd}/backup`, '--data-dir', etcd.dataDir];
      expect(await run(peer('etcdutl') ?? '', [...restore, ...member, ...flags])).toMatchObject({ code: 0 });
      await etcd.restart();
      if (state === 'stopped') {
        for (let n = 0; n < 40; n++)
          await fetch(`http://${etcd.endpoint}/v3/kv/put`, {
            method: 'POST',
            body: JSON.stringify({ key: btoa('/other') }),
          });
        daemon = start(args);
      }
      await Promise.all([shows('a.log', ':replaced'), shows('b.log', ':replaced')]);
      await eventually(() => expect(daemon.output).toContain('lost data since the file was rendered'));
      expect(readFileSync(`${cwd}/v`, 'utf8')).toBe('new');
      await runConfetctl(['render', 'accept', '--all']);
      await shows('v', 'old');

      // The same restore isn't reported again.
      await daemon.end('SIGTERM');
      await ctl(etcd.endpoint, 'put', '/a/v', 'later');
      start(args);
      await shows('v', 'later');
      expect((await shows('a.log', 'later:')).match(/replaced/g)).toHaveLength(1);
    },
  );

  test.skipIf(!NIGHTLY || !peer('nginx'))(
    'watches that fall silent behind nginx are opened again',
    async () => {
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
    },
  );

  test.skipIf(!NIGHTLY || !peer('dnsmasq') || process.getuid?.() !== 0).each(['record', 'name'])(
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
