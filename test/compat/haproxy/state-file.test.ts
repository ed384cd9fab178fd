import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { askHaproxy } from '../../support/ask-haproxy.ts';
import { Instance, type Setup } from './instance.ts';
import { haproxyPrograms } from './programs.ts';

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

/** What a server has from its line or from a state file. */
async function settings(haproxy: Instance): Promise<unknown> {
  const names =
    'addr port use_ssl op_state admin_state uweight check_state check_port agent_state agent_port';
  return Promise.all(names.split(' ').map(async (name) => [name, await column(haproxy, `srv_${name}`)]));
}

/** Each name stands for a kind of change. */
const BEFORE = `server gains-ssl 127.0.0.1:81 check
  server loses-ssl 127.0.0.1:81 check ssl verify none
  server enabled 127.0.0.1:81 check disabled
  server follows-enabled 127.0.0.1:81 track enabled
  server loses-check 127.0.0.1:81 check
  server follows-loser 127.0.0.1:81 track loses-check
  server gains-track 127.0.0.1:81 check
  server loses-agent 127.0.0.1:81 agent-check agent-port 91 agent-inter 1h
  server variable 127.0.0.1:"$PORT"
  server-template template 1 127.0.0.1:81
  default-server verify none
  server default-server 127.0.0.1:81`;
const AFTER = `server gains-ssl 127.0.0.1:81 check ssl verify none
  server loses-ssl 127.0.0.1:81 check check-ssl verify none
  server enabled 127.0.0.1:81 check
  server follows-enabled 127.0.0.1:81 track enabled
  server loses-check 127.0.0.1:81
  server follows-loser 127.0.0.1:81 track gains-ssl
  server gains-track 127.0.0.1:81 track gains-ssl
  server loses-agent 127.0.0.1:81
  server variable 127.0.0.1:"$PORT"
  server-template template 1 127.0.0.1:81 ssl verify none
  default-server verify none ssl
  server default-server 127.0.0.1:81`;
const NAMES = BEFORE.split('\n').flatMap((line) => /^ *server (\S+)/.exec(line)?.[1] ?? []);

/** The first check of a server comes at once, unless others precede it. */
const withPort = (servers: string, port: number) => ({
  'haproxy.cfg': files(`server first 127.0.0.1:81 check disabled\n${servers}`)['haproxy.cfg'].replace(
    'global\n',
    `global\n  setenv PORT ${port}\n`,
  ),
});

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

  test.each<[string, Setup, string | undefined]>([
    ['as they were', {}, undefined],
    ['with a reload command that saves the state too', { hasReloadCmd: true, beforeReload: SAVE }, undefined],
    ['in maintenance', {}, 'maint'],
    ['draining', {}, 'drain'],
  ])('changed servers are as after a start without a state: %s', async (_name, setup, state) => {
    const haproxy = await Instance.start(program, withPort(BEFORE, 81), setup);
    onTestFinished(() => haproxy.stop());
    const fresh = await Instance.start(program, withPort(AFTER, 82));
    onTestFinished(() => fresh.stop());
    for (const setting of ['loses-check health', 'gains-track health', 'loses-agent agent'])
      await haproxy.command(`set server web/${setting} down`);
    await haproxy.command('set server web/loses-agent weight 7');
    if (state !== undefined)
      for (const name of NAMES.filter((one) => one !== 'enabled'))
        for (const one of [haproxy, fresh]) await one.command(`set server web/${name} state ${state}`);

    const { status, reason } = await haproxy.apply(withPort(AFTER, 82));
    expect(status, reason).toBe('active');
    expect(reason).not.toContain('corrected');
    expect(await settings(haproxy)).toEqual(await settings(fresh));
    expect(haproxy.process.output).not.toMatch(/server-state|state file.*(?:line|corrupt)/);
  });

  test("a new weight keeps the state, and another `defaults` section doesn't", async () => {
    const servers = (weight: number) => `server first 127.0.0.1:81 check disabled
      server a 127.0.0.1:81 check weight ${weight + 1}
      server b 127.0.0.1:81 weight ${weight}`;
    const haproxy = await start(servers(0));
    for (const setting of ['a health down', 'b state drain'])
      await haproxy.command(`set server web/${setting}`);
    await haproxy.apply(files(servers(5)));
    expect(await column(haproxy, 'srv_uweight')).toMatchObject({ a: '6', b: '5' });
    expect(await column(haproxy, 'srv_op_state')).toMatchObject({ a: '0' });
    expect(statSync(haproxy.path('state')).mode & 0o777).toBe(0o600);

    const text = files(servers(5))['haproxy.cfg'].replace('inter 1h', 'inter 1h ssl verify none');
    expect((await haproxy.apply({ 'haproxy.cfg': text })).reason).not.toContain('corrected');
    expect(await column(haproxy, 'srv_use_ssl')).toMatchObject({ a: '1', b: '1' });
    expect(await column(haproxy, 'srv_admin_state')).toMatchObject({ a: '0', b: '8' });
  });

  test.each<[string, Setup['knowledge'], string]>([
    ['assumed', { isBeforeAssumed: true }, '7'],
    ['unknown', { before: undefined }, '1'],
  ])(
    'what has changed at run time undoes nothing if the loaded file is %s',
    async (_name, knowledge, weight) => {
      const servers = `server a 127.0.0.1:81 check addr 127.0.0.2
      server b 127.0.0.1:82
      server c 127.0.0.1:83 ssl verify none
      server d 127.0.0.1:84`;
      const haproxy = await start(servers, 'global', { knowledge: { ...knowledge } });
      const commands = [
        'a check-addr 127.0.0.3',
        'b addr 127.0.0.1 port 1',
        'b state maint',
        'c ssl off',
        'd weight 7',
      ];
      for (const setting of commands) await haproxy.command(`set server web/${setting}`);
      expect((await haproxy.apply(files(`${servers}\n# changed`))).reason).not.toContain('corrected');
      expect(await column(haproxy, 'srv_check_addr')).toMatchObject({ a: '127.0.0.2' });
      expect(await column(haproxy, 'srv_port')).toMatchObject({ b: '82' });
      expect(await column(haproxy, 'srv_admin_state')).toMatchObject({ b: '1' });
      expect(await column(haproxy, 'srv_use_ssl')).toMatchObject({ c: '1' });
      expect(await column(haproxy, 'srv_uweight')).toMatchObject({ d: weight });
    },
  );

  test('only maintenance by hand outlasts the changes that took no reload', async () => {
    const servers = (word: string) => `server a 127.0.0.1:81 ${word}\nserver b 127.0.0.1:82`;
    const without = (word: string) => ({
      'haproxy.cfg': files(servers(word))['haproxy.cfg'].replace(/.*load-server-state.*\n/, ''),
    });
    const haproxy = await Instance.start(program, without(''));
    onTestFinished(() => haproxy.stop());
    const worker = await haproxy.worker();
    await haproxy.apply(without('disabled'));
    expect(await haproxy.worker()).toBe(worker);
    await haproxy.command('set server web/b state maint');
    await haproxy.apply(files(servers('')));
    expect(await column(haproxy, 'srv_admin_state')).toEqual({ a: '0', b: '1' });
  });

  test('after an old state was loaded all the same, a port and TLS are corrected, and an address is reported', async () => {
    const haproxy = await start('server a 127.2:81', 'global', {
      hasReloadCmd: true,
      beforeReload: 'cp old state',
    });
    writeFileSync(haproxy.path('old'), await haproxy.command('show servers state'));
    expect(await haproxy.apply(files('server a 127.2:82 ssl verify none'))).toMatchObject({
      status: 'active',
      reason: expect.stringContaining('outdated values from its server state file'),
    });
    expect(await column(haproxy, 'srv_port')).toEqual({ a: '82' });
    expect(await column(haproxy, 'srv_use_ssl')).toEqual({ a: '1' });
    expect(await haproxy.apply(files('server a 127.3:82'))).toMatchObject({ status: 'unverified' });
  });

  test.each(['global', 'local'])('a %s state is gone after its reload', async (scope) => {
    const haproxy = await start('server a 127.0.0.1:81', scope);
    await haproxy.command('set server web/a weight 7');
    await haproxy.apply(files('server a 127.0.0.1:81\n# changed', scope));
    expect(await column(haproxy, 'srv_uweight')).toEqual({ a: '7' });
    expect(readFileSync(haproxy.path(scope === 'local' ? 'web' : 'state'), 'utf8')).toBe('1\n');
  });

  test('the port and address of a check cause no warning at a reload', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const line = `server a 127.0.0.1:81 check addr 127.0.0.1 port ${port}`;
    const haproxy = await start(line);
    writeFileSync(haproxy.path('state'), '1\n');
    await haproxy.command('set server web/a weight 7');
    for (const serial of [1, 2]) {
      // With `zero-warning`, HAProxy refuses a reload that has a warning.
      const { status, reason } = await haproxy.apply(files(`${line}\nglobal\n  zero-warning # ${serial}`));
      expect(status, reason).toBe('active');
    }
    expect(await column(haproxy, 'srv_uweight')).toEqual({ a: '7' });
    expect(await column(haproxy, 'srv_check_addr')).toEqual({ a: '127.0.0.1' });
  });

  test('the state is gone after a refused reload', async () => {
    const haproxy = await start('server a 127.0.0.1:81');
    const { status } = await haproxy.apply(files('server a 127.0.0.1:81\nbind unix@missing/a.sock'));
    expect([status, readFileSync(haproxy.path('state'), 'utf8')]).toEqual(['rejected', '1\n']);
  });

  test('a state that the reload command has saved stays', async () => {
    const haproxy = await start('server a 127.0.0.1:81', 'global', {
      hasReloadCmd: true,
      beforeReload: SAVE,
    });
    await haproxy.apply(files('server a 127.0.0.1:81\n# changed'));
    expect(readFileSync(haproxy.path('state'), 'utf8')).toContain(' a 127.0.0.1 ');
  });

  test("a file with other content isn't overwritten", async () => {
    const haproxy = await start('server a 127.0.0.1:81');
    writeFileSync(haproxy.path('state'), 'precious\n');
    expect(await haproxy.apply(files('server a 127.0.0.1:82'))).toMatchObject({
      status: 'unverified',
      reason: expect.stringContaining("isn't a server state file"),
    });
    expect(readFileSync(haproxy.path('state'), 'utf8')).toBe('precious\n');
  });
});
