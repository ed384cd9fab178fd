import { Metadata } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  AuthService,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
} from '../../../../src/proto/generated/etcd_rpc.ts';
import { bytes, put, Rpc, range } from '../../../compat/etcd/rpc.ts';
import { Harness } from '../harness.ts';

let harness: Harness;
let rpc: Rpc;
beforeEach(async () => {
  harness = await Harness.start();
  rpc = new Rpc(`127.0.0.1:${harness.port}`);
});
afterEach(async () => {
  rpc.close();
  await harness.stop();
});

function as(user: string): Metadata {
  const metadata = new Metadata();
  metadata.set('token', user);
  return metadata;
}

const NO_USER = { code: 3, details: 'etcdserver: user name is empty' };
const DENIED = { code: 7, details: 'etcdserver: permission denied' };
const BAD_TOKEN = { code: 16, details: 'etcdserver: invalid auth token' };

describe('with authentication', () => {
  beforeEach(() => {
    harness.member.authRules.set('root', []);
    harness.member.authRules.set('web', ['/web/']);
  });

  test('callers need a token, and permission for the keys', async () => {
    expect(await rpc.outcome(KVService.put, put('/web/a'))).toEqual(NO_USER);
    expect(await rpc.outcome(KVService.put, put('/web/a'), as('someone'))).toEqual(BAD_TOKEN);
    expect(await rpc.outcome(KVService.put, put('/db'), as('web'))).toEqual(DENIED);
    expect(await rpc.outcome(KVService.put, put('/web/a'), as('web'))).toHaveProperty('response');
    expect(await rpc.outcome(KVService.range, range('/db'), as('web'))).toEqual(DENIED);
    expect(await rpc.outcome(KVService.range, range('/db'), as('root'))).toHaveProperty('response');
  });

  test('a token is also accepted in the authorization metadata', async () => {
    const metadata = new Metadata();
    metadata.set('authorization', 'web');
    expect(await rpc.outcome(KVService.range, range('/web/a'), metadata)).toHaveProperty('response');
  });

  test('validation runs before authentication', async () => {
    const invalid = { code: 3, details: 'etcdserver: key is not provided' };
    expect(await rpc.outcome(KVService.put, put(''), as('someone'))).toEqual(invalid);
  });

  test('cluster-wide operations require root', async () => {
    expect(await rpc.outcome(KVService.compact, { revision: 1, physical: false }, as('web'))).toEqual(DENIED);
    expect(await rpc.outcome(MaintenanceService.defragment, {}, as('web'))).toEqual(DENIED);
    expect(await rpc.outcome(MaintenanceService.defragment, {}, as('root'))).toHaveProperty('response');
    expect(await rpc.outcome(ClusterService.memberList, { linearizable: true })).toEqual(NO_USER);
    expect(await rpc.outcome(ClusterService.memberList, { linearizable: true }, as('web'))).toHaveProperty(
      'response',
    );
  });

  test('access to a lease requires permission for its keys', async () => {
    await harness.member.leases.grant({ ID: 5n, TTL: 60 });
    await harness.member.put(put('/db', '1', { lease: 5n }));
    expect(await rpc.outcome(KVService.put, put('/web/a', '', { lease: 5n }), as('web'))).toEqual(DENIED);
    expect(await rpc.outcome(LeaseService.leaseRevoke, { ID: 5n }, as('web'))).toEqual(DENIED);
    expect(await rpc.outcome(LeaseService.leaseTimeToLive, { ID: 5n, keys: true }, as('web'))).toEqual(
      DENIED,
    );
    expect(await rpc.outcome(LeaseService.leaseLeases, {}, as('web'))).toEqual(DENIED);
    expect(await rpc.outcome(LeaseService.leaseLeases, {}, as('root'))).toHaveProperty('response');
  });

  test('a permission applies as soon as it is committed, even if this member lags behind', async () => {
    let commit = (): void => {};
    harness.member.gate = new Promise((resolve) => {
      commit = resolve;
    });
    const outcome = rpc.outcome(KVService.put, put('/new/a'), as('web'));
    // This read arrives after the put, so when it returns, the put has failed its first permission check.
    await rpc.outcome(KVService.range, range('/web/a', { serializable: true }), as('web'));
    harness.member.authRules.set('web', ['/web/', '/new/']);
    commit();
    expect(await outcome).toHaveProperty('response');
  });

  test('a serializable read is denied without a read index', async () => {
    harness.member.gate = new Promise(() => {});
    const request = range('/db', { serializable: true });
    expect(await rpc.outcome(KVService.range, request, as('web'))).toEqual(DENIED);
  });
});

describe('on a member that has not applied yet that authentication is enabled', () => {
  const ID = 5n;
  const REQUESTS = {
    memberAdd: () =>
      rpc.outcome(ClusterService.memberAdd, { peerURLs: ['http://10.0.0.9:2380'], isLearner: true }),
    memberRemove: () => rpc.outcome(ClusterService.memberRemove, { ID }),
    memberUpdate: () => rpc.outcome(ClusterService.memberUpdate, { ID, peerURLs: ['http://10.0.0.9:2380'] }),
    memberPromote: () => rpc.outcome(ClusterService.memberPromote, { ID }),
    moveLeader: () => rpc.outcome(MaintenanceService.moveLeader, { targetID: ID }),
    userList: () => rpc.outcome(AuthService.userList, {}),
    userGet: () => rpc.outcome(AuthService.userGet, { name: 'root' }),
  };

  test.each(Object.entries(REQUESTS))('%s needs a user', async (_method, request) => {
    harness.member.linearizable = async () => harness.member.authRules.set('root', []);
    expect(await request()).toEqual(NO_USER);
  });
});

test('the keys of a lease are checked against permissions that are as new as the list', async () => {
  const { member } = harness;
  member.authRules.set('web', ['/web/']);
  await member.leases.grant({ ID: 5n, TTL: 60 });
  await member.put(put('/web/a', '1', { lease: 5n }));
  member.linearizable = async () => member.authRules.set('web', []);
  expect(await rpc.outcome(LeaseService.leaseTimeToLive, { ID: 5n, keys: true }, as('web'))).toEqual(DENIED);
});

describe('watches', () => {
  test('end when they are not permitted any more', async () => {
    harness.member.authRules.set('web', ['/web/', '/shared/']);
    const watchStream = rpc.watchStream(as('web'));
    const kept = await watchStream.created({ key: bytes('/web/a') });
    const lost = await watchStream.created({ key: bytes('/shared/a') });
    harness.member.authRules.set('web', ['/web/']);
    const canceled = await watchStream.waitFor(() =>
      watchStream.responses.find((response) => response.canceled),
    );
    expect(canceled).toMatchObject({
      watchId: lost.watchId,
      cancelReason: 'rpc error: code = PermissionDenied desc = etcdserver: permission denied',
    });
    harness.member.putAll([['/shared/a', bytes('secret')]]);
    harness.member.putAll([['/web/a', bytes('1')]]);
    await watchStream.waitFor(() => watchStream.events(kept.watchId)[0]);
    expect(watchStream.events(lost.watchId)).toEqual([]);
  });

  test('end when authentication is enabled and their client has no user', async () => {
    const watchStream = rpc.watchStream();
    await watchStream.created({ key: bytes('/web/a') });
    harness.member.authRules.set('web', ['/web/']);
    const canceled = await watchStream.waitFor(() =>
      watchStream.responses.find((response) => response.canceled),
    );
    expect(canceled.cancelReason).toBe(
      'rpc error: code = InvalidArgument desc = etcdserver: user name is empty',
    );
  });

  test('end with their stream when the user is deleted', async () => {
    harness.member.authRules.set('web', ['/web/']);
    const watchStream = rpc.watchStream(as('web'));
    await watchStream.created({ key: bytes('/web/a') });
    harness.member.authRules.set('web', undefined);
    await expect(watchStream.waitFor(() => undefined)).rejects.toMatchObject(BAD_TOKEN);
  });

  test('are created in order, even if authentication is asynchronous', async () => {
    harness.member.authRules.set('web', ['/web/']);
    harness.member.authRules.delay = Promise.resolve();
    const watchStream = rpc.watchStream(as('web'));
    const created = Promise.all([
      watchStream.created({ key: bytes('/web/a'), watchId: 7n }),
      watchStream.waitFor(() =>
        watchStream.responses.find(({ watchId, canceled }) => watchId === 7n && canceled),
      ),
    ]);
    watchStream.stop(7n);
    await created;
    expect(watchStream.responses.map(({ watchId, canceled }) => [watchId, canceled])).toEqual([
      [7n, false],
      [7n, true],
    ]);
  });
});
