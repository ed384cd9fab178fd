import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { Daemon, eventually, scratch } from '../../support/daemon.ts';
import { etcdctlWithApi2, peer } from '../../support/peers.ts';

const ROLE =
  'Role r\nKV Read:\n\t[bar, bas) (prefix bar)\n\tfoo\n\t[z, <open ended>\nKV Write:\n\t[a, c)\n\tfoo\n';
const DENIED = 'Error: etcdserver: permission denied';
const NO_USER = 'Error: etcdserver: user name is empty';
const FAILED = 'Error: etcdserver: authentication failed, invalid user ID or password';

/** Commands with their output or their last error line, as recorded with etcd. */
const SESSION: readonly (readonly [command: string, output: string])[] = [
  ['user add root:pw', 'User root created\n'],
  ['auth enable', 'Authentication Enabled\n'],
  ['role add root', NO_USER],
  ['user list', NO_USER],
  ['--user root:pw user list', 'root\n'],
  ['--user root:pw role add r', 'Role r created\n'],
  ['--user root:pw role grant-permission r readwrite foo', 'Role r updated\n'],
  ['--user root:pw role grant-permission r read bar --prefix', 'Role r updated\n'],
  ['--user root:pw role grant-permission r write a c', 'Role r updated\n'],
  ['--user root:pw role grant-permission r read z --from-key', 'Role r updated\n'],
  ['--user root:pw role get r', ROLE],
  ['--user root:pw user add u:upw', 'User u created\n'],
  ['--user root:pw user grant-role u r', 'Role r is granted to user u\n'],
  ['--user root:pw user get u', 'User: u\nRoles: r\n'],
  ['--user root:pw user get u --detail', `User: u\n\n${ROLE}`],
  ['--user u:upw put foo 1', 'OK\n'],
  ['--user u:upw get foo', 'foo\n1\n'],
  ['--user u:upw put foo2 1', DENIED],
  ['--user u:upw put b x', 'OK\n'],
  ['--user u:upw get b', DENIED],
  ['--user u:upw get a c', DENIED],
  ['--user u:upw get zz --from-key', ''],
  ['--user u:bad get foo', FAILED],
  ['--user nobody:x get foo', FAILED],
  ['get foo', NO_USER],
  ['--user u:upw user list', DENIED],
  ['--user u:upw role get r', ROLE],
  ['--user u:upw user get root', DENIED],
  ['--user root:pw role revoke-permission r foo', 'Permission of key foo is revoked from role r\n'],
  ['--user u:upw get foo', DENIED],
  ['--user root:pw user revoke-role u r', 'Role r is revoked from user u\n'],
  ['--user root:pw role delete r', 'Role r deleted\n'],
  ['--user root:pw user delete u', 'User u deleted\n'],
  ['--user root:pw auth disable', 'Authentication Disabled\n'],
  ['put open 1', 'OK\n'],
];

const PROGRAMS = [
  ['the newest', peer('etcdctl')],
  ['an old', etcdctlWithApi2()],
] as const;

test.each(PROGRAMS.filter(([, program]) => program !== undefined))(
  '%s etcdctl manages users',
  async (_, program) => {
    const daemon = await Daemon.start({ args: ['--no-render'] });
    for (const [command, output] of SESSION) {
      const { code, stdout, stderr } = await run(
        program ?? '',
        ['--endpoints', daemon.endpoint, ...command.split(' ')],
        {
          env: { ...process.env, ETCDCTL_API: '3' },
        },
      );
      expect(code === 0 ? stdout : stderr.trim().split('\n').at(-1), command).toBe(output);
    }
    await daemon.stop();
  },
);

test('health checks and metrics need no user', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  for (const command of ['user add root:pw', 'auth enable'])
    expect((await daemon.confetctl(...command.split(' '))).code).toBe(0);
  const statuses: Record<string, number> = {};
  for (const path of ['/health', '/livez', '/readyz', '/version', '/metrics'])
    statuses[path] = (await fetch(`http://${daemon.endpoint}${path}`)).status;
  expect(statuses).toEqual({
    '/health': 200,
    '/livez': 200,
    '/readyz': 200,
    '/version': 200,
    '/metrics': 200,
  });
  await daemon.stop();
});

test('a lost root password can be replaced', async () => {
  const file = join(scratch(), 'password');
  writeFileSync(file, 'lost\n');
  const daemon = await Daemon.start({ args: ['--no-render', '--root-password-file', file] });
  const enable = async (password: string) =>
    (await daemon.confetctl('--user', `root:${password}`, 'auth', 'enable')).code;
  await eventually(async () => expect((await daemon.confetctl('auth', 'enable')).code).toBe(0));
  expect(await enable('lost')).toBe(0);
  writeFileSync(file, 'found\n');
  await daemon.stop();
  await daemon.restart();
  await eventually(async () => expect(await enable('found')).toBe(0));
  expect(await enable('lost')).not.toBe(0);
  await daemon.stop();
});

test('--root-password-file sets a password for a root user that was created without one', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  for (const command of ['user add root --no-password', 'user grant-role root root', 'auth enable'])
    expect((await daemon.confetctl(...command.split(' '))).code, command).toBe(0);
  await daemon.stop();
  const file = join(scratch(), 'password');
  writeFileSync(file, 'new\n');
  const args = ['--no-render', '--root-password-file', file];
  const again = await Daemon.start({ args, dataDir: daemon.dataDir });
  await eventually(async () =>
    expect((await again.confetctl('--user', 'root:new', 'user', 'list')).stdout).toBe('root\n'),
  );
  await again.stop();
});
