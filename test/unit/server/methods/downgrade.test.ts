import { expect, test } from 'vitest';
import { DowngradeRequest_DowngradeAction as Action } from '../../../../src/proto/generated/etcd_rpc.js';
import { downgrade } from '../../../../src/server/methods/maintenance.js';
import { apiVersions } from '../../../../src/server/methods/versions.js';
import { ANONYMOUS } from '../../../../src/store/auth/types.js';
import { FakeMember } from '../fake-member.js';

const versions = apiVersions('3.6.17');

test('since 3.6, etcd also reports the version of its data', () => {
  expect(versions).toEqual({ server: '3.6.17', cluster: '3.6.0', storage: '3.6.0' });
  expect(apiVersions('3.4.23')).toEqual({ server: '3.4.23', cluster: '3.4.0' });
});

test('a downgrade is possible by one minor version, one at a time', async () => {
  const member = new FakeMember();
  const request = (action: Action, version = '') =>
    downgrade({ action, version }, ANONYMOUS, member, versions);
  for (const version of ['3.5', '3.5.0', '3.5.9'])
    expect(await request(Action.Validate, version)).toBe('3.6');
  for (const version of ['3.4.0', '3.6.0', '3.7.0', '2.5.0'])
    await expect(request(Action.Validate, version)).rejects.toThrow(
      'etcdserver: invalid downgrade target version',
    );
  for (const version of ['', 'x', '3'])
    await expect(request(Action.Enable, version)).rejects.toThrow(
      'etcdserver: wrong downgrade target version format',
    );
  await expect(request(7 as Action, '3.5')).rejects.toThrow('etcdserver: unknown method');
  expect([await request(Action.Cancel), member.downgradeTarget]).toEqual(['3.6', '']);
  expect([await request(Action.Enable, '3.5.9'), member.downgradeTarget]).toEqual(['3.6', '3.5.0']);
  await expect(request(Action.Validate, '3.4')).rejects.toThrow(
    'etcdserver: cluster has a downgrade job in progress',
  );
  expect([await request(Action.Cancel), member.downgradeTarget]).toEqual(['3.5', '']);
});
