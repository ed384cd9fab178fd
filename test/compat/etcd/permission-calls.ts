import { Client, credentials, Metadata, type MethodDefinition, type ServiceError } from '@grpc/grpc-js';
import * as rpc from '../../../src/proto/generated/etcd_rpc.ts';
import { bytes, put, range } from './rpc.ts';

const { AuthService, ClusterService, KVService, LeaseService, MaintenanceService, WatchService } = rpc;

/**
 * `nobody` has no token, `broken` an invalid one, and `idle` no role. `web`, `reader` and `writer` have permissions
 * below /web/. These names and the keys of `CALLS` are keys of the recording in permissions.json.
 */
export const CALLERS = ['nobody', 'broken', 'idle', 'reader', 'writer', 'web', 'root'] as const;
export type CallerName = (typeof CALLERS)[number];

const PERMISSIONS = { reader: 'READ', writer: 'WRITE', web: 'READWRITE' } as const;
/** Leases attached to a key that `web` may write, to a key that it may not write, and to no key. */
const OWN = 7001n;
const FOREIGN = 7002n;
const EMPTY = 7003n;
const UNKNOWN = 7999n;
/** Bounds a call that hangs. On a busy machine, a snapshot can take seconds to begin. */
const DEADLINE_MS = 30_000;

/** Sends one request with a caller's metadata. Returns `ok`, or the gRPC status. */
type Call = (client: Client, metadata: Metadata) => Promise<string>;

const CALLS: Readonly<Record<string, Call>> = {
  'range a key': unary(KVService.range, range('/web/a')),
  'range a key, serializable': unary(KVService.range, range('/web/a', { serializable: true })),
  'range a directory': unary(KVService.range, range('/web/', { rangeEnd: bytes('/web0') })),
  'range too much': unary(KVService.range, range('/web/', { rangeEnd: bytes('/web1') })),
  'range to the end': unary(KVService.range, range('/web/a', { rangeEnd: bytes('\0') })),
  'range backwards': unary(KVService.range, range('/web/b', { rangeEnd: bytes('/web/a') })),
  'range a foreign key': unary(KVService.range, range('/db')),
  'range a foreign key, counted': unary(KVService.range, range('/db', { countOnly: true })),
  'range a foreign key, future revision': unary(KVService.range, range('/db', { revision: 99_999 })),
  'range no key': unary(KVService.range, range('')),
  'put a key': unary(KVService.put, put('/web/a', '1')),
  'put a key, prev_kv': unary(KVService.put, put('/web/a', '1', { prevKv: true })),
  'put a foreign key': unary(KVService.put, put('/db', '1')),
  'put a foreign key, ignore_value': unary(KVService.put, put('/none', '', { ignoreValue: true })),
  'put no key': unary(KVService.put, put('')),
  'put with a lease': unary(KVService.put, put('/web/l', '1', { lease: OWN })),
  'put with an empty lease': unary(KVService.put, put('/web/e', '1', { lease: EMPTY })),
  'put with a foreign lease': unary(KVService.put, put('/web/f', '1', { lease: FOREIGN })),
  'put with an unknown lease': unary(KVService.put, put('/web/u', '1', { lease: UNKNOWN })),
  'delete a key': unary(KVService.deleteRange, del('/web/d')),
  'delete a key, prev_kv': unary(KVService.deleteRange, del('/web/d', { prevKv: true })),
  'delete a directory': unary(KVService.deleteRange, del('/web/x/', { rangeEnd: bytes('/web/x0') })),
  'delete to the end': unary(KVService.deleteRange, del('/web/z', { rangeEnd: bytes('\0') })),
  'delete a foreign key': unary(KVService.deleteRange, del('/none')),
  'txn without anything': txn({}),
  'txn compares a key': txn({ compare: [exists('/web/a')] }),
  'txn compares a foreign key': txn({ compare: [exists('/db')] }),
  'txn compares a foreign range': txn({ compare: [exists('/web/a', '/x')] }),
  'txn reads': txn({ success: [rangeOp('/web/a')] }),
  'txn reads a foreign key in the other branch': txn({ failure: [rangeOp('/db')] }),
  'txn writes': txn({ success: [putOp('/web/a')] }),
  'txn writes and reads a foreign key in the other branch': txn({
    success: [putOp('/web/a')],
    failure: [rangeOp('/db')],
  }),
  'txn writes a foreign key in the other branch': txn({
    success: [putOp('/web/a')],
    failure: [putOp('/db')],
  }),
  'txn writes with prev_kv': txn({ success: [putOp('/web/a', { prevKv: true })] }),
  'txn writes with a foreign lease': txn({ success: [putOp('/web/a', { lease: FOREIGN })] }),
  'txn deletes': txn({ success: [deleteOp('/web/d')] }),
  'txn deletes with prev_kv': txn({ success: [deleteOp('/web/d', { prevKv: true })] }),
  'txn deletes a foreign key': txn({ success: [deleteOp('/none')] }),
  'txn with a nested one that writes a foreign key': txn({
    success: [txnOp({ success: [], failure: [putOp('/db')] })],
  }),
  'txn without a key': txn({ success: [rangeOp('')] }),
  compact: unary(KVService.compact, { revision: 99_999, physical: false }),
  'watch a key': watch('/web/a'),
  'watch a directory': watch('/web/', '/web0'),
  'watch too much': watch('/web/', '/web1'),
  'watch to the end': watch('/web/a', '\0'),
  'watch a foreign key': watch('/db'),
  'watch everything': watch('', '\0'),
  'watch backwards': watch('/web/b', '/web/a'),
  'grant a lease': unary(LeaseService.leaseGrant, { TTL: 100, ID: 0n }),
  'grant a lease for too long': unary(LeaseService.leaseGrant, { TTL: 9_000_000_001, ID: 0n }),
  'grant a lease with an ID in use': unary(LeaseService.leaseGrant, { TTL: 100, ID: EMPTY }),
  'keep a lease alive': keepAlive(OWN),
  'keep an empty lease alive': keepAlive(EMPTY),
  'keep a foreign lease alive': keepAlive(FOREIGN),
  'keep an unknown lease alive': keepAlive(UNKNOWN),
  'time to live': unary(LeaseService.leaseTimeToLive, { ID: OWN, keys: false }),
  'time to live, keys': unary(LeaseService.leaseTimeToLive, { ID: OWN, keys: true }),
  'time to live of a foreign lease': unary(LeaseService.leaseTimeToLive, { ID: FOREIGN, keys: false }),
  'time to live of a foreign lease, keys': unary(LeaseService.leaseTimeToLive, { ID: FOREIGN, keys: true }),
  'time to live of an unknown lease, keys': unary(LeaseService.leaseTimeToLive, { ID: UNKNOWN, keys: true }),
  'list leases': unary(LeaseService.leaseLeases, {}),
  'revoke a lease': unary(LeaseService.leaseRevoke, { ID: OWN }),
  'revoke an empty lease': unary(LeaseService.leaseRevoke, { ID: EMPTY }),
  'revoke a foreign lease': unary(LeaseService.leaseRevoke, { ID: FOREIGN }),
  'revoke an unknown lease': unary(LeaseService.leaseRevoke, { ID: UNKNOWN }),
  'member list': unary(ClusterService.memberList, { linearizable: true }),
  'member list, local': unary(ClusterService.memberList, { linearizable: false }),
  'member add': unary(ClusterService.memberAdd, { peerURLs: ['http://localhost:2380'], isLearner: false }),
  'member add, bad URL': unary(ClusterService.memberAdd, { peerURLs: ['nonsense'], isLearner: false }),
  'member remove': unary(ClusterService.memberRemove, { ID: 7n }),
  'member update': unary(ClusterService.memberUpdate, { ID: 7n, peerURLs: ['http://localhost:7'] }),
  'member promote': unary(ClusterService.memberPromote, { ID: 7n }),
  'list alarms': unary(MaintenanceService.alarm, alarm(rpc.AlarmRequest_AlarmAction.Get)),
  'disarm an alarm': unary(MaintenanceService.alarm, alarm(rpc.AlarmRequest_AlarmAction.Deactivate)),
  status: unary(MaintenanceService.status, {}),
  defragment: unary(MaintenanceService.defragment, {}),
  hash: unary(MaintenanceService.hash, {}),
  'hash of the keys': unary(MaintenanceService.hashKv, { revision: 0 }),
  snapshot: streamed(MaintenanceService.snapshot, {}),
  'move the leader': unary(MaintenanceService.moveLeader, { targetID: 7n }),
  'auth status': unary(AuthService.authStatus, {}),
  'log in': unary(AuthService.authenticate, { name: 'web', password: 'web' }),
  'log in with a wrong password': unary(AuthService.authenticate, { name: 'web', password: 'wrong' }),
  'log in as nobody': unary(AuthService.authenticate, { name: '', password: '' }),
  'enable authentication': unary(AuthService.authEnable, {}),
  'list users': unary(AuthService.userList, {}),
  'see the user web': unary(AuthService.userGet, { name: 'web' }),
  'see an unknown user': unary(AuthService.userGet, { name: 'none' }),
  'list roles': unary(AuthService.roleList, {}),
  'see the role web': unary(AuthService.roleGet, { role: 'web' }),
  'see an unknown role': unary(AuthService.roleGet, { role: 'none' }),
  'add a user that exists': unary(AuthService.userAdd, rpc.AuthUserAddRequest.fromPartial({ name: 'web' })),
  'add a user without a name': unary(AuthService.userAdd, rpc.AuthUserAddRequest.fromPartial({})),
  'delete an unknown user': unary(AuthService.userDelete, { name: 'none' }),
  'change the password of an unknown user': unary(
    AuthService.userChangePassword,
    rpc.AuthUserChangePasswordRequest.fromPartial({ name: 'none', password: 'a' }),
  ),
  'grant an unknown role': unary(AuthService.userGrantRole, { user: 'web', role: 'none' }),
  'revoke a role that is not granted': unary(AuthService.userRevokeRole, { name: 'web', role: 'idle' }),
  'add a role that exists': unary(AuthService.roleAdd, { name: 'web' }),
  'delete an unknown role': unary(AuthService.roleDelete, { role: 'none' }),
  'grant an unknown role a permission': unary(AuthService.roleGrantPermission, {
    name: 'none',
    perm: { permType: 0, key: bytes('a'), rangeEnd: bytes('') },
  }),
  'revoke a permission that is not granted': unary(AuthService.roleRevokePermission, {
    role: 'web',
    key: bytes('a'),
    rangeEnd: bytes(''),
  }),
};

/** Creates the users and roles, enables authentication, and returns each caller's metadata. */
export async function prepare(endpoint: string): Promise<Readonly<Record<CallerName, Metadata>>> {
  const post = async (path: string, body: object, token = ''): Promise<{ token?: string }> => {
    const headers = token === '' ? {} : { authorization: token };
    const response = await fetch(`http://${endpoint}/v3/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return (await response.json()) as { token?: string };
  };
  const base64 = (text: string) => Buffer.from(text).toString('base64');
  for (const name of ['root', 'idle', ...Object.keys(PERMISSIONS)])
    await post('auth/user/add', { name, password: name });
  await post('auth/role/add', { name: 'root' });
  await post('auth/user/grant', { user: 'root', role: 'root' });
  for (const [name, permType] of Object.entries(PERMISSIONS)) {
    await post('auth/role/add', { name });
    const perm = { permType, key: base64('/web/'), range_end: base64('/web0') };
    await post('auth/role/grant', { name, perm });
    await post('auth/user/grant', { user: name, role: name });
  }
  await post('auth/enable', {});
  const tokens: Partial<Record<CallerName, Metadata>> = {
    nobody: new Metadata(),
    broken: withToken('nonsense'),
  };
  for (const name of ['root', 'idle', 'reader', 'writer', 'web'] as const)
    tokens[name] = withToken((await post('auth/authenticate', { name, password: name })).token ?? '');
  return tokens as Record<CallerName, Metadata>;
}

/** Makes every call as one caller, and returns the results by the name of the call. */
export async function callAll(
  client: Client,
  tokens: Readonly<Record<CallerName, Metadata>>,
  caller: CallerName,
): Promise<Record<string, string>> {
  const outcomes: Record<string, string> = {};
  await recreateLeases(client, tokens.root);
  for (const [name, call] of Object.entries(CALLS)) {
    const outcome = await call(client, tokens[caller]);
    outcomes[name] = outcome;
    if (outcome === 'ok' && /(with|revoke) .*lease/.test(name)) await recreateLeases(client, tokens.root);
  }
  return outcomes;
}

async function recreateLeases(client: Client, root: Metadata): Promise<void> {
  const keys = [
    [OWN, '/web/l'],
    [FOREIGN, '/db/l'],
    [EMPTY, ''],
  ] as const;
  for (const [ID, key] of keys) {
    await unary(LeaseService.leaseRevoke, { ID })(client, root);
    await unary(LeaseService.leaseGrant, { TTL: 1_000, ID })(client, root);
    if (key !== '') await unary(KVService.put, put(key, '1', { lease: ID }))(client, root);
  }
}

export function connect(endpoint: string): Client {
  return new Client(endpoint, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
}

function withToken(token: string): Metadata {
  const metadata = new Metadata();
  metadata.set('token', token);
  return metadata;
}

function unary<Q, R>(
  { path, requestSerialize, responseDeserialize }: MethodDefinition<Q, R>,
  request: Q,
): Call {
  return (client, metadata) =>
    new Promise((resolve) => {
      const options = { deadline: Date.now() + DEADLINE_MS };
      client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        metadata,
        options,
        (error) => resolve(error === null ? 'ok' : statusOf(error)),
      );
    });
}

/** A streaming call, whose result is derived from its first response. */
function streamed<Q, R>(
  { path, requestStream, requestSerialize, responseDeserialize }: MethodDefinition<Q, R>,
  request: Q,
  outcomeOf: (response: R) => string = () => 'ok',
): Call {
  return (client, metadata) =>
    new Promise((resolve) => {
      const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata, {
        deadline: Date.now() + DEADLINE_MS,
      });
      stream.on('data', (response: R) => {
        resolve(outcomeOf(response));
        stream.cancel();
      });
      stream.on('error', (error: ServiceError) => resolve(statusOf(error)));
      stream.write(request);
      if (!requestStream) stream.end();
    });
}

function statusOf({ code, details }: ServiceError): string {
  return `${code} ${details}`;
}

function watch(key: string, rangeEnd = ''): Call {
  const value = rpc.WatchCreateRequest.fromPartial({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
  return streamed(
    WatchService.watch,
    { requestUnion: { $case: 'createRequest', value } },
    ({ canceled, cancelReason }) => (canceled ? `canceled: ${cancelReason}` : 'ok'),
  );
}

function keepAlive(ID: bigint): Call {
  return streamed(LeaseService.leaseKeepAlive, { ID }, ({ TTL }) => (TTL > 0 ? 'ok' : 'no TTL'));
}

function alarm(action: rpc.AlarmRequest_AlarmAction): rpc.AlarmRequest {
  return rpc.AlarmRequest.fromPartial({ action, alarm: rpc.AlarmType.Nospace });
}

function del(key: string, overrides: Partial<rpc.DeleteRangeRequest> = {}): rpc.DeleteRangeRequest {
  return rpc.DeleteRangeRequest.fromPartial({ key: bytes(key), ...overrides });
}

function txn(request: Partial<rpc.TxnRequest>): Call {
  return unary(KVService.txn, { compare: [], success: [], failure: [], ...request });
}

function exists(key: string, rangeEnd = ''): rpc.Compare {
  return rpc.Compare.fromPartial({
    key: bytes(key),
    rangeEnd: bytes(rangeEnd),
    target: rpc.Compare_CompareTarget.Version,
    result: rpc.Compare_CompareResult.Greater,
    targetUnion: { $case: 'version', value: 0 },
  });
}

function rangeOp(key: string): rpc.RequestOp {
  return { request: { $case: 'requestRange', value: range(key) } };
}

function putOp(key: string, overrides: Partial<rpc.PutRequest> = {}): rpc.RequestOp {
  return { request: { $case: 'requestPut', value: put(key, '1', overrides) } };
}

function deleteOp(key: string, overrides: Partial<rpc.DeleteRangeRequest> = {}): rpc.RequestOp {
  return { request: { $case: 'requestDeleteRange', value: del(key, overrides) } };
}

function txnOp(request: Partial<rpc.TxnRequest>): rpc.RequestOp {
  return {
    request: { $case: 'requestTxn', value: { compare: [], success: [], failure: [], ...request } },
  };
}
