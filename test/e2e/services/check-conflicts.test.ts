import { chmodSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, NGINX, resourceFiles } from './proxies.ts';

test.skipIf(peer('nginx') === undefined)(
  '--check refuses a valid file that a reload would reject',
  async () => {
    const { daemon } = await startManagedProxy(NGINX, {
      sites: (port) => `limit_req_zone {{getv "/main/zone" "$host zone=one:1m" | raw}} rate=1r/s;
server { listen 127.0.0.1:${port}; return 200; }`,
    });
    const put = (zone: string) => daemon.confetctl('put', '--check', '--wait', '/main/zone', zone);
    const { code, stdout, stderr } = await put('$uri zone=one:1m');
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('allow_restart')]);
    expect((await daemon.confetctl('get', '/main/zone')).stdout).toBe('');
    expect(await put('$uri zone=two:1m')).toMatchObject({ code: 0 });
  },
);

describe.skipIf(peer('haproxy') === undefined)("a check of a map's value", () => {
  const MISSING = "selects the backend 'bleu', which doesn't exist";

  /** `/live` selects the backend, and `/main/other` names the one beside `blue`. The value `retired` never had one. */
  async function start({ frontend = '', settings = '' } = {}) {
    const proxy = await startManagedProxy(HAPROXY, {
      sites: (port, directory) => `frontend web
  bind 127.0.0.1:${port}
  use_backend %[str(live),map(${directory}/live.map)]
  ${frontend}
backend blue
  http-request return status 200 content-type text/plain string blue
backend {{getv "/main/other" "green"}}
  http-request return status 200 content-type text/plain string other`,
      files: (directory, service) => {
        // A file that others can't read is sensitive.
        chmodSync(directory, 0o755);
        const template = 'old retired\nlive {{getv "/live" "blue"}}\n';
        return {
          'live.map': 'old retired\nlive blue\n',
          ...resourceFiles(directory, 'live.map', template, ['/live'], `service = ${service}\n${settings}`),
        };
      },
    });
    const run = async (...args: string[]) => {
      const { code, stdout, stderr } = await proxy.daemon.confetctl(...args, '--strict');
      return { code, output: stdout + stderr };
    };
    const put = (key: string, value: string) => run('put', '--check', '--wait', key, value);
    const dryRun = (keys: object) => {
      writeFiles(proxy.directory, { 'keys.json': JSON.stringify(keys) });
      return run('apply', '--dry-run', '--prefix', '/', `${proxy.directory}/keys.json`);
    };
    return { ...proxy, put, dryRun };
  }

  test('finds that it would lose its backend, before anything is written', async () => {
    const { put, dryRun, page, daemon } = await start();
    const refused = { code: 1, output: expect.stringContaining(MISSING) };
    expect(await put('/live', 'bleu')).toEqual(refused);
    expect(await dryRun({ live: 'bleu' })).toEqual(refused);
    expect([(await daemon.confetctl('get', '/live')).stdout, await page()]).toEqual(['', 'blue']);

    const quiet = { code: 0, output: expect.not.stringContaining('warns') };
    expect(await dryRun({ live: 'bleu', main: { other: 'bleu' } })).toEqual(quiet);
    expect(await put('/live', 'green')).toEqual(quiet);
    expect(await put('/main/other', 'red')).toEqual({ code: 1, output: expect.stringContaining("'green',") });
    expect(await page()).toBe('other');
  });

  test('is silent if the frontend has a default', async () => {
    const { put, page } = await start({ frontend: 'default_backend blue' });
    expect(await put('/live', 'bleu')).toEqual({ code: 0, output: expect.not.stringContaining('warns') });
    expect(await page()).toBe('blue');
  });

  test("doesn't quote a sensitive map", async () => {
    const { put } = await start({ settings: 'sensitive = true' });
    expect(await put('/live', 'green')).toMatchObject({ code: 0 });
    const { code, output } = await put('/main/other', 'red');
    expect([code, output]).toEqual([1, expect.stringContaining('confetd warns about haproxy')]);
    expect(output).not.toContain("'green'");
  });
});
