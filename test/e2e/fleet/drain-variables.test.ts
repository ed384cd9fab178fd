// Drains of nginx sites that name their server in variables, as Nginx Proxy Manager and SWAG write them.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { Backend, Balancer } from './balancers.ts';

const PROXY = 'proxy_pass $forward_scheme://$server:$port$request_uri;';
const variables = (host: string, port: number | string): string =>
  `set $forward_scheme http; set $server "${host}"; set $port ${port};`;

test.skipIf(!peers('nginx'))('each of 1,000 sites has its own server', { timeout: 120_000 }, async () => {
  const [balancer, wiki, shop] = [
    await Balancer.create('nginx'),
    await Backend.start(),
    await Backend.start(),
  ];
  const { directory, port } = balancer;
  const site = (name: string, body: string): string =>
    `server { listen 127.0.0.1:${port}; server_name ${name}; ${body} }\n`;
  const [, wikiPort = ''] = wiki.address.split(':');
  const [, shopPort = ''] = shop.address.split(':');
  // The first of these sites has the shop's port on another machine, and the wiki is on the shop's machine.
  const others = Array.from({ length: 998 }, (_, at) => {
    const own = variables(`127.1.${at >> 8}.${at & 255}`, at === 0 ? shopPort : 2_000 + at);
    const body = at % 2 ? `${own} location / { include proxy; }` : `location / { ${own} include proxy; }`;
    return [`sites/z${at}`, site(`s${at}`, body)];
  });
  const shopSite = site('shop', `set $to {{(json .Value).address}}; location / { proxy_pass http://$to; }`);
  const template = readFileSync(join(directory, 'templates/web.tmpl'), 'utf8').replace(
    /upstream web.*/s,
    () => `server_names_hash_max_size 8192; include sites/*; {{range gets "/web/*"}}${shopSite}{{end}} }`,
  );
  writeFiles(directory, {
    ...Object.fromEntries(others),
    'sites/wiki': site('wiki', `${variables('127.0.0.1', wikiPort)} location / { include proxy; }`),
    proxy: PROXY,
    'templates/web.tmpl': template,
  });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const moveShop = (address: string, ...flags: string[]) =>
    daemon.confetctl('put', ...flags, '/web/shop', JSON.stringify({ address }));
  const drain = (address: string) => daemon.confetctl('wait', `--drain=${address}`, '--strict');
  await moveShop(shop.address, '--wait');
  await balancer.start();
  expect([await balancer.get('/'), wiki.requests > 0]).toEqual(['well', true]);

  for (const [address, file] of [
    [wiki.address, 'wiki'],
    ['127.1.3.228:2996', 'z996'],
    ['127.1.3.229:2997', 'z997'],
  ] as const)
    expect(await drain(address)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(`${directory}/sites/${file}`),
    });
  expect(await moveShop('127.0.0.2:1', '--drain', '--strict')).toMatchObject({ code: 0 });

  // nginx still sends requests to the wiki, but the files no longer show that.
  rmSync(join(directory, 'proxy'));
  expect(await drain(wiki.address)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(`${directory}/proxy:`),
  });
});
