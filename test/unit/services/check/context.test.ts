import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { ProcessStart } from '../../../../src/services/os/operating-system.ts';
import { host, newHost, services, setSpec, spec, web } from '../service-fixture.ts';

const WWW = { name: 'www', uid: 33, gid: 33, groups: [33, 110], home: '/var/www' };
const ROOT_LOGIN = { HOME: '/root', USER: 'root', LOGNAME: 'root' };

const contextFor = async (user = 'unit') => services(spec).configuration?.checkContext(user);

beforeEach(() => {
  newHost();
  host.users.push(WWW);
  setSpec({ ...spec, checkArgs: ['-p'] });
});

describe('with a unit', () => {
  function unitWith(...properties: readonly string[]) {
    host.systemd = true;
    setSpec({ ...spec, unit: 'web.service' });
    const output = [
      'LoadState=loaded',
      'ExecStart={ path=/bin/web ; argv[]=/bin/web $OPTIONS ; ignore_errors=no ; pid=0 }',
      ...properties,
    ].join('\n');
    return vi
      .spyOn(host, 'run')
      .mockResolvedValue({ ok: true, exit: { type: 'exited', code: 0 }, output, durationMs: 1 });
  }
  const FILE = 'EnvironmentFiles=/etc/default/web (ignore_errors=no)';

  test('has its account, variables, directory and arguments', async () => {
    host.groups.set('keys', 200);
    host.texts.set('/etc/default/web', 'B=file');
    unitWith(
      'User=www',
      'SupplementaryGroups=keys',
      'AmbientCapabilities=cap_net_bind_service cap_sys_admin',
      'Environment=B=unit C=1 "OPTIONS=-p /srv -v"',
      'UnsetEnvironment=C',
      FILE,
      'EnvironmentFiles=/missing (ignore_errors=yes)',
      'WorkingDirectory=~',
    );
    expect(await contextFor()).toEqual({
      credentials: { uid: 33, gid: 33, groups: [33, 110, 200], capabilities: ['net_bind_service'] },
      inheritsVariables: false,
      variables: { HOME: '/var/www', USER: 'www', LOGNAME: 'www', B: 'file', OPTIONS: '-p /srv -v' },
      secrets: { B: 'file' },
      directory: '/var/www',
      args: ['-p', '/srv'],
    });
  });

  test('asks systemd once for the checks of a change, and again for the next one', async () => {
    const run = unitWith();
    await Promise.all([contextFor(), contextFor()]);
    await contextFor('www');
    expect(run).toHaveBeenCalledTimes(1);
    await host.finish(new Promise<void>((resolve) => host.clock.schedule(300, resolve)));
    await contextFor();
    expect(run).toHaveBeenCalledTimes(2);
  });

  test.each([
    [FILE, 'unit', "web.service needs the environment file /etc/default/web, which doesn't exist"],
    ['User=gone', 'unit', "web.service runs with the user gone, which doesn't exist"],
    ['User=www', 'gone', "the check has to run as the user gone, who doesn't exist"],
  ])('says what is missing with %s and check_user = %s', async (property, user, message) => {
    unitWith(property);
    await expect(contextFor(user)).rejects.toThrow(message);
  });

  test('a check that runs as root gets nothing from the unit of another account', async () => {
    unitWith('User=www', 'Environment=A=1 "OPTIONS=-p /srv"', 'WorkingDirectory=/var/www');
    expect(await contextFor('root')).toEqual({
      inheritsVariables: false,
      variables: ROOT_LOGIN,
      secrets: {},
      directory: '/',
      args: [],
    });
  });

  test('a check that runs as root gets nothing from the environment file of another account', async () => {
    host.texts.set('/etc/default/web', 'A=1');
    host.owners.set('/etc/default/web', WWW.uid);
    unitWith(FILE);
    expect((await contextFor())?.variables).toEqual(ROOT_LOGIN);
    expect((await contextFor('www'))?.variables.A).toBe('1');
  });

  test('keeps the account of a confetd that is not root', async () => {
    host.accounts.ownUid = 1000;
    unitWith('User=www', 'Environment=A=1');
    expect(await contextFor()).toMatchObject({ credentials: undefined, variables: { A: '1' } });
  });
});

describe('without a unit', () => {
  function startedWith(more: Partial<ProcessStart>): void {
    const start = {
      uid: 33,
      gid: 33,
      groups: [33],
      hasChangedUser: false,
      mayBindLowPorts: false,
      argv: [],
      environment: ['A=1', 'NOTIFY_SOCKET=/run/notify', 'HAPROXY_STARTUP_VERSION=2.6.12', 'a title'],
      commandLine: 'web -p /srv',
      directory: '/srv',
      ...more,
    };
    Object.assign(web.main ?? {}, { start });
  }

  test('has the account, variables, directory and arguments of the process', async () => {
    startedWith({});
    expect(await contextFor()).toEqual({
      credentials: { uid: 33, gid: 33, groups: [33], capabilities: [] },
      inheritsVariables: false,
      variables: { HOME: '/var/www', USER: 'www', LOGNAME: 'www', A: '1' },
      secrets: { A: '1' },
      directory: '/srv',
      args: ['-p', '/srv'],
    });
  });

  test.each([
    ['unit', { hasChangedUser: true }],
    ['root', {}],
  ])(
    'a check that runs as root gets nothing from the process of another account (%s)',
    async (user, more) => {
      startedWith(more);
      expect(await contextFor(user)).toEqual({
        inheritsVariables: true,
        variables: ROOT_LOGIN,
        secrets: {},
        args: [],
      });
    },
  );
});
