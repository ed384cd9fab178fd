import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { askHaproxy } from '../../support/ask-haproxy.js';
import { Instance, type Setup } from './instance.js';
import { haproxyPrograms } from './programs.js';

const files = (servers: string, scope = 'global') => ({
  'haproxy.cfg': `global
  nbthread 1
  maxconn 100
  setenv NAME state
  server-state-file "$NAME"
defaults
  timeout connect 5s
  timeout client 5s
  timeout server 5s
  load-server-state-from-file ${scope}
  default-server inter 1h
listen web
  bind unix@front.sock
${servers}
`,
});

const SAVE = `${askHaproxy('master.sock', 'show servers state')} > state`;

async function column(haproxy: Instance, name: string): Promise<Record<string, string | undefined>> {
  const [, header = '', ...lines] = (await haproxy.command('show servers state web')).trim().split('\n');
  const index = header.slice(2).split(' ').indexOf(name);
  return Object.fromEntries(lines.map((line) => [line.split(' ')[3], line.split(' ')[index]]));
}

describe.each(await haproxyPrograms())('HAProxy $version with a server state file', (program) => {
  async function start(servers: string, scope?: string, setup?: Setup): Promise<Instance> {
    const haproxy = await Instance.start(program, files(servers, scope), setup);
    onTestFinished(() => haproxy.stop());
    return haproxy;
  }

  test.each<[string, string, Setup]>([
    ['one file', 'global', {}],
    ['a file for each backend', 'local', {}],
    ['a reload command that saves the state too', 'global', { hasReloadCmd: true, beforeReload: SAVE }],
  ])('gets all of a change, and keeps the current state of the rest: %s', async (_name, scope, setup) => {
    const unchanged = `server f 127.0.0.1:86
        server g 127.0.0.1:87
        server h 127.0.0.1:88 check`;
    // HAProxy takes 127.2 for a host name, which resolves to 127.0.0.2.
    const haproxy = await start(
      `server a 127.0.0.1:81
        server b localhost:82
        server c 127.0.0.1:83 check port 93
        server d 127.0.0.1:84 check port 94
        server e 127.0.0.1:85 disabled
        ${unchanged}
        server i 127.2:89
        server j 127.2:90
        server k 127.0.0.1:91 check addr 127.0.0.2`,
      scope,
      setup,
    );
    await haproxy.command('set server web/g state maint');
    writeFileSync(haproxy.path('state'), await haproxy.command('show servers state'));
    for (const setting of ['g state ready', 'f state maint', 'h health down', 'j state maint'])
      await haproxy.command(`set server web/${setting}`);
    const next = files(
      `server a 127.0.0.1:181
        server b localhost:182
        server c 127.0.0.1:83 check port 193
        server d 127.0.0.1:84 check
        server e 127.0.0.1:85
        ${unchanged}
        server i 127.3:89
        server j 127.3:190
        server k 127.0.0.1:91 check addr 127.0.0.3`,
      scope,
    );

    for (const change of [next, { ...next, 'other.map': 'a b\n' }]) {
      const { status, reason } = await haproxy.apply(change);
      expect(status, reason).toBe('active');
      expect(await column(haproxy, 'srv_addr')).toMatchObject({ i: '127.0.0.3', j: '127.0.0.3' });
      expect(await column(haproxy, 'srv_port')).toMatchObject({ a: '181', b: '182', j: '190' });
      expect(await column(haproxy, 'srv_check_port')).toMatchObject({ c: '193', d: '0' });
      expect(await column(haproxy, 'srv_check_addr')).toMatchObject({ k: '127.0.0.3' });
      expect(await column(haproxy, 'srv_op_state')).toMatchObject({ e: '2', f: '0', g: '2', h: '0', j: '0' });
    }
  });

  test('after an old state was loaded all the same, a port is corrected, and an address is reported', async () => {
    const haproxy = await start('server a 127.2:81', 'global', {
      hasReloadCmd: true,
      beforeReload: 'cp old state',
    });
    writeFileSync(haproxy.path('old'), await haproxy.command('show servers state'));
    expect(await haproxy.apply(files('server a 127.2:82'))).toMatchObject({
      status: 'active',
      reason: expect.stringContaining('outdated values from its server state file'),
    });
    expect(await column(haproxy, 'srv_port')).toEqual({ a: '82' });
    expect(await haproxy.apply(files('server a 127.3:82'))).toMatchObject({ status: 'unverified' });
  });

  test('a file with other content isn’t overwritten', async () => {
    const haproxy = await start('server a 127.0.0.1:81');
    writeFileSync(haproxy.path('state'), 'precious\n');
    expect(await haproxy.apply(files('server a 127.0.0.1:82'))).toMatchObject({
      status: 'unverified',
      reason: expect.stringContaining("isn't a server state file"),
    });
    expect(readFileSync(haproxy.path('state'), 'utf8')).toBe('precious\n');
  });
});
