import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Load } from '../../e2e/services/load.ts';
import { Child, run } from '../../support/child.ts';
import { claimPort, eventually, runConfetd, scratch } from '../../support/daemon.ts';
import { SERVICE_RELOAD_FAILED } from '../../support/messages.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';
import { haproxyPrograms } from './programs.ts';
import { SLOW_LOADING } from './slow-loading.ts';

describe.each(await haproxyPrograms())('`confetd init haproxy` with HAProxy $version', (program) => {
  test('adds a server and rolls back a rejected change, and no request fails', async () => {
    const cwd = scratch();
    const env = { PATH: `${dirname(program.path)}:${process.env.PATH}` };
    const edit = (name: string, change: (text: string) => string): void =>
      writeFileSync(join(cwd, name), change(readFileSync(join(cwd, name), 'utf8')));
    expect(await runConfetd(['init', 'haproxy'], { cwd })).toMatchObject({ code: 0 });
    // Other tests use the starter's ports.
    const [store, front, example] = [await claimPort(), await claimPort(), await claimPort()];
    edit('local.yaml', (text) => text.replaceAll(':23790', `:${store}`));
    writeFileSync(join(cwd, 'slow.lua'), SLOW_LOADING);
    edit('templates/haproxy.cfg.hbs', (text) => {
      const withPorts = text.replace(':8092', `:${front}`).replace(':8093', `:${example}`);
      const more = 'global\n  lua-load slow.lua\nfrontend more\n  bind {{value}}\n  default_backend app';
      return `${withPorts}{{#each (gets "/haproxy/more/*")}}\n${more}\n{{/each}}\n`;
    });

    const start = (command: string): Child => {
      const child = new Child('sh', ['-c', `exec ${command}`], { cwd, env });
      onTestFinished(async () => {
        await child.end('SIGTERM');
      });
      return child;
    };
    const confetctl = (args: string) =>
      run('sh', ['-c', `${inShell(CONFETCTL)} --endpoints 127.0.0.1:${store} ${args}`]);
    const daemon = start(`${inShell(CONFETD)} --config-file local.yaml`);
    await eventually(
      async () => expect((await fetch(`http://127.0.0.1:${store}/readyz/render`)).ok).toBe(true),
      {
        what: () => daemon.output,
      },
    );
    const out = 'out/haproxy';
    const haproxy = start(
      `${program.path} -W -f ${out}/haproxy.cfg -p ${out}/haproxy.pid -S unix@${out}/master.sock`,
    );
    await haproxy.printed('Loading success');
    expect(await confetctl(`put --wait /services/web/a 127.0.0.1:${example}`)).toMatchObject({ code: 0 });

    let hasSecondServer = false;
    const load = new Load(front, 100, {
      onResponse: (response) => {
        hasSecondServer ||= response.endsWith('second');
      },
    });
    onTestFinished(async () => {
      await load.stop();
    });
    const second = createServer((_request, response) => response.end('second')).listen(
      await claimPort(),
      '127.0.0.1',
    );
    onTestFinished(() => void second.close());
    await once(second, 'listening');
    const { port } = second.address() as AddressInfo;
    expect(await confetctl(`put --wait /services/web/b 127.0.0.1:${port}`)).toMatchObject({ code: 0 });
    await eventually(() => expect(hasSecondServer).toBe(true));

    const good = readFileSync(join(cwd, out, 'haproxy.cfg'), 'utf8');
    const { code, stdout, stderr } = await confetctl('put --wait /haproxy/more/a /missing/front.sock');
    expect(code, daemon.output).toBe(1);
    expect(stdout + stderr).toContain(SERVICE_RELOAD_FAILED);
    // Before 3.0, confetd reloads by a signal, and HAProxy writes its reason only to its standard error.
    if (!program.version.startsWith('2.')) expect(stdout + stderr).toContain('cannot bind UNIX socket');
    expect(readFileSync(join(cwd, out, 'haproxy.cfg'), 'utf8')).toBe(good);

    expect(await confetctl('del --wait /haproxy/more/a')).toMatchObject({ code: 0 });
    const { requests, failures } = await load.stop();
    expect(failures).toEqual([]);
    expect(requests).toBeGreaterThan(100);
  });
});
