import { chmodSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.js';
import { scratch, writeFiles } from '../../support/daemon.js';
import { peer } from '../../support/peers.js';
import { mainFile, serve, workersOf } from './nginx-host.js';
import { Reader } from './reader.js';

const nginx = peer('nginx');

/** A host whose nginx serves the page's site, and whose confetd has no files yet. Its /etc is a private directory. */
async function existingHost() {
  const reader = await Reader.open('nginx-site', [8080, 8001, 8002, 8003]);
  const etc = scratch();
  // As in /etc. A file that others can't read is sensitive, so its diff isn't shown.
  chmodSync(etc, 0o755);
  const belowEtc = (text: string): string => text.replaceAll('/etc/', `${etc}/`);
  const [root, before] = [join(etc, 'nginx'), reader.block('before')];
  const site = join(root, 'sites-available/shop');
  writeFiles(root, {
    'nginx.conf': mainFile(root, 'include sites-enabled/*;'),
    'sites-available/shop': before,
  });
  for (const name of ['nginx/sites-enabled', 'confetd/conf.d', 'confetd/templates'])
    mkdirSync(join(etc, name), { recursive: true });
  symlinkSync(site, join(root, 'sites-enabled/shop'));
  const service = `{ name = "nginx", config = "${root}/nginx.conf" }`;
  writeFiles(reader.directory, {
    'templates/shop.hbs': reader.block('templates/shop.hbs'),
    'conf.d/shop.toml': belowEtc(reader.block('conf.d/shop.toml')).replace('"nginx"', service),
  });

  const [web, api, front] = [...before.matchAll(/(\d+);/g)].map(([, port]) => Number(port));
  const added = Number(/:(\d+)/.exec(reader.block('change'))?.[1]);
  for (const [name, port = 0] of Object.entries({ web, api, added })) await serve(name, '127.0.0.1', port);
  const master = new Child(nginx ?? '', ['-p', root, '-c', `${root}/nginx.conf`, '-g', 'daemon off;']);
  onTestFinished(async () => void (await master.end('SIGTERM')));
  const get = async (path: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${front}${path}`, { headers: { connection: 'close' } })).text();
  await expect.poll(() => get('/')).toBe('web');

  const daemon = await reader.startDaemon(['--confdir', join(etc, 'confetd')]);
  const status = async (): Promise<string> => (await reader.run('confetctl render status')).stdout;
  const run = (commands: string) => reader.run(belowEtc(commands));
  return { reader, daemon, run, get, status, root, before, content: () => readFileSync(site, 'utf8') };
}

test.skipIf(!nginx)(
  'the site is taken over without a reload, follows its keys, and is given back',
  async () => {
    const { reader, run, get, status, root, before, content } = await existingHost();
    const workers = await workersOf(root);
    expect(await run(reader.block('compare'))).toMatchObject({ code: 0 });
    expect(await run(reader.block('install'))).toMatchObject({ code: 0 });
    await expect.poll(status).toMatch(/^up to date .*shop/m);
    expect([content(), await workersOf(root)]).toEqual([before, workers]);

    expect(await run(reader.block('change'))).toMatchObject({ code: 0, stderr: '' });
    await expect.poll(() => get('/')).toBe('added');
    expect(await get('/api/')).toBe('api');

    const last = content();
    expect(await run(reader.inline('echo '))).toMatchObject({ code: 0 });
    await expect.poll(status).not.toContain('shop');
    expect(content()).toBe(last);
  },
);

test.skipIf(!nginx)('the site stays as it is while an upstream has no valid server', async () => {
  const { reader, daemon, run, get, status, before, content } = await existingHost();
  await run(reader.block('install').replace(/^confetctl .*/, ''));
  await expect.poll(status).toMatch(/^BLOCKED .*shop/m);
  const [first = ''] = reader.block('change').split('\n');
  const blocked = { code: 1, stderr: expect.stringContaining('no valid key in /shop/api/*') };
  expect(await run(first)).toMatchObject(blocked);
  expect(await daemon.confetctl('put', '--wait', '/shop/api/a', 'no address')).toMatchObject(blocked);
  expect([content(), await get('/api/')]).toEqual([before, 'api']);

  expect(await run(reader.inline('confetctl render accept'))).toMatchObject({ code: 0 });
  await expect.poll(() => get('/')).toBe('added');
});
