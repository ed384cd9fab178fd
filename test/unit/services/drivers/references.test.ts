// Whether nginx and HAProxy are seen to use a file whose instance is only assumed.
import { expect, test } from 'vitest';
import { StartInspector } from '../../../../src/services/check/inspector.ts';
import { nginxDriver } from '../../../../src/services/drivers/nginx/driver.ts';
import { SimulatedHost } from '../simulated-host.ts';
import { DriverRig, haproxySpec } from './haproxy/driver-rig.ts';

const { signal } = new AbortController();

/** `name` is relative to /srv, which has the main file. */
async function verdict(service: 'nginx' | 'haproxy', text: string, name: string, isInstanceAssumed = true) {
  const host = new SimulatedHost();
  host.texts
    .set('/srv/main', text)
    .set('/srv/list', '# /srv/c/old.pem\n/srv/c/a.pem [ca-file c/ca.pem] a.test\n');
  const [driver, title] =
    service === 'nginx'
      ? [nginxDriver(host, new StartInspector(host)), 'nginx: master process nginx -p /srv -c /srv/main']
      : [new DriverRig(host).driver, 'haproxy -f /srv/main'];
  const running = { spec: { ...haproxySpec, config: '/srv/main' }, main: host.start(service, { title }) };
  const dest = `/srv/${name}`;
  const role = name.endsWith('.pem') ? 'certificate' : 'fragment';
  const files = [{ dest, role, isInstanceAssumed, before: undefined, after: Buffer.from('x') }];
  const { unused, whyUncertain } = await host.finish(
    driver.analyze({ ...running, files, mayUpdate: false }, signal),
  );
  if (!unused?.has(dest) && !whyUncertain?.has(dest)) return 'used';
  expect(await host.finish(Promise.resolve(driver.findPossiblyUnused?.(running, files, signal)))).toContain(
    dest,
  );
  return unused?.has(dest) ? 'unused' : 'unverified';
}

test.each([
  ['ssl_certificate c/a.pem;', 'c/a.pem', 'used'],
  ['ssl_certificate /etc/c/a.pem;', 'c/a.pem', 'unused'],
  ['ssl_certificate c/$ssl_server_name.pem;', 'c/a.pem', 'used'],
  ['ssl_certificate d/$ssl_server_name.pem;', 'c/a.pem', 'unused'],
  ['ssl_certificate $file;', 'c/a.pem', 'used'],
  ['ssl_certificate $file;', 'a.html', 'unused'],
  ['ssl_dhparam dh;', 'dh', 'used'],
  ['geoip2 /srv/a.mmdb { auto_reload 5m; }', 'a.mmdb', 'used'],
  ['root www/;', 'www/a/b.html', 'used'],
  ['root /srv/$host/www;', 'a/www/b.html', 'used'],
  ['', 'html/a.html', 'used'],
  ['location /srv { root www; try_files $uri /; }', 'www2/a.html', 'unused'],
  ['lua_package_path "/srv/lib/?.lua;;";', 'lib/a/b.lua', 'used'],
  ['content_by_lua_block { read() }', 'a.json', 'unverified'],
  ['include main;', 'a.html', 'unverified'],
])('nginx with %j: %s is %s', async (text, name, expected) => {
  expect(await verdict('nginx', `http { server { ${text} } }`, name)).toBe(expected);
});

test.each([
  ['bind :1 ssl crt /srv/c/a.pem', 'c/a.pem', 'used'],
  ['bind :1 ssl crt /etc/c/a.pem # /srv/c/a.pem', 'c/a.pem', 'unused'],
  ['bind :1 ssl crt c/a.pem', 'c/a.pem.key', 'used'],
  ['bind :1 ssl crt /srv/c/', 'c/a.pem', 'used'],
  ['bind :1 ssl crt /srv', 'c/a.pem', 'unused'],
  ['bind :1 ssl crt "$CERTS"', 'c/a.pem', 'used'],
  ['bind :1 ssl crt a.pem\nglobal\ncrt-base /srv/c', 'c/a.pem', 'used'],
  ['bind :1 ssl crt-list list', 'c/a.pem', 'used'],
  ['bind :1 ssl crt-list list', 'c/ca.pem', 'used'],
  ['bind :1 ssl crt-list list', 'c/old.pem', 'unused'],
  ['bind :1 ssl crt-list "$DIR/list"', 'c/a.pem', 'unverified'],
  ['use_backend %[path,map_beg(opt@a.map,b)]', 'a.map', 'used'],
  ['acl a src -f "$DIR/a.acl"', 'a.acl', 'used'],
  ['acl a path_beg / /srv -f "$DIR/b.acl"', 'a.acl', 'unused'],
  ['errorfile 503 a.http', 'a.http', 'used'],
  ['global\nlua-load a.lua', 'a.map', 'unverified'],
])('HAProxy with %j: %s is %s', async (text, name, expected) => {
  expect(await verdict('haproxy', `global\ndefault-path config\nfrontend f\n${text}\n`, name)).toBe(expected);
});

test.each(['nginx', 'haproxy'] as const)(
  "%s needn't name a file whose instance is known",
  async (service) => {
    expect(await verdict(service, '', 'c/a.pem', false)).toBe('used');
  },
);
