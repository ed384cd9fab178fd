import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { claimPort, writeFiles } from '../../support/daemon.ts';
import { EtcdCluster } from '../../support/etcd-cluster.ts';
import { peers } from '../../support/peers.ts';
import { eachStore } from '../../support/stores.ts';
import { NGINX } from '../services/proxies.ts';
import { serve } from './nginx-host.ts';
import { Reader } from './reader.ts';

const GUIDE = 'keys: Keep the keys in git';

const STEP_TIMEOUT_MS = 60_000;

/** Follows the step that starts the daemon and nginx. */
async function startHost(reader: Reader, flags: readonly string[] = []): Promise<void> {
  await reader.run(reader.inline('mkdir host'));
  await reader.startDaemon([...reader.inline('confetd --').split(' ').slice(1), ...flags]);
  reader.stopServiceAfterTest();
  const { code, stdout } = await reader.run(`exec 2>&1\n${reader.block('start')}`, {}, STEP_TIMEOUT_MS);
  expect(code, stdout).toBe(0);
  // With etcd, the report has the form for several hosts.
  if (flags.length === 0) reader.expectOutput('start', stdout);
}

test.skipIf(!peers('nginx')).each(eachStore())(
  'good keys are stored in $name, and nginx refuses bad ones before and after the merge',
  { timeout: 120_000 },
  async ({ etcd }) => {
    const reader = await Reader.open(GUIDE, [8080]);
    const read = (name: string) => readFileSync(join(reader.directory, name), 'utf8');
    await reader.follow('pull request');
    const cluster = etcd === undefined ? undefined : await EtcdCluster.start(3, etcd);
    onTestFinished(() => cluster?.stop());
    await startHost(reader, cluster?.proxyFlags);
    const merge = () => reader.run(`exec 2>&1\n${reader.block('merge')}`, {}, STEP_TIMEOUT_MS);
    await reader.run('sed -i s/65s/70s/ keys.yaml');
    expect(await merge()).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/checked on \S+: 1 passed/),
    });
    expect(read('nginx.conf')).toContain('keepalive_timeout 70s;');
    await reader.run('sed -i s/70s/65s/ keys.yaml');

    await reader.follow('bad change', 1);
    expect(await merge()).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('"keepalive_timeout" directive invalid value'),
    });
    await reader.run(reader.inline('confetctl export'));
    expect(read('keys.yaml')).toContain('keepalive: "70s"');
  },
);

test.skipIf(!peers('nginx')).each(['', 'rollout = { parallel = 1, healthy_for = "100ms" }'])(
  'commits that change keys and templates together fail no request, with the setting %j',
  { timeout: 300_000 },
  async (setting) => {
    const reader = await Reader.open(GUIDE, [8080]);
    const read = (name: string) => readFileSync(join(reader.directory, name), 'utf8');
    const [port, shop, api] = [await claimPort(), await claimPort(), await claimPort()];
    await serve('shop', '127.0.0.1', shop);
    await serve('api', '127.0.0.1', api);
    const upstream = (name: string) =>
      `upstream ${name} { {{#each (validGets "/web/${name}/*" "ip:port")}}server {{value}}; {{else}}server 127.0.0.1:9 down; {{/each}} }`;
    const [KEYS, TEMPLATE] = ['keys.yaml', 'templates/nginx.conf.hbs'];
    const edit = (name: string, from: string | RegExp, to: string) => {
      expect(read(name)).toMatch(from);
      writeFiles(reader.directory, { [name]: read(name).replaceAll(from, to) });
    };
    const addKey = (line: string) => edit(KEYS, 'web:\n', `web:\n  ${line}\n`);
    const addLocation = (text: string) => edit(TEMPLATE, 'location /api ', `${text} location /api `);
    addKey(`shop: {a: "127.0.0.1:${shop}"}\n  api: {a: "127.0.0.1:${api}"}\n  banner: sale`);
    edit(
      TEMPLATE,
      '  server {',
      `${upstream('shop')} ${upstream('api')}
    server {
      listen 127.0.0.1:${port};
      location / { proxy_pass http://shop; }
      location /api { proxy_pass http://api; }
      location /note { return 200 "{{default "none" web.banner}}"; }
    }
    server {`,
    );
    addKey('limit: 20480');
    addLocation('client_max_body_size {{web.limit}}k; client_body_buffer_size 64k;');
    edit('conf.d/web.toml', 'keys =', `${setting}\nkeys =`);
    await startHost(reader);

    const get = (path: string): Promise<string> =>
      fetch(`http://127.0.0.1:${port}${path}`, {
        method: 'POST',
        body: 'x'.repeat(30_000),
        headers: { connection: 'close' },
      }).then((response) => response.text());
    const answers = new Set<string>();
    let isDone = false;
    onTestFinished(() => {
      isDone = true;
    });
    const requests = (async () => {
      while (!isDone)
        for (const path of ['/', '/api', '/note']) answers.add(`${path} ${await get(path).catch(String)}`);
    })();
    const merge = (flags = '') =>
      reader.run(`exec 2>&1\n${reader.block('merge').trim()} ${flags}`, {}, STEP_TIMEOUT_MS);
    const deploy = async () => {
      const { code, stdout } = await merge();
      expect(code, stdout).toBe(0);
    };

    // One of two lists is renamed, and then an optional key.
    for (const [from, to] of [
      ['shop', 'front'],
      ['banner', 'notice'],
    ] as const) {
      for (const name of [KEYS, TEMPLATE]) edit(name, from, to);
      const preview = await merge('--dry-run');
      expect(preview, preview.stdout).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/^~ template prod.*(check passed|no file on \S+ would change)/ms),
      });
      await deploy();
      expect((await reader.run('confetctl export /web/')).stdout).not.toContain(from);
    }

    // A list is added.
    addKey(`admin: {a: "127.0.0.1:${api}"}`);
    edit(TEMPLATE, 'upstream api ', `${upstream('admin')} upstream api `);
    addLocation('location /admin { proxy_pass http://admin; }');
    await deploy();
    expect(await get('/admin')).toBe('api');

    // A required key is added.
    addKey('region: eu');
    addLocation('location /region { return 200 "{{web.region}}"; }');
    await deploy();
    expect(await get('/region')).toBe('eu');

    // The old template can't take a new value, which is checked with the new one.
    edit(KEYS, '65s', 'never');
    edit(
      TEMPLATE,
      '{{web.keepalive}}',
      '{{#if (eq web.keepalive "never")}}0{{else}}{{web.keepalive}}{{/if}}',
    );
    // A limit changes its unit. With the old template, it would refuse the requests.
    edit(KEYS, '20480', '20');
    edit(TEMPLATE, '{{web.limit}}k', '{{web.limit}}m');
    await deploy();
    expect(read('nginx.conf')).toMatch(/keepalive_timeout 0;/);
    expect(read('nginx.conf')).toContain('client_max_body_size 20m;');

    // A broken commit is refused. If it is forced in, its revert can be deployed.
    addLocation('include missing.conf;');
    expect(await merge()).toMatchObject({ code: 1, stdout: expect.stringContaining('check FAILED') });
    expect(await merge('--check=false')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('is stored, but'),
    });
    edit(TEMPLATE, 'include missing.conf; ', '');
    await deploy();

    isDone = true;
    await requests;
    expect([...answers]).toEqual(['/ shop', '/api api', '/note sale']);
  },
);

test.skipIf(!peers('nginx'))('the command for a container needs no namespaces', async () => {
  const reader = await Reader.open(GUIDE, [8080]);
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
    const reader = await Reader.open(GUIDE, [8080], { '/etc/nginx/': '' });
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

/** Each site is a key whose value is YAML, and each certificate is a key too. */
const tlsSites = (httpPort: number, httpsPort: number) => ({
  'edge/keys.yaml': `sites:
  shop: |
    domains: [shop.example.com, www.shop.example.com]
    upstreams: [10.0.0.1:8001, 10.0.0.2:8001]
    tls: true
  blog: |
    domains: [blog.example.com]
    upstreams: [10.0.0.3:8001]
    tls: no
`,
  'edge/conf.d/sites.toml': `[[template]]
src = "site.hbs"
dest = "site-{{name}}.conf"
for_each = "/sites/*"
keys = ["/sites/{{name}}"]
service = { name = "nginx", config = "nginx.conf" }

[[template]]
src = "pem.hbs"
dest = "{{name}}.pem"
for_each = "/certs/*"
keys = ["/certs/{{name}}"]
mode = "0600"
service = { name = "nginx", config = "nginx.conf" }
`,
  'edge/templates/site.hbs': `{{#with (valid (parseYAML (getv @item)) "domains=[host] upstreams=[ip:port]")}}
upstream site_{{@name}} { {{#each upstreams}}server {{this}}; {{/each}} }
server {
  server_name {{join domains " "}};
  {{#if (parseBool tls)}}
  listen 127.0.0.1:${httpsPort} ssl; ssl_certificate {{@name}}.pem; ssl_certificate_key {{@name}}.pem;
  {{else}}
  listen 127.0.0.1:${httpPort};
  {{/if}}
  location / { proxy_pass http://site_{{@name}}; }
}
{{/with}}
`,
  'edge/templates/pem.hbs': `{{{getv @item}}}
`,
  'edge/nginx.conf': `pid nginx.pid; error_log error.log; events {}
http {
  access_log off; client_body_temp_path tmp; proxy_temp_path tmp;
  fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  include site-*.conf;
}
`,
});

test.skipIf(!peers('nginx'))('sites with TLS are checked with layers of keys, and one by one', async () => {
  const reader = await Reader.open(GUIDE);
  const run = async (commands: string) => {
    const { code, stdout, stderr } = await reader.run(commands);
    return `${stdout}${stderr}exit ${code}`;
  };
  writeFiles(reader.directory, tlsSites(await claimPort(), await claimPort()));
  const pullRequest = `cd edge
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout test.key -out test.crt 2>/dev/null
  { echo '/certs/shop: |'; sed 's/^/  /' test.crt test.key; } > test-certs.yaml
  confetd validate --confdir . --mock keys.yaml --mock test-certs.yaml`;
  expect(await run(pullRequest)).toMatch(/3 files from 2 templates: no problems\nexit 0$/);
  const site = (upstreams: string) => `{domains: [a], upstreams: [${upstreams}], tls: false}`;
  writeFiles(reader.directory, { 'bad.yaml': `/sites/blog: "${site('10.0.0.1:99999')}"` });
  const layers = '--mock edge/keys.yaml --mock bad.yaml';
  for (const command of ['render', 'validate --sync-only'])
    expect(await run(`confetd ${command} --confdir edge ${layers}`)).toMatch(
      /item 1 of its field upstreams must be IP:PORT.*exit 1$/s,
    );

  await reader.startDaemon(['--confdir', '.'], join(reader.directory, 'edge'));
  const merge = `confetctl apply test-certs.yaml --wait; confetctl apply keys.yaml --prefix /sites/ --wait`;
  expect(await run(`cd edge; ${merge}`)).toMatch(/exit 0$/);
  // Only nginx finds that an upstream has no server.
  expect(await run(`confetctl put --wait --check=false /sites/shop '${site('')}'`)).toMatch(/exit 1$/);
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
