// What the commands say while nginx serves a file that its resource has left behind.
import { appendFileSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { NGINX } from './proxies.ts';

/** An nginx that includes `sites/*.conf`, and a resource with these settings that writes locations. */
async function start(template: string, settings: (sites: string) => string) {
  const nginx = await startManagedProxy(NGINX, {
    sites: (port, directory) =>
      `server { listen 127.0.0.1:${port}; location / { return 200 "none"; } include ${directory}/sites/*.conf; }`,
    files: (directory, service) => ({
      'sites/.keep': '',
      'templates/site.hbs': template,
      'conf.d/site.toml': `[template]\nsrc = "site.hbs"\nservice = ${service}\n${settings(`${directory}/sites`)}\n`,
    }),
  });
  const ctl = (line: string) => nginx.daemon.confetctl(...line.split(' '));
  const get = (path: string) => fetch(`${nginx.daemon.url}${path}`);
  return {
    ...nginx,
    ctl,
    path: (name: string) => join(nginx.directory, 'sites', name),
    /** The exit codes of `status` and `wait`, the status of readiness, and whether the gauge has the problem. */
    verdicts: async () => [
      (await ctl('status')).code,
      (await ctl('wait --strict')).code,
      (await get('/readyz/render')).status,
      /^confetd_problem\{.*NotPruned/m.test(await (await get('/metrics')).text()),
    ],
  };
}

const [PROBLEM, FINE] = [
  [1, 1, 200, true],
  [0, 0, 200, false],
];

describe.skipIf(peer('nginx') === undefined)('with nginx', () => {
  test('the file from before an edit of dest fails the waits for its keys while it is included', async () => {
    const nginx = await start(
      'location ~ ^/one { return 200 "{{getv "/one/v" "0"}}"; }\n',
      (sites) => `dest = "${sites}/default.conf"`,
    );
    expect((await nginx.ctl('put --wait --strict /one/v 1')).code).toBe(0);
    const resource = readFileSync(join(nginx.directory, 'conf.d/site.toml'), 'utf8');
    writeFiles(nginx.directory, { 'conf.d/site.toml': resource.replace('default.conf', 'one.conf') });
    await nginx.until(async () => expect((await nginx.status('sites/one.conf')).state).toBe('up_to_date'));

    expect(await nginx.ctl('put --wait /one/v 3')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('default.conf is no longer wanted'),
    });
    expect([await nginx.page('one'), await nginx.verdicts()]).toEqual(['1', PROBLEM]);
    expect((await nginx.ctl('put --wait --strict /main/other 1')).stderr).not.toContain('default.conf');

    renameSync(nginx.path('default.conf'), nginx.path('default.off'));
    expect((await nginx.ctl('put --wait --strict /one/v 3')).code).toBe(0);
    expect([await nginx.page('one'), await nginx.verdicts()]).toEqual(['3', FINE]);
  }, 120_000);

  test('the edited file of a deleted item is a problem until it is gone or accepted', async () => {
    const nginx = await start(
      'location /{{@name}} { return 200 "site"; }\n',
      (sites) => `for_each = "/sites/*"\ndest = "${sites}/{{name}}.conf"`,
    );
    for (const name of ['a', 'b', 'c']) await nginx.put(`/sites/${name}/v`, '1');
    for (const name of ['b', 'c']) appendFileSync(nginx.path(`${name}.conf`), '\n');
    for (const name of ['b', 'b', 'c'])
      expect((await nginx.ctl(`del --wait --check=false --prefix /sites/${name}/`)).code).toBe(1);
    await nginx.daemon.stop();
    await nginx.daemon.restart();
    await nginx.until(async () => expect(await nginx.verdicts()).toEqual(PROBLEM));
    expect((await nginx.ctl('del --wait --prefix /sites/b/')).code).toBe(1);
    expect((await nginx.ctl('del --wait --prefix /sites/d/')).code).toBe(0);
    expect((await nginx.ctl('put --wait /sites/a/v 2')).code).toBe(0);
    expect((await nginx.ctl(`why ${nginx.path('b.conf')}`)).stdout).toContain('edited by hand');

    expect((await nginx.ctl(`accept ${nginx.path('c.conf')}`)).code).toBe(0);
    rmSync(nginx.path('b.conf'));
    expect((await nginx.ctl('del --wait --prefix /sites/b/')).code).toBe(0);
    expect([await nginx.page('b'), await nginx.page('c'), await nginx.verdicts()]).toEqual([
      'none',
      'site',
      FINE,
    ]);
  }, 120_000);
});
