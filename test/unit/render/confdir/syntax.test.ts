import { expect, test } from 'vitest';
import { instantiate } from '../../../../src/render/confdir/for-each.ts';
import { needsServiceForSyntax, syntaxOf } from '../../../../src/render/confdir/syntax.ts';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import { loadResource, problems, template, useDirectory } from './temporary-confdir.ts';

useDirectory();

const NGINX = 'service = "nginx"';
const HAPROXY = 'service = "haproxy"';
const reload = (command: string): string => `reload_cmd = '${command}'`;

async function resourceOf(dest: string, settings = '', src = 'a.hbs'): Promise<Resource> {
  return (await loadResource(`[template]\nsrc = "${src}"\ndest = "${dest}"\n${settings}\n`)) as Resource;
}

test.each([
  // The order.
  ['/a.json', 'syntax = "none"\noutput_format = "yaml"', 'none'],
  ['/a.json', 'output_format = "yml"', 'yaml'],
  ['/etc/nginx/a.json', NGINX, 'json'],
  // Names.
  ['/A.YML', '', 'yaml'],
  ['/a.Toml', '', 'toml'],
  ['/a.xml', '', 'xml'],
  ['/a.properties', '', 'properties'],
  ['/a.sh', '', 'shell'],
  ['/.env.json', '', 'json'],
  ['/.env.local.php', '', undefined],
  ['/a.json/b', '', undefined],
  ['/srv/NGINX.conf', '', 'nginx'],
  ['/srv/haproxy.cfg', '', 'haproxy'],
  ['/etc/supervisor/conf.d/nginx.conf', '', undefined],
  ['/etc/rsyslog.d/haproxy.conf', '', undefined],
  // Directories.
  ['/etc/nginx/conf.d/a.conf', '', 'nginx'],
  ['/etc/nginx/conf.d/nginx.conf', '', 'nginx'],
  ['/etc/nginx/sites-enabled/shop.sh', '', 'nginx'],
  ['/etc/haproxy/maps/hosts.map', '', 'haproxy-map'],
  ['/etc/nginx/vhosts/eu/shop.conf', '', 'nginx'],
  ['/usr/local/openresty/conf/a.conf', '', 'nginx'],
  ['/srv/nginx/haproxy/parts/a.cfg', '', 'haproxy'],
  ['/etc/nginx/users', '', undefined],
  ['/home/nginx/app/a.conf', '', undefined],
  ['/srv/nginx-tools/conf.d/a.conf', '', undefined],
  ['/etc/apache2/sites-enabled/a.conf', '', undefined],
  // Services and file roles.
  ['/srv/a.conf', NGINX, 'nginx'],
  ['/srv/a.map', NGINX, 'nginx'],
  ['/srv/sites-available/shop', NGINX, 'nginx'],
  ['/srv/a.conf', 'service = "nginx.service"', 'nginx'],
  ['/srv/main', 'service = { name = "nginx", config = "/srv/main" }', 'nginx'],
  ['/srv/upstreams', `${NGINX}\nrole = "fragment"`, 'nginx'],
  ['/srv/users.conf', `${NGINX}\nrole = "passwords"`, undefined],
  ['/srv/sites-available/.htpasswd', NGINX, undefined],
  ['/srv/sites-available/shop.pem', NGINX, undefined],
  ['/srv/50x.html', NGINX, undefined],
  ['/srv/a.cfg', HAPROXY, 'haproxy'],
  ['/srv/a.map', HAPROXY, 'haproxy-map'],
  ['/srv/a.lst', HAPROXY, 'haproxy-list'],
  ['/srv/a.cfg', `${HAPROXY}\nrole = "acl"`, 'haproxy-list'],
  ['/srv/hosts', `${HAPROXY}\nrole = "map"`, 'haproxy-map'],
  ['/srv/crt-list.cfg', HAPROXY, undefined],
  ['/srv/503.http', HAPROXY, undefined],
  ['/srv/a.conf', 'service = "nginx-exporter.service"', undefined],
  ['/srv/a.conf', `service = "dnsmasq"\n${reload('pkill dnsmasq; nginx -s reload')}`, undefined],
  // Commands.
  ['/srv/a.conf', `check_cmd = ["/usr/sbin/nginx", "-t", "-c", "{{.src}}"]`, 'nginx'],
  ['/srv/a.conf', 'verify_cmd = "openresty -t"', 'nginx'],
  ['/srv/a.conf', reload('sudo systemctl reload nginx.service'), 'nginx'],
  ['/srv/a.conf', reload('chown nginx /srv/a.conf && /etc/init.d/nginx reload'), 'nginx'],
  ['/srv/a.conf', reload('kill -HUP $(cat /run/nginx.pid)'), 'nginx'],
  ['/srv/a.map', reload('service haproxy reload'), 'haproxy-map'],
  ['/srv/a.cfg', `check_cmd = "haproxy -c -f {{.src}}"\n${reload('nginx -s reload')}`, 'haproxy'],
  ['/srv/a.txt', reload('nginx -s reload'), undefined],
  ['/srv/a.conf', reload('/opt/nginx/bin/tool --directory /etc/nginx'), undefined],
  ['/srv/a.conf', reload('chown nginx /srv/a.conf; sudo -u nginx app reload'), undefined],
  ['/srv/a.conf', reload('systemctl restart nginx-exporter'), undefined],
])('%s with %j has the syntax %s', async (dest, settings, expected) => {
  expect(syntaxOf(await resourceOf(dest, settings))?.name).toBe(expected);
});

test("the template's name comes last", async () => {
  expect(syntaxOf(await resourceOf('/a', '', 'b.YAML.hbs'))).toEqual({
    name: 'yaml',
    reason: "of the template's name",
  });
  expect(syntaxOf(await resourceOf('/a', '', 'nginx.conf.tmpl'))?.name).toBe('nginx');
  expect(syntaxOf(await resourceOf('/a.conf', NGINX, 'b.yaml.hbs'))?.name).toBe('nginx');
  expect(
    syntaxOf(await resourceOf('/etc/supervisor/conf.d/nginx.conf', '', 'nginx.conf.tmpl')),
  ).toBeUndefined();
});

test('a .env file is marked, because --env-file may read it', async () => {
  for (const dest of ['/.env', '/.env.prod', '/APP.ENV'])
    expect(syntaxOf(await resourceOf(dest))).toMatchObject({ name: 'shell', isEnvFile: true });
  expect(syntaxOf(await resourceOf('/env.sh'))?.isEnvFile).toBeUndefined();
});

test('the service is asked only about files whose names leave it open', async () => {
  expect(needsServiceForSyntax(await resourceOf('/srv/upstreams', NGINX))).toBe(true);
  for (const dest of ['/srv/a.conf', '/srv/a.pem', '/srv/a.json', '/srv/htpasswd'])
    expect(needsServiceForSyntax(await resourceOf(dest, NGINX))).toBe(false);
  expect(needsServiceForSyntax(await resourceOf('/srv/upstreams', `${NGINX}\nsyntax = "none"`))).toBe(false);
  expect(needsServiceForSyntax(await resourceOf('/srv/blocked.conf', HAPROXY))).toBe(true);
});

test("the name of an item can't take a file out of its service's syntax", async () => {
  const itemOf = async (dest: string, name: string): Promise<Resource> =>
    instantiate(await resourceOf(dest, `${NGINX}\nfor_each = "/sites/*"`), `/sites/${name}`) as Resource;
  for (const name of ['a.pem', 'a.json', 'htpasswd']) {
    for (const dest of ['/srv/sites-live/{{name}}', '/srv/{{name}}.conf'])
      expect(syntaxOf(await itemOf(dest, name))?.name).toBe('nginx');
    expect(needsServiceForSyntax(await itemOf('/srv/{{name}}', name))).toBe(true);
  }
  expect(syntaxOf(await itemOf('/srv/{{name}}', 'a.json'))?.name).toBe('json');
  expect(needsServiceForSyntax(await itemOf('/srv/{{name}}.pem', 'a'))).toBe(false);
});

test('an unknown syntax is an error that lists the known ones', async () => {
  expect(await problems(template('syntax = "ini"'))).toEqual([
    expect.stringMatching(/^4:\d+ error .*haproxy-map/),
  ]);
});
