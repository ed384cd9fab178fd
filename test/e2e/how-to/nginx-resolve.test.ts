import { mkdirSync, readFileSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { userInfo } from 'node:os';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { newestNginx, peer } from '../../support/peers.ts';
import { mainFile, serve, workersOf } from './nginx-host.ts';
import { Reader } from './reader.ts';

const [nginx = '', dnsmasq = ''] = [newestNginx(), peer('dnsmasq')];

function start(program: string, ...args: string[]): Child {
  const child = new Child(program, args);
  onTestFinished(async () => {
    await child.end('SIGTERM');
  });
  return child;
}

test.skipIf(!nginx || !dnsmasq)('a client keeps its connection while its server is replaced', async () => {
  const etc = scratch();
  const reader = await Reader.open('nginx: Change servers without reloads', [8080, 8001, 53], {
    '/etc/': `${etc}/`,
    '10.0.0.': '127.0.0.',
  });
  const site = reader.block('site');
  const [dnsPort, backPort = 0, port] = [/:(\d+) valid/, /:(\d+) resolve/, /listen (\d+)/].map((pattern) =>
    Number(pattern.exec(site)?.[1]),
  );
  await serve('a', '127.0.0.2', backPort);
  await serve('b', '127.0.0.3', backPort);

  const user = userInfo().username;
  const files = `config_file = "${etc}/dnsmasq.conf", pid_file = "${etc}/dnsmasq.pid", log_file = "${etc}/dnsmasq.log"`;
  mkdirSync(`${etc}/dnsmasq.hosts`);
  writeFiles(etc, {
    'nginx.conf': mainFile(etc, site),
    'dnsmasq.conf': `port=${dnsPort}
listen-address=127.0.0.1
bind-interfaces
no-resolv
user=${user}
pid-file=${etc}/dnsmasq.pid
log-facility=${etc}/dnsmasq.log
${reader.block('dnsmasq')}`,
  });
  writeFiles(reader.directory, {
    'conf.d/servers.toml': reader
      .block('conf.d/servers.toml')
      .replace('"dnsmasq-hosts"', `{ name = "dnsmasq-hosts", user = "${user}", ${files} }`),
  });
  start(dnsmasq, '--keep-in-foreground', '-C', `${etc}/dnsmasq.conf`);
  await expect.poll(() => readFileSync(`${etc}/dnsmasq.log`, 'utf8')).toContain('started');
  const daemon = await reader.startDaemon(['--confdir', '.']);
  await reader.follow('add');
  // The default group of this build doesn't exist on Debian.
  const globals = 'daemon off; user nobody nogroup;';
  start(nginx, '-p', etc, '-e', `${etc}/error.log`, '-c', `${etc}/nginx.conf`, '-g', globals);

  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  const connections = new Set<unknown>();
  const request = (): Promise<string> =>
    new Promise((resolve, reject) => {
      get({ host: '127.0.0.1', port, agent }, (response) => {
        connections.add(response.socket);
        resolve(text(response));
      }).on('error', reject);
    });
  await expect.poll(request).toBe('a');
  const workers = await workersOf(etc);
  connections.clear();

  const responses = [await request()];
  await reader.follow('replace');
  // While nginx has both servers, they alternate.
  await expect.poll(async () => responses.push(await request()) && responses.slice(-3).join('')).toBe('bbb');
  expect(responses.join('')).toMatch(/^[ab]+$/);
  expect([connections.size, await workersOf(etc)]).toEqual([1, workers]);

  const last = await daemon.confetctl('del', '--wait', '/web/b');
  expect(last).toMatchObject({ code: 1, stderr: expect.stringContaining('min_entries') });
});
