import { chownSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../support/child.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { peer } from '../../support/peers.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

const NGINX = peer('nginx');

describe.skipIf(!CAN_ISOLATE || NGINX === undefined)('the npm package without /proc', () => {
  async function setUp() {
    const [cwd, port] = [scratch(), await claimPort()];
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (name) => `${name}_temp_path tmp;`,
    );
    writeFiles(cwd, {
      'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "nginx.conf"\nservice = { name = "nginx", config = "nginx.conf" }\n`,
      'templates/a.tmpl': `pid nginx.pid; error_log error.log; events {}
        http { access_log off; ${temporary.join(' ')} server { listen 127.0.0.1:${port}; return 200 {{getv "/a"}}; } }\n`,
    });
    const hideProc = ['--mount', 'sh', '-c', 'mount -t tmpfs none /proc && exec "$@"', 'sh'];
    const oneShot = (A: string) =>
      run('unshare', [...hideProc, ...NPM_CONFETD, 'env', '--onetime', '--confdir', '.'], {
        cwd,
        env: { A },
        timeoutMs: 60_000,
      });
    const first = await oneShot('first');
    expect(first, first.stderr).toMatchObject({ code: 0 });
    return { cwd, port, oneShot };
  }

  function start(program: string, ...args: string[]): Child {
    const child = new Child(program, args);
    onTestFinished(async () => {
      await child.end('SIGTERM');
    });
    return child;
  }

  test('reloads nginx through its PID file', async () => {
    const { cwd, port, oneShot } = await setUp();
    const serves = (text: string) =>
      eventually(async () => expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe(text));
    start(NGINX ?? '', '-p', cwd, '-c', 'nginx.conf', '-g', 'daemon off;');
    await serves('first');
    expect(await oneShot('second')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('SIGHUP to process'),
    });
    await serves('second');
  });

  test("another account's PID file can't direct a signal at a process of root", async () => {
    const { cwd, oneShot } = await setUp();
    const stranger = start('sleep', '600');
    writeFiles(cwd, { 'nginx.pid': `${stranger.pid}\n` });
    chownSync(join(cwd, 'nginx.pid'), 65_534, 65_534);
    expect(await oneShot('second')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('as user 65534'),
    });
    expect(readFileSync(join(cwd, 'nginx.conf'), 'utf8')).toContain('first');
    expect(await stranger.end('SIGTERM')).toMatchObject({ signal: 'SIGTERM' });
  });
});
