import { expect, test } from 'vitest';
import { host, newHost, services, spec } from '../../service-fixture.ts';

test("a running `nginx -t` doesn't hide that a stopped nginx lacks a site", async () => {
  newHost();
  const [config, site] = ['/etc/nginx/nginx.conf', '/etc/nginx/sites-available/a'];
  host.texts.set(config, 'http { include sites-enabled/*; }');
  const { configuration } = services({
    ...spec,
    name: 'nginx',
    id: 'nginx',
    driver: 'nginx',
    programs: ['nginx'],
    config,
    pidFile: '/run/nginx.pid',
    startCmd: `nginx -c ${config}`,
  });
  const content = Buffer.from('server { }');
  const files = [{ dest: site, role: 'fragment', before: content, after: content }];
  const findUnused = async () => (await host.finish(Promise.resolve(configuration?.findUses(files))))?.unused;
  expect(await findUnused()).toEqual(new Set([site]));

  const check = host.start('nginx', { title: `nginx -t -c ${config}` });
  host.clock.schedule(100, () => host.kill(check.pid));
  expect(await findUnused()).toEqual(new Set([site]));
});
