// A company's host has a proxy in its environment, a CA of its own in /etc/ssl/certs, and accounts without root.
// confetd must do there what confd, etcdctl and curl do.
import { once } from 'node:events';
import { chmodSync, chownSync, copyFileSync, cpSync, mkdirSync, readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { type Issued, issue } from '../../support/certificates.ts';
import { run } from '../../support/child.ts';
import { claimPort, Daemon, directoryWith, withArguments, writeFiles } from '../../support/daemon.ts';
import { startConsul } from '../../support/hashicorp.ts';
import { canEnterMachine, scriptFor } from '../../support/new-machine.ts';
import { confd, hashicorp, peer } from '../../support/peers.ts';
import { CONFETCTL, CONFETD, type CommandLine } from '../../support/programs.ts';
import { expectShown } from '../../support/shown-output.ts';
import { Page } from '../operations/lan.ts';

const CONFD = confd();
const CONSUL = hashicorp('consul');
const ETCDCTL = peer('etcdctl');
/** Only the proxy can reach this name. */
const RECEIVER = 'hooks.company.test';

/** Runs a command in /mnt/home as `nobody`. The first two arguments are the directory for /mnt, and the checkout. */
const ENTER = `mount --bind "$1" /mnt
mount --bind "$2" /mnt/repo
mount --bind /mnt/certs /etc/ssl/certs
cd /mnt/home
shift 2
exec setpriv --reuid=65534 --regid=65534 --clear-groups env -i HOME=/mnt/home PATH=/mnt/bin:/usr/bin:/bin:/usr/sbin "$@"`;

/** Returns the account's home directory, which has the samples, and the words that run a command on the host. */
function createHost(ca: Issued, proxy: string) {
  const scripts = {
    'bin/confetd': scriptFor(CONFETD),
    'bin/confetctl': scriptFor(CONFETCTL),
    'bin/npx': '#!/bin/sh\nexec "$@"\n',
  };
  const root = directoryWith({ ...scripts, 'certs/ca-certificates.crt': ca.crt });
  const home = join(root, 'home');
  mkdirSync(join(root, 'repo'));
  for (const name of ['conf.d', 'templates']) cpSync(name, join(home, name), { recursive: true });
  for (const path of ['.', ...Object.keys(scripts)]) chmodSync(join(root, path), 0o755);
  chownSync(home, 65534, 65534);
  // The originals may be in root's home directory.
  for (const [name, path] of Object.entries({ confd: CONFD, etcdctl: ETCDCTL }))
    if (path !== undefined) copyFileSync(path, join(root, 'bin', name));
  const variables = Object.entries({
    http_proxy: proxy,
    https_proxy: proxy,
    no_proxy: '.intranet.test',
  }).flatMap(([name, value]) => [`${name}=${value}`, `${name.toUpperCase()}=${value}`]);
  const enter: CommandLine = [
    'unshare',
    ...['--mount', 'sh', '-ec', ENTER, 'sh', root, resolve('.')],
    ...['CONFETD_RUNTIME_DIR=/mnt/home', ...variables],
  ];
  return { home, enter };
}

async function listen(server: http.Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** Starts a receiver of webhooks, and a proxy that leads only there. Both record their requests. */
async function startProxy({ crt, key }: Issued) {
  const requests: string[] = [];
  const posts: unknown[] = [];
  const receiverPort = await listen(
    https.createServer({ cert: crt, key }, (request, response) => {
      void json(request).then((body) => {
        posts.push(body);
        response.end();
      });
    }),
  );
  const proxy = http.createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    response.writeHead(403).end();
  });
  proxy.on('connect', ({ url }, socket) => {
    requests.push(`CONNECT ${url}`);
    if (url === `${RECEIVER}:443`) {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      pipeline(socket, connect(receiverPort, '127.0.0.1'), socket, () => {});
    } else socket.destroy();
  });
  return { url: `http://127.0.0.1:${await listen(proxy)}`, requests, posts };
}

/** Starts a Consul whose token `root` reads the key /color, and returns its address for TLS. */
async function startSecureConsul({ crt, key }: Issued): Promise<string> {
  const files = directoryWith({ crt, key });
  const port = await claimPort();
  const consul = await startConsul(CONSUL ?? '', [
    `ports { https = ${port} } cert_file = "${files}/crt" key_file = "${files}/key"`,
  ]);
  onTestFinished(async () => {
    await consul.stop();
  });
  await consul.call('PUT', 'kv/color', 'blue');
  return `127.0.0.1:${port}`;
}

test.skipIf(CONSUL === undefined || ETCDCTL === undefined || !canEnterMachine())(
  "the README's commands, Consul over TLS, a webhook and a backup work on a company's host",
  async () => {
    const ca = await issue('Company CA', { ca: true });
    const certificate = await issue('server', { by: ca, hosts: ['127.0.0.1', RECEIVER] });
    const proxy = await startProxy(certificate);
    const { home, enter } = createHost(ca, proxy.url);
    writeFiles(home, {
      'conf.d/releases.toml': `[[hook]]\nkeys = ["/releases"]\nurl = "https://${RECEIVER}/"\n`,
      'consul/conf.d/color.toml':
        '[template]\nsrc = "color.tmpl"\ndest = "/mnt/home/color"\nkeys = ["/color"]\n',
      'consul/templates/color.tmpl': '{{getv "/color"}}',
    });
    const daemon = await Daemon.start({
      program: [...enter, 'confetd'],
      dataDir: 'data',
      args: ['--confdir', '.'],
    });
    onTestFinished(async () => {
      await daemon.stop();
    });
    /** Returns the output of commands that must succeed. */
    const shell = async (commands: string): Promise<string> => {
      const variables = [`ETCDCTL_ENDPOINTS=${daemon.endpoint}`, 'CONSUL_HTTP_TOKEN=root'];
      const bash = ['bash', '-eo', 'pipefail', '-c', `exec 2>&1\n${commands}`];
      const { code, stdout, stderr } = await run(...withArguments(enter, [...variables, ...bash]), {
        timeoutMs: 60_000,
      });
      expect(code, `${commands}\n${stdout}${stderr}`).toBe(0);
      return stdout;
    };

    await shell('confetctl wait --local');
    const readme = new Page('README.md', readFileSync('README.md', 'utf8'));
    for (const label of ['one line', 'one-shot', 'hook'])
      expectShown(await shell(readme.block(label)), readme.outputOf(label));
    for (const client of ['etcdctl', 'confetctl'])
      expect(await shell(`${client} get /services/api/a`)).toBe('/services/api/a\n127.0.0.1:8003\n');

    const consul = await startSecureConsul(certificate);
    // Unlike Go, curl would send a request for a loopback address to the proxy.
    expect(await shell(`curl -sSf --noproxy 127.0.0.1 'https://${consul}/v1/kv/color?raw&token=root'`)).toBe(
      'blue',
    );
    for (const program of CONFD === undefined ? ['confetd'] : ['confd', 'confetd']) {
      await shell(`${program} -onetime -backend consul -scheme https -node ${consul} -confdir consul`);
      expect(await shell('cat color; rm color')).toBe('blue');
    }

    await shell('confetctl snapshot save - | gzip >backup.gz');
    await shell('gunzip backup.gz; confetctl snapshot restore backup --data-dir restored');
    expect(proxy.requests).toEqual([]);

    await shell(`curl -sSf -d '{"key":"curl"}' https://${RECEIVER}/`);
    await shell('confetctl put --wait /releases/shop 2');
    expect(proxy.posts).toMatchObject([{ key: 'curl' }, { key: '/releases/shop', value: '2' }]);
    expect(proxy.requests).toEqual([`CONNECT ${RECEIVER}:443`, `CONNECT ${RECEIVER}:443`]);
  },
);
