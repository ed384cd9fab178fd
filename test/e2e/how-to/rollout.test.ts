import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import {
  claimPort,
  eventually,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { expectShown } from '../../support/shown-output.ts';
import { eachStore, type Store } from '../../support/stores.ts';
import { Page } from '../operations/lan.ts';
import { Reader } from './reader.ts';

const POLL = { timeout: 60_000 };

/** Removes from a status what depends on the host that has failed: its name, its path, its probe's result, and the wrapping. */
function onAnyHost(status: string): string {
  return status
    .replace(/\s+/g, ' ')
    .replace(/\b[ab](: \S+| alone)/g, 'HOST')
    .replace(/(?<=the probe failed).*(?=This content)/, ' ');
}

/** Starts a host with the page's resource and an nginx of its own, which is unhealthy if the backend is `wrong`. */
async function startHost(name: string, resource: string, store: Store): Promise<() => string | undefined> {
  const [directory, port] = [scratch(), await claimPort()];
  const config = join(directory, 'nginx.conf');
  writeFiles(directory, {
    'conf.d/nginx.toml': resource
      .replace('/etc/nginx/nginx.conf', config)
      .replace('"nginx"', `{ name = "nginx", config = "${config}", options = "-p ${directory}" }`)
      .replace(':8080/health"', `:${port}/health", timeout = "1s"`)
      .replace('"10s"', '"100ms"'),
    // All hosts have the same template.
    'templates/nginx.conf.tmpl': `# {{getv "/app/address"}}
pid {{getenv "HOST_DIRECTORY"}}/nginx.pid;
error_log {{getenv "HOST_DIRECTORY"}}/error.log;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server { listen 127.0.0.1:{{getenv "HOST_PORT"}}; return {{if eq (getv "/app/address") "wrong"}}502{{else}}200{{end}}; }
}
`,
  });
  const flags = ['--name', name, '--confdir', directory, '--state-dir', scratch()];
  const daemon = spawnConfetd([...store.backendFlags, ...flags], {
    env: { HOST_DIRECTORY: directory, HOST_PORT: String(port) },
  });
  const nginx = (...args: string[]) => run('nginx', ['-p', directory, '-c', config, ...args]);
  onTestFinished(async () => {
    await daemon.end('SIGTERM');
    await nginx('-s', 'stop');
  });
  await waitForFile(config, (text) => text.includes('# first'), { what: () => daemon.output });
  expect(await nginx()).toMatchObject({ code: 0 });
  return () => /^# (.*)/.exec(readFileSync(config, 'utf8'))?.[1];
}

describe.skipIf(!peers('nginx')).each(eachStore())('on $name', ({ start }) => {
  test('a wrong value halts at one host and reaches no new one, and the right one reaches all', {
    timeout: 180_000,
  }, async () => {
    const reader = await Reader.open('deploy: Change hosts one after another');
    const store = await start();
    onTestFinished(async () => {
      await store.stop();
    });
    const type = (command: string) => reader.run(command, { ETCDCTL_ENDPOINTS: store.endpoint });
    const control = (action: string) => type(reader.inline(`confetctl rollout ${action}`));
    const status = async () => (await type(reader.block('status'))).stdout;
    await store.confetctl('put', '/app/address', 'first');
    const resource = reader.block('resource with a rollout');
    const hosts = await Promise.all(['a', 'b'].map((name) => startHost(name, resource, store)));
    const backends = () => hosts.map((backend) => backend());
    await expect
      .poll(async () => (await type('confetctl status')).stdout, POLL)
      .toMatch(/^up to date a .*^up to date b /ms);

    await store.confetctl('put', '/app/address', 'wrong');
    await expect.poll(status, POLL).toMatch(/^nginx +rev \d+ +HALTED\n +[ab]: /);
    const halt = new Page('how-to/deploy.md').outputOf('status');
    await eventually(async () => expectShown(onAnyHost(await status()), onAnyHost(halt)));
    hosts.push(await startHost('c', resource, store));
    expect(backends()).toEqual(['first', 'first', 'first']);

    const change = await type(`exec 2>&1\n${reader.block('change')}`);
    expect(change).toMatchObject({ code: 0 });
    reader.expectOutput('change', change.stdout);
    expect(backends()).toEqual(hosts.map(() => '127.0.0.1:8001'));

    expect((await control('pause')).stdout).toContain('paused');
    expect((await control('resume')).stdout).toContain('running');
    expect((await control('abort')).stdout).toContain('HALTED');
    expect((await control('now')).stdout).toContain('all hosts at once');

    await store.confetctl('put', '/_confetd/rollouts/nginx', '{"revision":1000000}');
    expect((await store.confetctl('rollout', 'status')).stderr).toContain(
      'warning: /_confetd/rollouts/nginx is ignored',
    );
    expect(await store.confetctl('rollout', 'resume', 'nginx')).toMatchObject({ exitCode: 0 });
    expect(await store.confetctl('rollout', 'status')).toMatchObject({ stderr: '' });
  });
});
