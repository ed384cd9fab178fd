import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeFiles } from '../../support/daemon.js';
import { EtcdCluster } from '../../support/etcd-cluster.js';
import { peers } from '../../support/peers.js';
import { eachStore } from '../../support/stores.js';
import { NGINX } from '../services/proxies.js';
import { Reader } from './reader.js';

test.skipIf(!peers('nginx')).each(eachStore())(
  'good keys are stored in $name, and nginx refuses bad ones in both steps',
  { timeout: 120_000 },
  async ({ etcd }) => {
    const reader = await Reader.open('git', [8080]);
    const read = (name: string) => readFileSync(join(reader.directory, name), 'utf8');
    await reader.follow('pull request');
    const cluster = etcd === undefined ? undefined : await EtcdCluster.start(3, etcd);
    onTestFinished(() => cluster?.stop());
    await reader.startDaemon([
      ...reader.inline('confetd --').split(' ').slice(1),
      ...(cluster?.proxyFlags ?? []),
    ]);
    const merge = () => reader.run(`exec 2>&1\n${reader.block('merge')}`);
    const merged = await merge();
    expect(merged).toMatchObject({ code: 0, stdout: expect.stringMatching(/checked on \S+: 1 passed/) });
    if (cluster === undefined) reader.expectOutput('merge', merged.stdout);
    expect(read('nginx.conf')).toContain('keepalive_timeout 65s;');

    await reader.follow('bad change', 1);
    expect(await merge()).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('"keepalive_timeout" directive invalid value'),
    });
    await reader.run(reader.inline('confetctl export'));
    expect(read('keys.yaml')).toContain('keepalive: "65s"');
  },
);

test.skipIf(!peers('nginx'))('the command for a container needs no namespaces', async () => {
  const reader = await Reader.open('git', [8080]);
  writeFiles(reader.directory, { 'bin/unshare': '#!/bin/sh\nexit 1\n' });
  chmodSync(join(reader.directory, 'bin/unshare'), 0o755);
  const commands = `PATH=$PWD/bin:$PATH\n${reader.block('container')}`;
  const { code, stdout } = await reader.run(`exec 2>&1\n${commands}`);
  reader.expectOutput('container', stdout);
  expect(code).toBe(0);
  expect(await reader.run(`sed -i s/65s/banana/ keys.yaml\n${commands}`)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('"keepalive_timeout" directive invalid value'),
  });
  expect(existsSync(join(reader.directory, 'nginx.conf'))).toBe(false);
});

test.skipIf(!peers('nginx'))(
  'a site in sites-available is checked once the runner has its link',
  async () => {
    const reader = await Reader.open('git', [8080], { '/etc/nginx/': '' });
    const { directory } = reader;
    const resource = (name: string) =>
      `[template]\nsrc = "${name}.hbs"\ndest = "sites-available/${name}"\nservice = { name = "nginx", config = "nginx.conf" }\n`;
    writeFiles(directory, {
      'nginx.conf': NGINX.config('include sites-enabled/*;'),
      'run/.keep': '',
      'sites-available/.keep': '',
      'sites-enabled/.keep': '',
      'sites/conf.d/blog.toml': resource('blog'),
      'sites/conf.d/shop.toml': resource('shop'),
      'sites/templates/blog.hbs': 'upstream blog { server 127.0.0.1:{{web.port}}; }\n',
      'sites/templates/shop.hbs': 'upstream shop { server 127.0.0.1:1; keepalive {{web.keepalive}}; }\n',
    });
    const validate = async () =>
      (await reader.run('confetd validate --confdir sites --mock keys.yaml --disposable-host 2>&1')).stdout;
    expect(await validate()).toMatch(/shop is unchecked: nginx doesn't include it.* sites-enabled/);
    const link = reader.inline('ln -s');
    await reader.run(`${link}; ${link.replace('shop', 'blog')}`);
    expect(await validate()).toMatch(/^\S+shop\.toml:1:1: error: .*"keepalive" directive/);
    await reader.run('sed -i s/65s/8/ keys.yaml');
    expect(await validate()).toContain('no problems');
  },
);

test.skipIf(!peers('nginx'))('sites with TLS are checked with layers of keys, and one by one', async () => {
  const reader = await Reader.open('git', [8080, 8443]);
  const run = async (commands: string) => {
    const { code, stdout, stderr } = await reader.run(commands);
    return `${stdout}${stderr}exit ${code}`;
  };
  await reader.follow('certificates');
  const site = (upstreams: string) => `{domains: [a], upstreams: [${upstreams}], tls: false}`;
  writeFiles(reader.directory, { 'bad.yaml': `/sites/blog: "${site('10.0.0.1:99999')}"` });
  const layers = '--mock edge/keys.yaml --mock bad.yaml';
  for (const command of ['render', 'validate --sync-only'])
    expect(await run(`confetd ${command} --confdir edge ${layers}`)).toMatch(
      /item 1 of its field upstreams must be IP:PORT.*exit 1$/s,
    );

  await reader.startDaemon(['--confdir', '.'], join(reader.directory, 'edge'));
  const merge = `confetctl apply test-certs.yaml --wait; ${reader.inline('confetctl apply keys.yaml')}`;
  expect(await run(`cd edge; ${merge}`)).toMatch(/exit 0$/);
  // Only nginx finds that an upstream has no server.
  expect(await run(`confetctl put --wait /sites/shop '${site('')}'`)).toMatch(/exit 1$/);
  expect(await run(`confetctl put --check --wait /sites/blog '${site('10.0.0.9:80')}'`)).toMatch(
    /: 1 passed.*exit 0$/s,
  );
  expect(await run('confetctl rollback /sites/blog --revision 3 --dry-run')).toMatch(
    /^~ \/sites\/blog .*\+upstream site_blog \{ server 10\.0\.0\.3.*check passed.*exit 0$/s,
  );
  await run(`confetctl put --wait /sites/shop '${site('10.0.0.9:80')}'`);
  expect(await run('confetctl rollback /sites/shop --revision 4 --dry-run')).toMatch(
    /check FAILED.*omitting --dry-run\nexit 1$/s,
  );
});
