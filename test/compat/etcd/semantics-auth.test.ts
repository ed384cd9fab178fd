import { Metadata, type MethodDefinition } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  AuthService as Auth,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { bytes, Rpc } from './rpc.ts';
import { etcdctl, KINDS, startServer } from './servers.ts';

const OK = 'ok';
const NO_USER = '9 etcdserver: user name not found';
const NO_ROLE = '9 etcdserver: role name not found';
const FORBIDDEN = '3 etcdserver: invalid auth management';
const DENIED = '7 etcdserver: permission denied';
const FAILED = '3 etcdserver: authentication failed, invalid user ID or password';
const INVALID_TOKEN = '16 etcdserver: invalid auth token';
const { ReadWrite, Read } = { Read: 0, ReadWrite: 2 } as const;

describe.each(KINDS)('users and roles of %s', (kind) => {
  let rpc: Rpc;
  let server: Awaited<ReturnType<typeof startServer>>;
  let metadata = new Metadata();

  beforeAll(async () => {
    server = await startServer(kind);
    rpc = new Rpc(server.endpoint);
  });
  afterAll(async () => {
    rpc.close();
    await server.stop();
  });

  /** Returns `ok`, or the gRPC error status. */
  async function status<Q, R>(method: MethodDefinition<Q, R>, request: Q): Promise<string> {
    const outcome = await rpc.outcome(method, request, metadata);
    return 'response' in outcome ? OK : `${outcome.code} ${outcome.details}`;
  }
  async function response<Q, R>(method: MethodDefinition<Q, R>, request: Q): Promise<R> {
    const outcome = await rpc.outcome(method, request, metadata);
    if ('response' in outcome) return outcome.response;
    throw new Error(`${method.path}: ${outcome.code} ${outcome.details}`);
  }
  async function logIn(name: string, password: string): Promise<void> {
    const { token } = await response(Auth.authenticate, { name, password });
    expect(token).toMatch(/^[A-Za-z]{16}\.\d+$/);
    metadata = new Metadata();
    metadata.set('token', token);
  }
  const addUser = (name: string, password = name, noPassword = false) =>
    status(Auth.userAdd, AuthUserAddRequest.fromPartial({ name, password, options: { noPassword } }));
  const setPassword = (name: string, password: string) =>
    status(Auth.userChangePassword, AuthUserChangePasswordRequest.fromPartial({ name, password }));
  const grant = (name: string, key: string, rangeEnd = '', permType: 0 | 1 | 2 = ReadWrite) =>
    status(
      Auth.roleGrantPermission,
      AuthRoleGrantPermissionRequest.fromPartial({
        name,
        perm: { permType, key: bytes(key), rangeEnd: bytes(rangeEnd) },
      }),
    );
  const revision = async () => (await response(Auth.authStatus, {})).authRevision;

  test('users', async () => {
    expect(await revision()).toBe(1);
    expect(await status(Auth.authDisable, {})).toBe(OK);
    expect(await status(Auth.authEnable, {})).toBe('9 etcdserver: root user does not exist');
    expect(await status(Auth.authenticate, { name: 'x', password: 'y' })).toBe(
      '9 etcdserver: authentication is not enabled',
    );
    expect(await addUser('')).toBe('3 etcdserver: user name is empty');
    expect(await addUser('alice')).toBe(OK);
    expect(await addUser('alice')).toBe('9 etcdserver: user name already exists');
    expect(await addUser('long', 'x'.repeat(73))).toBe('2 bcrypt: password length exceeds 72 bytes');
    expect(await addUser('machine', '', true)).toBe(OK);
    expect(await response(Auth.userList, {})).toMatchObject({ users: ['alice', 'machine'] });
    expect(await response(Auth.userGet, { name: 'alice' })).toMatchObject({ roles: [] });
    for (const name of ['none', '']) expect(await status(Auth.userGet, { name })).toBe(NO_USER);
    expect(await setPassword('none', 'x')).toBe(NO_USER);
    expect(await setPassword('alice', 'new')).toBe(OK);
    expect(await status(Auth.userDelete, { name: 'none' })).toBe(NO_USER);
    expect(await revision()).toBe(4);
  });

  test('roles', async () => {
    expect(await status(Auth.roleAdd, { name: '' })).toBe('3 etcdserver: role name is empty');
    expect(await status(Auth.roleAdd, { name: 'r' })).toBe(OK);
    expect(await status(Auth.roleAdd, { name: 'r' })).toBe('9 etcdserver: role name already exists');
    expect(await status(Auth.roleAdd, { name: 'a' })).toBe(OK);
    expect(await response(Auth.roleList, {})).toMatchObject({ roles: ['a', 'r'] });
    expect(await status(Auth.roleGet, { role: 'root' })).toBe(NO_ROLE);
    expect(await status(Auth.userGrantRole, { user: 'none', role: 'r' })).toBe(NO_USER);
    expect(await status(Auth.userGrantRole, { user: 'alice', role: 'none' })).toBe(NO_ROLE);
    for (const role of ['r', 'a', 'r'])
      expect(await status(Auth.userGrantRole, { user: 'alice', role })).toBe(OK);
    expect(await response(Auth.userGet, { name: 'alice' })).toMatchObject({ roles: ['a', 'r'] });
    expect(await status(Auth.userRevokeRole, { name: 'alice', role: 'root' })).toBe(
      '9 etcdserver: role is not granted to the user',
    );
    expect(await status(Auth.roleDelete, { role: 'a' })).toBe(OK);
    expect(await status(Auth.roleDelete, { role: 'a' })).toBe(NO_ROLE);
    expect(await response(Auth.userGet, { name: 'alice' })).toMatchObject({ roles: ['r'] });
    // Granting a role a second time doesn't increment the auth revision.
    expect(await revision()).toBe(9);
  });

  test('permissions', async () => {
    expect(await status(Auth.roleGrantPermission, { name: 'none', perm: undefined })).toBe(
      '3 etcdserver: permission not given',
    );
    expect(await grant('none', 'a')).toBe(NO_ROLE);
    for (const [key, end] of [
      ['', ''],
      ['', '\0'],
      ['b', 'a'],
      ['b', 'b'],
    ] as const)
      expect(await grant('r', key, end)).toBe(FORBIDDEN);
    expect(await grant('r', 'b', 'c', Read)).toBe(OK);
    expect(await grant('r', 'z', '\0')).toBe(OK);
    expect(await grant('r', 'a', '', Read)).toBe(OK);
    expect(await grant('r', 'b', 'c')).toBe(OK);
    const granted = async () =>
      (await response(Auth.roleGet, { role: 'r' })).perm.map(({ permType, key, rangeEnd }) =>
        [permType, key, rangeEnd].join(' '),
      );
    expect(await granted()).toEqual(['0 a ', '2 b c', '2 z \0']);
    const revoke = (key: string, end = '') =>
      status(Auth.roleRevokePermission, { role: 'r', key: bytes(key), rangeEnd: bytes(end) });
    expect(await revoke('b')).toBe('9 etcdserver: permission is not granted to the role');
    expect(await revoke('b', 'c')).toBe(OK);
    expect(await granted()).toEqual(['0 a ', '2 z \0']);
  });

  test('authentication', async () => {
    expect(await addUser('root')).toBe(OK);
    expect(await status(Auth.authEnable, {})).toBe('9 etcdserver: root user does not have root role');
    expect(await status(Auth.userGrantRole, { user: 'root', role: 'root' })).toBe(OK);
    expect(await status(Auth.authEnable, {})).toBe(OK);
    for (const method of [Auth.authStatus, Auth.authEnable, Auth.userList, Auth.roleList])
      expect(await status(method as typeof Auth.userList, {})).toBe('3 etcdserver: user name is empty');
    const invalidCredentials = [
      ['root', 'bad'],
      ['none', 'bad'],
      ['', ''],
    ] as const;
    for (const [name, password] of invalidCredentials)
      expect(await status(Auth.authenticate, { name, password })).toBe(FAILED);
    expect(await status(Auth.authenticate, { name: 'machine', password: '' })).toBe(
      '2 auth: authentication failed, password was given for no password user',
    );
    metadata.set('token', 'abcdefghijklmnop.3');
    expect(await status(Auth.userList, {})).toBe(INVALID_TOKEN);
  });

  test("the root user and its role can't be removed while authentication is enabled", async () => {
    await logIn('root', 'root');
    expect(await status(Auth.authEnable, {})).toBe(OK);
    expect(await status(Auth.userDelete, { name: 'root' })).toBe(FORBIDDEN);
    expect(await status(Auth.userRevokeRole, { name: 'root', role: 'root' })).toBe(FORBIDDEN);
    expect(await status(Auth.roleDelete, { role: 'root' })).toBe(FORBIDDEN);
    expect(await status(Auth.roleAdd, { name: 'root' })).toBe(OK);
    expect(await response(Auth.roleGet, { role: 'root' })).toMatchObject({
      perm: [{ permType: ReadWrite, key: bytes(''), rangeEnd: bytes('\0') }],
    });
  });

  test('other users may read only their own user and roles', async () => {
    const root = metadata;
    await logIn('alice', 'new');
    expect(await response(Auth.userGet, { name: 'alice' })).toMatchObject({ roles: ['r'] });
    expect(await status(Auth.roleGet, { role: 'r' })).toBe(OK);
    for (const name of ['root', 'none']) expect(await status(Auth.userGet, { name })).toBe(DENIED);
    for (const role of ['root', 'none']) expect(await status(Auth.roleGet, { role })).toBe(DENIED);
    for (const method of [Auth.authStatus, Auth.authDisable, Auth.userList, Auth.roleList])
      expect(await status(method as typeof Auth.userList, {})).toBe(DENIED);
    expect(await addUser('')).toBe(DENIED);
    expect(await setPassword('alice', 'mine')).toBe(DENIED);
    const alice = metadata;
    metadata = root;
    expect(await setPassword('alice', 'newer')).toBe(OK);
    metadata = alice;
    expect(await status(Auth.userGet, { name: 'alice' })).toBe(INVALID_TOKEN);
  });

  test('etcdctl logs in, and may do what the roles permit', async () => {
    const run = async (...args: readonly string[]) => {
      const { code, stdout, stderr } = await etcdctl(server, ['--user', ...args]);
      return code === 0 ? stdout : `${code} ${stderr.trim().split('\n').at(-1)}`;
    };
    expect(await run('alice:newer', 'put', 'z', '1')).toBe('OK\n');
    expect(await run('alice:newer', 'put', 'a', '1')).toBe('1 Error: etcdserver: permission denied');
    expect(await run('alice:newer', 'get', 'a')).toBe('');
    expect(await run('alice:wrong', 'get', 'a')).toContain(FAILED.slice(2));
    expect(await run('root:root', 'auth', 'disable')).toBe('Authentication Disabled\n');
  });
});
