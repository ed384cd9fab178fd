import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, NGINX, resourceFiles } from './proxies.ts';

/** Puts a wrapper of a program into the daemon's PATH. Returns a function that counts its runs since the last call. */
function countRuns(directory: string, program: 'nginx' | 'haproxy'): () => number {
  const log = join(directory, 'runs');
  writeFileSync(log, '');
  writeFileSync(join(directory, program), `#!/bin/sh\nprintf x >>${log}\nexec ${peer(program)} "$@"\n`, {
    mode: 0o755,
  });
  return () => {
    const { length } = readFileSync(log);
    writeFileSync(log, '');
    return length;
  };
}

describe.skipIf(peer('nginx') === undefined)('nginx', () => {
  test('is run once for a change of several included files, and keeps its workers if they are invalid', async () => {
    const names = ['a', 'b', 'c'];
    const location = (name: string, text: string): string => `location /${name} { return 200 ${text}; }\n`;
    const nginx = await startManagedProxy(NGINX, {
      sites: (port) => `server { listen 127.0.0.1:${port}; include *.inc; }`,
      files: (directory, service) =>
        Object.assign(
          {},
          ...names.map((name) =>
            resourceFiles(
              directory,
              `${name}.inc`,
              location(name, '{{getv "/text" "0"}}'),
              ['/text'],
              `service = ${service}`,
            ),
          ),
        ),
    });
    const runs = countRuns(nginx.directory, 'nginx');
    expect((await nginx.put('/text', 'one')).code).toBe(0);
    expect([runs(), await nginx.page('a'), await nginx.page('c')]).toEqual([1, 'one', 'one']);

    const worker = await nginx.worker();
    const { code, stderr } = await nginx.put('/text', 'too many words');
    expect([code, stderr]).toEqual([1, expect.stringContaining('invalid number of arguments')]);
    expect(readFileSync(join(nginx.directory, 'a.inc'), 'utf8')).toBe(location('a', 'one'));
    expect([await nginx.worker(), await nginx.page('b')]).toEqual([worker, 'one']);
  });
});

describe.skipIf(peer('haproxy') === undefined)('HAProxy', () => {
  const start = (more: Record<string, string> = {}, settings = '') =>
    startManagedProxy(HAPROXY, {
      sites: (port, directory) => `frontend front
    bind 127.0.0.1:${port}
    http-request return status 200 content-type text/plain lf-string {{getv "/main/text" "0"}}-%[str(key),map(${directory}/values.map)]
backend web
    balance roundrobin
    server a 127.0.0.1:1 weight {{getv "/main/weight" "1"}}`,
      files: (directory, service) => ({
        'values.map': 'key 0\n',
        ...resourceFiles(
          directory,
          'values.map',
          'key {{getv "/value" "0"}}\n',
          ['/value'],
          `service = ${service}\n${settings}`,
        ),
        ...more,
      }),
    });

  test("isn't run for changes of servers and of a map, even if they meet, but a resource's own check is", async () => {
    // The map's check waits for the file `open`, so that the next changes meet.
    const haproxy = await start(
      { open: '' },
      'check_cmd = ": {{.src}}; printf x >>checks; until [ -e open ]; do sleep 0.05; done"',
    );
    const { daemon, directory } = haproxy;
    // What HAProxy has loaded is known after its first reload.
    expect(await daemon.confetctl('retry', join(directory, 'haproxy.cfg'))).toMatchObject({
      code: 0,
    });
    expect((await daemon.confetctl('wait', '--local')).code).toBe(0);
    expect(await haproxy.put('/value', '1')).toMatchObject({ code: 0, stderr: '' });
    expect((await haproxy.put('/main/weight', '2')).code).toBe(0);
    const worker = await haproxy.worker();
    const runs = countRuns(directory, 'haproxy');

    rmSync(join(directory, 'open'));
    writeFileSync(join(directory, 'checks'), '');
    await daemon.confetctl('put', '/value', '2');
    await haproxy.until(async () => expect(readFileSync(join(directory, 'checks'), 'utf8')).toBe('x'));
    for (const value of ['3', '4'])
      for (const key of ['/main/weight', '/value']) await daemon.confetctl('put', key, value);
    writeFileSync(join(directory, 'open'), '');
    expect((await daemon.confetctl('wait', '--local')).code).toBe(0);
    expect([runs(), await haproxy.worker(), await haproxy.page()]).toEqual([0, worker, '0-4']);

    expect((await haproxy.put('/main/text', '1')).code).toBe(0);
    const { stdout } = await daemon.confetctl('why', '--local', join(directory, 'haproxy.cfg'));
    expect(stdout).toMatch(/it takes a reload: .*haproxy\.cfg:8\b/);

    expect((await haproxy.put('/main/weight', '999')).code).toBe(1);
    expect(readFileSync(join(directory, 'haproxy.cfg'), 'utf8')).toContain('weight 4');
  });

  test('is never left with a value in a map that only a start rejects', async () => {
    const haproxy = await startManagedProxy(HAPROXY, {
      sites: (port, directory) => `frontend front
    bind 127.0.0.1:${port}
    http-request return status 200 content-type text/plain lf-string %[str(key),map_str_ip(${directory}/ip.map)]`,
      files: (directory, service) => ({
        'ip.map': 'key 10.0.0.1\n',
        ...resourceFiles(
          directory,
          'ip.map',
          'key {{getv "/ip" "10.0.0.1"}}\n',
          ['/ip'],
          `service = ${service}`,
        ),
      }),
    });
    for (const ip of ['10.0.0.2', '10.0.0.3']) expect((await haproxy.put('/ip', ip)).code).toBe(0);
    expect((await haproxy.status('ip.map')).service.reason).toContain('without a reload');
    expect((await haproxy.put('/ip', '10.0.0.999')).code).toBe(1);
    expect(readFileSync(join(haproxy.directory, 'ip.map'), 'utf8')).toBe('key 10.0.0.3\n');
    expect(await haproxy.page()).toBe('10.0.0.3');
  });
});
