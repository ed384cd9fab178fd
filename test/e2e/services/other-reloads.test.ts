import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, NGINX, resourceFiles } from './proxies.ts';

describe.skipIf(peer('nginx') === undefined)('with an nginx that others reload too', () => {
  test("the workers of another's reload are no proof of a change that nginx rejects", async () => {
    const nginx = await startManagedProxy(NGINX, {
      sites: (port) => `limit_req_zone {{getv "/main/key" "$host" | raw}} zone=one:1m rate=1r/s;
include slow.map; server { listen 127.0.0.1:${port}; return 200 "main"; }`,
      files: () => ({ 'slow.map': '' }),
    });
    const path = (name: string): string => join(nginx.directory, name);
    const patterns = Array.from({ length: 25_000 }, (_, index) => `~^/${index}/(a|b)+$ ${index};`);
    // The verification is the last step before the reload. It has nginx begin a slow reload of the previous file.
    writeFileSync(path('slow.source'), `map $uri $slow { ${patterns.join('\n')} }`);
    writeFileSync(
      path('verify.sh'),
      `grep -q remote_addr nginx.conf || exit 0
master=$(cat run/nginx.pid)
cp slow.source slow.map && mv nginx.conf new.conf && cp previous.conf nginx.conf && kill -HUP $master
until ls -l /proc/$master/fd | grep -q slow.map; do :; done
mv new.conf nginx.conf`,
    );
    writeFileSync(path('previous.conf'), readFileSync(path('nginx.conf')));
    await nginx.daemon.stop();
    const resource = readFileSync(path('conf.d/nginx.conf.toml'), 'utf8');
    writeFileSync(
      path('conf.d/nginx.conf.toml'),
      `${resource}verify_cmd = "cd ${nginx.directory} && sh verify.sh"\n`,
    );
    await nginx.daemon.restart();

    const { code, stderr } = await nginx.put('/main/key', '$remote_addr');
    expect([code, stderr]).toEqual([1, expect.stringContaining('previously it used the "$host" key')]);
    expect(readFileSync(path('nginx.conf'), 'utf8')).toContain('$host');
  }, 120_000);

  test('neither a worker that is replaced nor a reload for a log rotation causes a reload', async () => {
    const nginx = await startManagedProxy(NGINX, {
      sites: (port) => `server { listen 127.0.0.1:${port}; return 200 "{{getv "/main/text" "0"}}"; }`,
    });
    expect((await nginx.put('/main/text', '1')).code).toBe(0);
    const killed = await nginx.worker();
    process.kill(Number(killed), 'SIGKILL');
    await nginx.worker(killed);
    expect((await nginx.status()).state).toBe('up_to_date');
    const worker = await nginx.reloadByHand();
    expect((await nginx.status()).state).toBe('up_to_date');
    // The start of a daemon acts on all that a poll would find.
    await nginx.daemon.stop();
    await nginx.daemon.restart();
    expect((await nginx.daemon.confetctl('wait', '--local')).code).toBe(0);
    expect(await nginx.worker()).toBe(worker);
  }, 120_000);
});

describe.skipIf(peer('haproxy') === undefined)('with an HAProxy that others reload too', () => {
  async function start() {
    const haproxy = await startManagedProxy(HAPROXY, {
      sites: (port, directory) => `frontend web
    bind 127.0.0.1:${port}
    http-request return status 200 content-type text/plain lf-string "%[str(a),map(${directory}/a.map)]"
{{if getv "/main/map" ""}}{{end}}backend pool
    server one 127.0.0.1:9 weight {{getv "/main/weight" "1"}}`,
      files: (directory, service) => ({
        'a.map': 'a rendered\n',
        ...resourceFiles(
          directory,
          'a.map',
          'a {{getv "/main/map" "rendered"}}\n',
          ['/main'],
          `service = ${service}`,
        ),
      }),
    });
    const dest = join(haproxy.directory, HAPROXY.file);
    /** Changes the weight, and returns whether that has reloaded HAProxy. */
    const reloadsFor = async (weight: number): Promise<boolean> => {
      const worker = await haproxy.worker();
      expect((await haproxy.put('/main/weight', String(weight))).code).toBe(0);
      return (await haproxy.worker()) !== worker;
    };
    await reloadsFor(2);
    expect(await reloadsFor(3)).toBe(false);
    /** Returns a function that undoes the edit in the file. */
    const editAndReload = async (): Promise<() => void> => {
      const rendered = readFileSync(dest, 'utf8');
      writeFileSync(dest, rendered.replace('lf-string "', 'lf-string "edited '));
      await haproxy.reloadByHand();
      await eventually(async () => expect(await haproxy.page()).toMatch(/^edited /));
      return () => writeFileSync(dest, rendered);
    };
    return { ...haproxy, reloadsFor, editAndReload };
  }

  test.each([
    ['is still in place', false],
    ['has been undone', true],
  ])(
    'a change of a weight reloads away an edit that %s',
    async (_name, isUndone) => {
      const haproxy = await start();
      const undo = await haproxy.editAndReload();
      if (isUndone) undo();
      expect(await haproxy.reloadsFor(4)).toBe(true);
      expect(await haproxy.page()).toBe('rendered');
      expect(await haproxy.reloadsFor(5)).toBe(false);
    },
    120_000,
  );

  test('a repair reloads, even if it comes with a change of a map that needs no reload', async () => {
    const haproxy = await start();
    const worker = await haproxy.worker();
    expect((await haproxy.put('/main/map', 'first')).code).toBe(0);
    expect(await haproxy.worker()).toBe(worker);
    await haproxy.editAndReload();
    expect((await haproxy.put('/main/map', 'changed')).code).toBe(0);
    await haproxy.worker();
    expect(await haproxy.page()).toBe('changed');
  }, 120_000);

  test('a reload of the files as they are leaves the next weight to be changed without one', async () => {
    const haproxy = await start();
    await haproxy.reloadByHand();
    expect(await haproxy.reloadsFor(4)).toBe(false);
  }, 120_000);
});
