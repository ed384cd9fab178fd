import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.js';
import { claimPort, Daemon, scratch, spawnConfetd, waitForFile, writeFiles } from '../../support/daemon.js';
import { peers } from '../../support/peers.js';
import { Reader } from './reader.js';

const POLL = { timeout: 20_000 };

/** Starts a host with the page's resource and an nginx of its own, which is unhealthy if the backend is `wrong`. */
async function startHost(name: string, resource: string, store: Daemon): Promise<() => string | undefined> {
  const [directory, port] = [scratch(), await claimPort()];
  const config = join(directory, 'nginx.conf');
  writeFiles(directory, {
    'conf.d/nginx.toml': resource
      .replace('/etc/nginx/nginx.conf', config)
      .replace('"nginx"', `{ name = "nginx", config = "${config}", options = "-p ${directory}" }`)
      .replace(':8080/health"', `:${port}/health", timeout = "1s"`)
      .replace('"10s"', '"100ms"'),
    'templates/nginx.conf.tmpl': `# {{getv "/web/backend"}}
pid ${directory}/nginx.pid;
error_log ${directory}/error.log;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server { listen 127.0.0.1:${port}; return {{if eq (getv "/web/backend") "wrong"}}502{{else}}200{{end}}; }
}
`,
  });
  const flags = ['--node', store.url, '--name', name, '--confdir', directory, '--state-dir', scratch()];
  const daemon = spawnConfetd(['--backend', 'etcdv3', ...flags]);
  const nginx = (...args: string[]) => run('nginx', ['-p', directory, '-c', config, ...args]);
  onTestFinished(async () => {
    await daemon.end('SIGTERM');
    await nginx('-s', 'stop');
  });
  await waitForFile(config, (text) => text.includes('# first'), { what: () => daemon.output });
  expect(await nginx()).toMatchObject({ code: 0 });
  return () => /^# (.*)/.exec(readFileSync(config, 'utf8'))?.[1];
}

test.skipIf(!peers('nginx'))(
  'a wrong value halts at one host, and the right one reaches all',
  { timeout: 90_000 },
  async () => {
    const reader = await Reader.open('rollout');
    const store = await Daemon.start({ args: ['--no-render'] });
    onTestFinished(async () => void (await store.stop()));
    const type = (command: string) => reader.run(command, { ETCDCTL_ENDPOINTS: store.endpoint });
    const control = (action: string) => type(reader.inline(`confetctl rollout ${action}`));
    const status = async () => (await type(reader.block('status'))).stdout;
    await store.confetctl('put', '/web/backend', 'first');
    const resource = reader.block('conf.d/nginx.toml');
    const hosts = await Promise.all(['a', 'b'].map((name) => startHost(name, resource, store)));
    const backends = () => hosts.map((backend) => backend());
    await expect
      .poll(async () => (await type('confetctl fleet status')).stdout, POLL)
      .toMatch(/^up to date a .*^up to date b /ms);

    await store.confetctl('put', '/web/backend', 'wrong');
    await expect.poll(status, POLL).toMatch(/^nginx +rev \d+ +HALTED\n +[ab]: /);
    expect(backends()).toEqual(['first', 'first']);

    expect(await type(reader.block('change'))).toMatchObject({ code: 0 });
    expect(backends()).toEqual(['127.0.0.1:8001', '127.0.0.1:8001']);

    expect((await control('pause')).stdout).toContain('paused');
    expect((await control('resume')).stdout).toContain('running');
    expect((await control('abort')).stdout).toContain('HALTED');
    expect((await control('now')).stdout).toContain('all hosts at once');
  },
);
