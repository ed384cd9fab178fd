import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { issue } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { claimPort, eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { peer, peers } from '../../support/peers.ts';
import { connectTls } from '../services/tls.ts';
import { Reader } from './reader.ts';

const DOMAIN = 'localhost';

/** A host with the page's files, and the ports that they have got. */
async function openHost() {
  const reader = await Reader.open('certificates: Get certificates by ACME', [8080, 8443]);
  chmodSync(reader.directory, 0o755);
  const portIn = (label: string): number => Number(/listen (\d+)/.exec(reader.block(label))?.[1]);
  return { reader, http: portIn('nginx.conf'), https: portIn('templates/site.conf.hbs') };
}

/** Stands in for a name with several addresses: passes connections to the ports in turn. */
async function startRoundRobin(ports: readonly number[]) {
  const reached: number[] = [];
  const port = await claimPort();
  const server = createServer((client) => {
    const next = ports[reached.length % ports.length] ?? 0;
    reached.push(next);
    pipeline(client, connect(next, '127.0.0.1'), client, () => {});
  }).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { port, reached };
}

/** Starts an ACME server that sends its challenges to a port. Returns the variables that make certbot use it. */
async function startPebble(httpPort: number) {
  const directory = scratch();
  const listenAddress = `127.0.0.1:${await claimPort()}`;
  const { crt, key } = await issue('pebble', { hosts: ['127.0.0.1'] });
  const settings = { listenAddress, httpPort, certificate: 'pebble.crt', privateKey: 'pebble.key' };
  writeFiles(directory, {
    'pebble.crt': crt,
    'pebble.key': key,
    'pebble.json': JSON.stringify({ pebble: settings }),
    'letsencrypt/cli.ini': [
      `server = https://${listenAddress}/dir`,
      ...['config', 'work', 'logs'].map((name) => `${name}-dir = ${directory}/${name}`),
      ...['agree-tos', 'register-unsafely-without-email', 'non-interactive'].map((name) => `${name} = true`),
    ].join('\n'),
  });
  const env = { PEBBLE_VA_NOSLEEP: '1', PEBBLE_WFE_NONCEREJECT: '0', PEBBLE_AUTHZREUSE: '0' };
  const pebble = new Child(peer('pebble') ?? '', ['-config', 'pebble.json'], { cwd: directory, env });
  onTestFinished(async () => {
    await pebble.end('SIGKILL');
  });
  await pebble.printed('ACME directory available');
  return { XDG_CONFIG_HOME: directory, REQUESTS_CA_BUNDLE: join(directory, 'pebble.crt'), no_proxy: '*' };
}

async function presented(port: number): Promise<string> {
  const socket = connectTls(port);
  try {
    await once(socket, 'secureConnect');
    return socket.getPeerCertificate().fingerprint256;
  } finally {
    socket.destroy();
  }
}

test.skipIf(!peers('nginx', 'pebble', 'certbot'))(
  'two load balancers answer the challenges, and present the certificate and its renewal',
  { timeout: 300_000 },
  async () => {
    const hosts = [await openHost(), await openHost()] as const;
    const [{ reader }, second] = hosts;
    const daemon = await reader.startDaemon(['--confdir', '.', '--name', 'lb1']);
    const flags = [
      '--node',
      daemon.url,
      '--name',
      'lb2',
      '--confdir',
      '.',
      '--state-dir',
      'state',
      '--watch',
    ];
    const other = spawnConfetd(['etcdv3', ...flags], { cwd: second.reader.directory });
    onTestFinished(async () => {
      await other.end('SIGTERM');
    });
    for (const host of hosts) {
      host.reader.stopServiceAfterTest();
      await host.reader.follow('start');
    }
    await eventually(async () => {
      const { stdout } = await daemon.confetctl('status');
      expect(stdout).toContain('lb1');
      expect(stdout).toContain('lb2');
    });
    const { port, reached } = await startRoundRobin(hosts.map(({ http }) => http));
    const env = { ...(await startPebble(port)), DOMAIN };

    const served = new Set<string>();
    for (const command of [
      reader.block('issue'),
      `${reader.inline('certbot renew')} --force-renewal --no-random-sleep-on-renew`,
    ]) {
      const { code, stdout, stderr } = await reader.run(command, env, 120_000);
      // certbot only reports a hook that has failed or written a warning.
      expect({ code, output: stdout + stderr }).toEqual({
        code: 0,
        output: expect.not.stringMatching(/error code|error output/),
      });
      const issued = readFileSync(`${env.XDG_CONFIG_HOME}/config/live/${DOMAIN}/cert.pem`);
      const { fingerprint256 } = new X509Certificate(issued);
      served.add(fingerprint256);
      for (const host of hosts) {
        await eventually(async () => expect(await presented(host.https)).toBe(fingerprint256));
        expect(readdirSync(join(host.reader.directory, 'acme'))).toEqual([]);
      }
    }
    await eventually(() => reader.follow('status'));
    expect(served.size).toBe(2);
    expect(new Set(reached).size).toBe(2);

    // Tokens are random, so the hooks are also run with one that begins with a dash.
    const token = { CERTBOT_TOKEN: '-x_9', CERTBOT_VALIDATION: '-x_9.abc' };
    const hook = (name: string) =>
      reader.run(
        new RegExp(`--manual-${name}-hook '(.*)'`).exec(reader.block('issue'))?.[1] ?? 'false',
        token,
      );
    expect(await hook('auth')).toMatchObject({ code: 0, stderr: '' });
    for (const { http } of hosts) {
      const response = await fetch(`http://127.0.0.1:${http}/.well-known/acme-challenge/-x_9`);
      expect((await response.text()).trim()).toBe('-x_9.abc');
    }
    expect(await hook('cleanup')).toMatchObject({ code: 0, stderr: '' });
    expect(await daemon.confetctl('status')).toMatchObject({ code: 0 });
  },
);
