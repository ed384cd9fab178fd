import { expect, test } from 'vitest';
import { Permission_Type } from '../../../../src/proto/generated/etcd_auth.ts';
import { AuthState } from '../../../../src/store/auth/state.ts';
import type { KeyAccess } from '../../../../src/store/auth/types.ts';
import { Cluster } from './harness.ts';

const read = (key: string, end = ''): KeyAccess => ({ key, end, access: 'read' });
const write = (key: string, end = ''): KeyAccess => ({ key, end, access: 'write' });

test('a user has the permissions of all their roles', () => {
  const cluster = new Cluster();
  const { state } = cluster;
  cluster.addRole('web', '/web/', '/web0');
  cluster.addRole('reader', '/db', '', Permission_Type.Read);
  cluster.addUser('u', 'pw', 'web', 'reader');
  expect(state.allows('u', [write('/web/a'), read('/web/', '/web0'), read('/db')])).toBe(true);
  expect(state.allows('u', [write('/web/a'), write('/db')])).toBe(false);
  expect(state.allows('nobody', [])).toBe(false);
  cluster.apply({ $case: 'userRevokeRole', value: { name: 'u', role: 'reader' } });
  expect(state.allows('u', [read('/db')])).toBe(false);
  cluster.apply({
    $case: 'roleRevokePermission',
    value: { role: 'web', key: bytes('/web/'), rangeEnd: bytes('/web0') },
  });
  expect(state.allows('u', [read('/web/a')])).toBe(false);
});

test('the role root permits everything, also without a row', () => {
  const cluster = new Cluster();
  cluster.addUser('admin', 'pw', 'root');
  expect(cluster.state.isRoot('admin')).toBe(true);
  expect(cluster.state.allows('admin', [write('\0', '\0')])).toBe(true);
});

test("resetting root's password works for a root without one, and grants the role root", () => {
  const cluster = new Cluster();
  const options = { noPassword: true };
  cluster.apply({ $case: 'userAdd', value: { name: 'root', password: '', hashedPassword: '', options } });
  cluster.apply({ $case: 'rootPassword', value: Buffer.from('hash').toString('base64') });
  expect(cluster.state.user('root')).toMatchObject({
    password: Buffer.from('hash'),
    options: { noPassword: false },
    roles: ['root'],
  });
});

test('a deleted role is revoked from all users, so that a new role with its name grants them nothing', () => {
  const cluster = new Cluster();
  cluster.addRole('web', '/web/', '/web0');
  for (let n = 0; n < 600; n++) cluster.addUser(`user${n}`, 'pw', 'web');
  cluster.apply({ $case: 'roleDelete', value: { role: 'web' } });
  cluster.addRole('web', '/web/', '/web0');
  for (const name of ['user0', 'user599']) {
    expect(cluster.state.user(name)?.roles).toEqual([]);
    expect(cluster.state.allows(name, [read('/web/a')])).toBe(false);
  }
});

test('listeners are notified of changes and see the new state', () => {
  const cluster = new Cluster();
  const seen: unknown[] = [];
  const remove = cluster.state.onChange(() => seen.push([cluster.state.revision, cluster.state.isEnabled]));
  cluster.enable();
  // Enabling isn't a new revision, and a second time is no change.
  cluster.apply({ $case: 'enable', value: {} });
  expect(seen).toEqual([
    [2, false],
    [3, false],
    [3, true],
  ]);
  remove();
  cluster.apply({ $case: 'disable', value: {} });
  expect(seen).toHaveLength(3);
  expect(cluster.state.revision).toBe(4);
});

test('a member that starts with the same tables has the same rules', () => {
  const cluster = new Cluster();
  cluster.addRole('web', '/web/', '/web0');
  cluster.addUser('u', 'pw', 'web');
  cluster.enable();
  const restarted = new AuthState(cluster.store, cluster.authProviders);
  expect([restarted.isEnabled, restarted.revision]).toEqual([true, cluster.state.revision]);
  expect(restarted.allows('u', [write('/web/a')])).toBe(true);
});

function bytes(text: string): Buffer {
  return Buffer.from(text);
}
