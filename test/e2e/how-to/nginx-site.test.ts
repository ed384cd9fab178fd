import { chmodSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { mainFile, serve, workersOf } from './nginx-host.ts';
import { Reader } from './reader.ts';

const nginx = peer('nginx');

const TAKEOVER = 'nginx: Take over an existing site';

/**
 * A host whose nginx serves the page's existing site, and whose confetd has no files yet, with a reader of `section`.
 * Its /etc is a private directory.
 */
async function existingHost(section = TAKEOVER) {
  const etc = scratch();
  // As in /etc. A file that others can't read is sensitive, so its diff isn't shown.
  chmodSync(etc, 0o755);
  const root = join(etc, 'nginx');
  const replacements = {
    '/etc/': `${etc}/`,
    'listen 80;': `listen ${await claimPort()};`,
    'service = "nginx"': `service = { name = "nginx", config = "${root}/nginx.conf" }`,
  };
  const shop = await Reader.open(TAKEOVER, [8080, 8001, 8002, 8003], replacements);
  const reader = section === TAKEOVER ? shop : await Reader.open(section, [3001, 3002], replacements);
  const before = shop.block('before');
  const site = join(root, 'sites-available/shop');
  writeFiles(root, {
    'nginx.conf': mainFile(root, 'include conf.d/*.conf; include sites-enabled/*;'),
    'sites-available/shop': before,
  });
  for (const name of ['nginx/conf.d', 'nginx/sites-enabled', 'confetd/conf.d', 'confetd/templates'])
    mkdirSync(join(etc, name), { recursive: true });
  symlinkSync(site, join(root, 'sites-enabled/shop'));
  writeFiles(shop.directory, { 'templates/shop.hbs': shop.block('templates/shop.hbs') });

  const [web, api, front] = [...before.matchAll(/(\d+);/g)].map(([, port]) => Number(port));
  const added = Number(/:(\d+)/.exec(shop.block('change'))?.[1]);
  for (const [name, port = 0] of Object.entries({ web, api, added })) await serve(name, '127.0.0.1', port);
  const master = new Child(nginx ?? '', ['-p', root, '-c', `${root}/nginx.conf`, '-g', 'daemon off;']);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  const get = async (path: string, port = front): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}${path}`, { headers: { connection: 'close' } })).text();
  await expect.poll(() => get('/')).toBe('web');

  const daemon = await reader.startDaemon(['--confdir', join(etc, 'confetd'), '--name', 'lb1']);
  const status = async (): Promise<string> => (await reader.run('confetctl status')).stdout;
  const run = (commands: string) => reader.run(commands);
  return { reader, daemon, run, get, status, etc, root, before, content: () => readFileSync(site, 'utf8') };
}

test.skipIf(!nginx)(
  'a new site gets its servers, refuses a wrong one, and leaves the other site alone',
  async () => {
    const { reader, run, get, etc, before, content } = await existingHost('nginx: Add a site');
    writeFiles(etc, {
      'confetd/templates/web.conf.hbs': reader.block('new template'),
      'confetd/conf.d/web.toml': reader.block('new resource'),
    });
    const port = Number(/listen (\d+)/.exec(reader.block('new template'))?.[1]);
    for (const [, name = '', at] of reader.block('add').matchAll(/(\w) \S+:(\d+)/g))
      await serve(name, '127.0.0.1', Number(at));

    await reader.follow('add');
    await expect.poll(() => get('/', port)).toBe('a');
    await eventually(() => reader.follow('status'));
    await reader.follow('wrong', 1);

    // The guide to deployments builds on this site. The test's server needs no restart.
    const deploy = await Reader.open('deploy: Replace a server', [], {
      '/etc/': `${etc}/`,
      '127.0.0.1:3001': /127\S+/.exec(reader.block('add'))?.[0] ?? '',
      'systemctl restart app': 'true',
    });
    deploy.expectOutput('replace', (await run(`exec 2>&1\n${deploy.block('replace')}`)).stdout);

    await reader.follow('remove');
    expect([await get('/', port), await get('/', port)]).toEqual(['b', 'b']);

    const policy = async () =>
      (await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } })).headers.get(
        'content-security-policy',
      );
    writeFiles(etc, {
      'confetd/templates/web.conf.hbs': reader
        .block('new template')
        .replace(/^(?= +location)/m, reader.block('header')),
    });
    await expect.poll(policy).toBe("default-src 'self'");
    await reader.follow('policy');
    await expect.poll(policy).toBe("default-src 'self'; img-src *");

    expect(await run('confetctl del --wait /web/b')).toMatchObject({ code: 1 });
    await run('confetctl del /web/b');
    await expect.poll(() => get('/', port)).toContain('502');
    expect([content(), await get('/')]).toEqual([before, 'web']);
  },
);

test.skipIf(!nginx)(
  'the site is taken over without a reload, follows its keys, and is given back',
  async () => {
    const { reader, run, get, status, root, before, content } = await existingHost();
    const workers = await workersOf(root);
    for (const label of ['compare', 'store']) await reader.follow(label);
    expect(await run(reader.block('preview'))).toMatchObject({ code: 0, stdout: '' });
    await reader.follow('install');
    await expect.poll(status).toMatch(/^up to date .*shop/m);
    expect([content(), await workersOf(root)]).toEqual([before, workers]);

    await reader.follow('change');
    await expect.poll(() => get('/')).toBe('added');
    expect(await get('/api/')).toBe('api');

    const last = content();
    expect(await run(reader.inline('echo '))).toMatchObject({ code: 0 });
    await expect.poll(status).not.toContain('shop');
    expect(content()).toBe(last);
  },
);

test.skipIf(!nginx)(
  'the preview shows an upstream without keys, and an empty store changes nothing',
  async () => {
    const { reader, daemon, run, get, status, before, content } = await existingHost();
    await daemon.confetctl('put', '/shop/web/a', /server (\S+);/.exec(before)?.[1] ?? '');
    writeFiles(reader.directory, { 'conf.d/shop.toml': reader.block('conf.d/shop.toml') });
    const { code, stdout } = await run(reader.block('preview'));
    expect(code).not.toBe(0);
    expect(stdout).toMatch(/^- +server 127\.0\.0\.1:\d+;\n\+ +server 127\.0\.0\.1:9 down;$/m);

    await daemon.confetctl('del', '/shop/web/a');
    await run(reader.block('install'));
    await expect.poll(status).toMatch(/^BLOCKED .*shop/m);
    expect([content(), await get('/api/')]).toEqual([before, 'api']);

    expect(await run(reader.inline('confetctl accept'))).toMatchObject({ code: 0 });
    await expect.poll(() => get('/')).toContain('502');
  },
);
