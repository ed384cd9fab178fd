import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { confetctl, RunningCommand } from '../../support/confetctl.ts';
import { claimPort, Daemon, directoryWith, eventually } from '../../support/daemon.ts';
import { peer, peers } from '../../support/peers.ts';
import { eachStore, type StoreKind } from '../../support/stores.ts';

const CHEAP_HASHES = '--bcrypt-cost=4';

/** Returns a function that runs a command as a user whose password is `pw`. */
function commandsAt(endpoint: string) {
  return async (user: string, line: string, input = ''): Promise<string> => {
    const argv = ['--endpoints', endpoint, '--user', `${user}:pw`, ...line.split(' ')];
    const { exitCode, stdout, stderr } = await confetctl(argv, input);
    return `${stdout}${stderr}exit ${exitCode}`;
  };
}

/** Enables authentication, with the user `u`, who has the empty role `r`. */
async function enableUsers(endpoint: string): Promise<void> {
  for (const line of [
    'user add root:pw',
    'user add u:pw',
    'role add r',
    'user grant-role u r',
    'auth enable',
  ])
    expect(await commandsAt(endpoint)('root', line)).toMatch(/exit 0$/);
}

async function storeWithUsers({ start }: StoreKind) {
  const store = await start(CHEAP_HASHES);
  onTestFinished(async () => {
    await store.stop();
  });
  await enableUsers(store.endpoint);
  return { store, as: commandsAt(store.endpoint) };
}

/** A member, or a proxy of etcd, whose nginx has the servers below `/web/`. */
async function balancerWithUsers(kind: StoreKind) {
  const cwd = directoryWith({
    'conf.d/web.toml':
      '[template]\nsrc = "web.tmpl"\ndest = "nginx.conf"\nkeys = ["/web"]\nservice = "nginx"',
    'templates/web.tmpl': `pid nginx.pid; error_log error.log; events {} http {
      access_log off; client_body_temp_path tmp; proxy_temp_path tmp;
      fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
      upstream web { server 127.0.0.1:9; {{range getvs "/web/*"}}server {{.}};{{end}} }
      server { listen 127.0.0.1:${await claimPort()}; location / { proxy_pass http://web; } } }`,
  });
  const flags = kind.isEtcd
    ? [...(await storeWithUsers(kind)).store.proxyFlags, '--user=root:pw']
    : [CHEAP_HASHES];
  const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd, ...flags] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  if (!kind.isEtcd) await enableUsers(daemon.endpoint);
  const as = commandsAt(daemon.endpoint);
  await eventually(async () =>
    expect(await as('root', 'apply - --wait', '/web/z: 127.0.0.1:8')).toMatch(/exit 0$/),
  );
  const nginx = new Child(peer('nginx') ?? '', [
    '-p',
    cwd,
    '-c',
    join(cwd, 'nginx.conf'),
    '-g',
    'daemon off;',
  ]);
  onTestFinished(async () => {
    await nginx.end('SIGTERM');
  });
  await eventually(async () => expect(await as('root', 'wait --local --strict')).toMatch(/exit 0$/));
  return { endpoint: daemon.endpoint, as };
}

function register(endpoint: string, ...args: readonly string[]): RunningCommand {
  return new RunningCommand(['--endpoints', endpoint, '--user=u:pw', 'register', '--stop-delay=0', ...args]);
}

describe.each(eachStore())('on $name', (kind) => {
  test.skipIf(!peers('nginx'))('the ready-made roles allow their tasks, and no others', async () => {
    const { endpoint, as } = await balancerWithUsers(kind);
    await as('root', 'role add r --register /web/a');
    const server = register(endpoint, '/web/a', '127.0.0.1:1');
    await server.printedOnStderr('registered');
    await as('root', 'wait --local');
    server.signal('SIGTERM');
    expect((await server.result).stderr).toMatch(/^\/web\/a: registered\n\/web\/a: removed\n.*: drained\n$/s);
    for (const line of ['put /web/ab 1', 'get /_confetd/details/a', 'put /_confetd/requests/wait/1 1'])
      expect(await as('u', line)).toMatch(/permission denied/);

    expect(await as('u', 'get --prefix /_confetd/requests/drain/%2Fweb%2Fa/')).toBe('exit 0');
    for (const line of ['get', 'del'])
      expect(await as('u', `${line} --prefix /_confetd/requests/drain/%2Fweb%2F/`)).toMatch(
        /permission denied/,
      );

    for (const line of ['role add ci --deploy /db --deploy /web/', 'user add ci:pw', 'user grant-role ci ci'])
      await as('root', line);
    const apply = 'apply - --prefix /web/ --prune --drain';
    expect(await as('ci', apply, '/web/b: 127.0.0.1:2')).toMatch(/check passed.*drained.*exit 0$/s);
    expect(await as('ci', 'put --check --wait --strict /web/c 127.0.0.1:3')).toMatch(/exit 0$/);
    expect(await as('ci', 'del --drain /web/c')).toMatch(/drained.*exit 0$/s);
    for (const line of ['wait', 'status', 'why', 'rollback /web/ --revision 1 --wait'])
      expect(await as('ci', line)).toMatch(/exit 0$/);
    for (const key of [
      '/website',
      '/_confetd/hosts/a',
      '/_confetd/requests/control/1',
      '/_confetd/requests/wait/@shared/1',
    ])
      expect(await as('ci', `put ${key} 1`)).toMatch(/permission denied/);
  });

  test.skipIf(!peers('nginx'))('--register controls no file, and sees no text of one', async () => {
    const { endpoint, as } = await balancerWithUsers(kind);
    for (const line of [
      'role add r --register /web/',
      'role add ci --deploy /web/',
      'user add ci:pw',
      'user grant-role ci ci',
    ])
      await as('root', line);
    const grant = 'role grant-permission ROLE read /_confetd/ --prefix';
    const file = (await as('root', 'status --local -w json')).match(/"dest":"([^"]+)"/)?.[1];
    for (const action of ['pause', 'resume', 'retry', 'accept']) {
      expect(await as('u', `${action} ${file}`)).toMatch(new RegExp(`${grant}.*exit 1$`, 's'));
      expect(await as('ci', `${action} ${file}`)).toMatch(/exit 0$/);
    }
    const check = (user: string) => as(user, 'apply - --dry-run', '/web/b: 127.0.0.1:2');
    expect(await check('ci')).toContain('upstream web');
    const checked = await check('u');
    expect(checked).toContain(grant);
    expect(checked).not.toContain('upstream web');

    // nginx quotes the parameter that it rejects.
    const server = register(endpoint, '/web/a', '127.0.0.1:1');
    await server.printedOnStderr('registered');
    await as('root', 'wait --local');
    expect(await as('root', 'apply - --check=false --wait', '/web/c: 127.0.0.1:3 hunter2')).toMatch(
      /exit 1$/,
    );
    const { header } = JSON.parse((await as('root', 'get /web/c -w json')).replace(/exit 0$/, ''));
    const drain = `wait ${header.revision} --drain=127.0.0.1:7`;
    expect(await as('ci', drain)).toMatch(/invalid parameter.*exit 1$/s);
    for (const line of ['status --local', `why --local ${file} -w json`, drain]) {
      const shown = await as('u', line);
      expect(shown, line).toContain('check failed');
      expect(shown, line).toContain('grant-permission');
      expect(shown, line).not.toMatch(/invalid\s+parameter/);
    }
    server.signal('SIGTERM');
    const { stderr } = await server.result;
    expect(stderr).toContain(grant);
    expect(stderr).not.toContain('hunter2');
  });

  test('creating a role can be repeated, and takes no permission away', async () => {
    const { as } = await storeWithUsers(kind);
    await as('root', 'role grant-permission r write /_confetd/ --prefix');
    expect(await as('root', 'role add r --deploy /web')).toBe('Role r updated\nexit 0');
    expect(await as('root', 'role add r --deploy /web')).toBe('Role r already has these permissions\nexit 0');
    for (const line of ['put /_confetd/a 1', 'get /_confetd/a', 'put /web 1', 'put /web/a 1'])
      expect(await as('u', line)).toMatch(/exit 0$/);
    expect(await as('root', 'role add r --deploy=')).toMatch(/need a path.*exit 128$/s);
  });

  describe('a role of an earlier release', () => {
    const REQUESTS = '/_confetd/requests/';
    const removed = (kind: string) => `Removed from role r: readwrite ${REQUESTS}${kind}/ --prefix\n`;

    /** The role may write `/web/a`, the keys below it and those below `/db/`, and all requests of these kinds. */
    async function earlierRole(...kinds: readonly string[]) {
      const { as } = await storeWithUsers(kind);
      for (const permission of [
        ...[
          'readwrite /web/a',
          'readwrite /web/a/ --prefix',
          'write /db/ --prefix',
          'read /shared/ --prefix',
        ],
        ...kinds.map((one) => `readwrite ${REQUESTS}${one}/ --prefix`),
      ])
        await as('root', `role grant-permission r ${permission}`);
      const may = async (line: string): Promise<boolean> => (await as('u', line)).endsWith('exit 0');
      return { as, may, mayAsk: (scope: string) => may(`put ${REQUESTS}${scope}/1 1`) };
    }

    test("loses others' drains if --register is repeated, and keeps those of all its paths", async () => {
      const { as, may, mayAsk } = await earlierRole('drain', 'wait', 'control');
      const repeat = () => as('root', 'role add r --register /new/');
      expect(await repeat()).toBe(`${removed('drain')}Role r updated\nexit 0`);
      for (const scope of ['drain/%2Fnew%2F', 'drain/%2Fweb%2Fa', 'drain/%2Fdb%2F', 'wait/x', 'control/x'])
        expect(await mayAsk(scope), scope).toBe(true);
      for (const scope of ['drain/@shared', 'drain/%2Fshared%2F', 'drain/%2Fweb%2Fa%2F'])
        expect(await mayAsk(scope), scope).toBe(false);
      expect([await may('get /shared/a'), await may('put /db/a 1'), await may('get /db/a')]).toEqual([
        true,
        true,
        false,
      ]);
      expect(await repeat()).toBe('Role r already has these permissions\nexit 0');
    });

    test("loses others' waits too if --deploy is repeated", async () => {
      const { as, mayAsk } = await earlierRole('drain', 'wait');
      expect(await as('root', 'role add r --deploy /web/a')).toBe(
        `${removed('wait')}${removed('drain')}Role r updated\nexit 0`,
      );
      for (const request of ['wait', 'drain']) {
        expect(await mayAsk(`${request}/%2Fdb%2F`)).toBe(true);
        expect(await mayAsk(`${request}/@shared`)).toBe(false);
      }
    });

    test('differs from one that an administrator has let write all drains', async () => {
      const { as, mayAsk } = await earlierRole();
      await as('root', `role grant-permission r write ${REQUESTS}drain/ --prefix`);
      expect(await as('root', 'role add r --deploy /web/a')).toBe('Role r updated\nexit 0');
      expect([await mayAsk('drain/@shared'), await mayAsk('wait/%2Fdb%2F')]).toEqual([true, false]);
    });
  });

  test('register reports missing permissions at the start, with the command that grants them', async () => {
    const { store, as } = await storeWithUsers(kind);
    await as('root', 'role grant-permission r readwrite /web/a');
    const healthy = register(store.endpoint, '/web/a', '127.0.0.1:1');
    await healthy.printedOnStderr("won't be drained when it stops: this user may not ask the hosts");
    healthy.signal('SIGTERM');
    await healthy.result;

    const starting = register(store.endpoint, '/web/b', 'blue', '--probe-command=false');
    await starting.printedOnStderr('permission denied');
    await starting.printedOnStderr("won't be drained when it stops: the value isn't a TCP address");
    await as('root', /role add .*/.exec(starting.stderr)?.[0].replace('ROLE', 'r') ?? '');
    await starting.printedOnStderr('not registered until its probe succeeds');
    expect(await as('u', 'get /web/b')).toBe('exit 0');
    starting.signal('SIGTERM');
    await starting.result;
  });

  test('user passwd fails for a user that can have no password', async () => {
    const { as } = await storeWithUsers(kind);
    const passwd = (name: string) => as('root', `user passwd ${name} --interactive=false`, 'pw');
    await as('root', 'user add machine --no-password');
    expect(await passwd('machine')).toMatch(/^Error: no password was set.*exit 1$/s);
    for (const name of ['u', 'root']) expect(await passwd(name)).toBe('Password updated\nexit 0');
    if (kind.isEtcd) return;
    await as('root', 'auth disable');
    expect(await passwd('machine')).toMatch(/exit 1$/);
  });
});
