import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { Permission_Type } from '../../../../../src/proto/generated/etcd_auth.ts';
import {
  AuthUserAddRequest,
  DeleteRangeRequest,
  type RequestOp,
  TxnRequest,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import { ChangesRequest } from '../../../../../src/proto/generated/history.ts';
import { createMethodTable, type MethodTable } from '../../../../../src/server/methods/table.ts';
import { ANONYMOUS_CALLER, type Caller, INTERNAL_PRINCIPAL } from '../../../../../src/store/auth/types.ts';
import { bytes, put, started } from '../single-member.ts';

const as = (certificate: string): Caller => ({
  ...ANONYMOUS_CALLER,
  credentials: { token: '', certificate },
});
const ROOT = as('root');
const WEB = as('web');
const KEYS = ['/a', '/b', '/c'] as const;
const LEASE = 7n;

/** A cluster of one with the users `root` and `web`, who log in with certificates. */
async function cluster(log = silentLog) {
  const { clock, member } = await started(1, {}, log);
  const methods = createMethodTable({
    member,
    clock,
    versions: { server: '3.4.23', cluster: '3.4.0' },
    electionTimeoutMs: 1_000,
  });
  const { Auth } = methods;
  for (const name of ['root', 'web'])
    await clock.until(
      Auth.userAdd(AuthUserAddRequest.fromPartial({ name, options: { noPassword: true } }), ROOT),
    );
  await clock.until(Auth.roleAdd({ name: 'web' }, ROOT));
  await clock.until(Auth.userGrantRole({ user: 'web', role: 'web' }, ROOT));
  await clock.until(Auth.userGrantRole({ user: 'root', role: 'root' }, ROOT));
  await clock.until(Auth.authEnable({}, ROOT));
  return { clock, member, methods };
}

const grant = ({ Auth }: MethodTable, key: string) =>
  Auth.roleGrantPermission(
    { name: 'web', perm: { permType: Permission_Type.Readwrite, key: bytes(key), rangeEnd: bytes('') } },
    ROOT,
  );
const revoke = ({ Auth }: MethodTable, key: string) =>
  Auth.roleRevokePermission({ role: 'web', key: bytes(key), rangeEnd: bytes('') }, ROOT);

/** A change of permissions is proposed in the same iteration of the event loop, but a few microtasks later. */
async function proposed(): Promise<void> {
  for (let task = 0; task < 10; task++) await Promise.resolve();
}

test('a put that was admitted before its permission was revoked is denied when it is applied', async () => {
  const { clock, methods } = await cluster();
  await clock.until(grant(methods, '/a'));
  const revoked = revoke(methods, '/a');
  await proposed();
  const written = methods.KV.put(put('/a', '1'), WEB);
  const [, outcome] = await clock.until(Promise.allSettled([revoked, written]));
  expect(outcome).toMatchObject({ reason: { message: 'etcdserver: permission denied' } });
});

test('a put that was admitted before authentication was enabled needs a user', async () => {
  const { clock, methods } = await cluster();
  await clock.until(methods.Auth.authDisable({}, ROOT));
  const enabled = methods.Auth.authEnable({}, ROOT);
  await proposed();
  const written = methods.KV.put(put('/a', '1'));
  const [, outcome] = await clock.until(Promise.allSettled([enabled, written]));
  expect(outcome).toMatchObject({ reason: { message: 'etcdserver: user name is empty' } });
});

test('an observer of an election is authorized again, like a watcher', async () => {
  const { clock, methods } = await cluster();
  const name = bytes('/a');
  const perm = { permType: Permission_Type.Read, key: bytes('/a/'), rangeEnd: bytes('/a0') };
  await clock.until(methods.Auth.roleGrantPermission({ name: 'web', perm }, ROOT));
  const observing = methods.Election.observe(WEB, { end: () => {} });
  await clock.until(Promise.resolve(observing.authorize({ name })));
  expect(observing.denial({ name })).toBeUndefined();
  const { key, rangeEnd } = perm;
  await clock.until(methods.Auth.roleRevokePermission({ role: 'web', key, rangeEnd }, ROOT));
  expect(observing.denial({ name })).toMatchObject({ code: 'permission_denied' });
  observing.close();
});

test('a user who loses the permission while waiting for a lock does not get the lock', async () => {
  const { clock, methods } = await cluster();
  const name = bytes('/a');
  const perm = { permType: Permission_Type.Readwrite, key: bytes('/a/'), rangeEnd: bytes('/a0') };
  await clock.until(methods.Auth.roleGrantPermission({ name: 'web', perm }, ROOT));
  const { key } = await clock.until(methods.Lock.lock({ name, lease: 0n }, ROOT));
  const waiting = Promise.allSettled([methods.Lock.lock({ name, lease: 0n }, WEB)]);
  await clock.advance(10);
  await clock.until(
    methods.Auth.roleRevokePermission({ role: 'web', key: perm.key, rangeEnd: perm.rangeEnd }, ROOT),
  );
  await clock.until(methods.Lock.unlock({ key }, ROOT));
  const [outcome] = await clock.until(waiting);
  expect(outcome).toMatchObject({ reason: { message: 'etcdserver: permission denied' } });
});

/** The random steps: changes of the permissions of `web`, and its attempts to change keys. */
const STEPS = {
  grant,
  revoke,
  put: ({ KV }: MethodTable, key: string) => KV.put(put(key, '1'), WEB),
  putWithLease: ({ KV }: MethodTable, key: string) => KV.put(put(key, '1', LEASE), WEB),
  putByRoot: ({ KV }: MethodTable, key: string) => KV.put(put(key, '1', LEASE), ROOT),
  delete: ({ KV }: MethodTable, key: string) =>
    KV.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes(key) }), WEB),
  deleteAll: ({ KV }: MethodTable) =>
    KV.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes('/'), rangeEnd: bytes('0') }), WEB),
  txn: ({ KV }: MethodTable, key: string) => {
    const write: RequestOp = { request: { $case: 'requestPut', value: put(key, '2', LEASE) } };
    return KV.txn(TxnRequest.fromPartial({ success: [write] }), WEB);
  },
  endLease: ({ Lease }: MethodTable) => Lease.leaseRevoke({ ID: LEASE }, WEB),
  newLease: ({ Lease }: MethodTable) => Lease.leaseGrant({ ID: LEASE, TTL: 1_000 }, WEB),
} as const;

const step = fc.record({
  what: fc.constantFrom(...(Object.keys(STEPS) as (keyof typeof STEPS)[])),
  key: fc.constantFrom(...KEYS),
  /** How long until the next step begins; the log takes about a millisecond. */
  pauseMs: fc.constantFrom(0, 0, 0, 1, 5),
});

test('no interleaving with changes of permissions lets a user change a key without write permission', async () => {
  let denied = 0;
  let changed = 0;
  await fc.assert(
    fc.property(fc.array(step, { minLength: 50, maxLength: 150 }), async (steps) => {
      const { clock, member, methods } = await cluster();
      await clock.until(methods.Lease.leaseGrant({ ID: LEASE, TTL: 1_000 }, ROOT));
      /** The keys that `web` may write, by the first revision at which that applies. */
      const permitted: { readonly from: number; readonly keys: ReadonlySet<string> }[] = [
        { from: 0, keys: new Set() },
      ];
      const run = async ({ what, key }: (typeof steps)[number]): Promise<void> => {
        try {
          const { header } = await STEPS[what](methods, key);
          if (what !== 'grant' && what !== 'revoke') return;
          const keys = new Set(permitted.at(-1)?.keys);
          if (what === 'grant') keys.add(key);
          else keys.delete(key);
          permitted.push({ from: (header?.revision ?? 0) + 1, keys });
        } catch (error) {
          if (!(error instanceof ConfetdError)) throw error;
          denied++;
        }
      };
      const running: Promise<void>[] = [];
      for (const next of steps) {
        running.push(run(next));
        await clock.advance(next.pauseMs);
      }
      await clock.until(Promise.all(running));
      const all = ChangesRequest.fromPartial({ key: bytes('\0'), rangeEnd: bytes('\0') });
      const { changes } = await clock.until(member.changes(all, INTERNAL_PRINCIPAL));
      for (const { key, revision, origin } of changes) {
        if (origin?.user !== 'web') continue;
        changed++;
        const { keys } = permitted.findLast(({ from }) => from <= revision) ?? { keys: new Set() };
        expect([...keys], `revision ${revision}`).toContain(key.toString());
      }
      await clock.until(member.stop());
    }),
    { numRuns: 60 },
  );
  // Otherwise the test would show nothing.
  expect(Math.min(denied, changed)).toBeGreaterThan(100);
});

test('a rejected change of users or roles is logged with its author, but without a password', async () => {
  const lines: unknown[] = [];
  const { clock, methods } = await cluster({ ...silentLog, warn: (...line) => lines.push(line) });
  const { Auth } = methods;
  const backwards = { permType: Permission_Type.Read, key: bytes('/b'), rangeEnd: bytes('/a') };
  for (const change of [
    () => Auth.userDelete({ name: 'root' }, ROOT),
    () => Auth.roleGrantPermission({ name: 'web', perm: backwards }, ROOT),
    () => Auth.userAdd(AuthUserAddRequest.fromPartial({ name: 'web', password: 'secret' }), ROOT),
  ])
    await expect(clock.until(change())).rejects.toThrow('etcdserver');
  const line = (change: string, reason: string) => [
    { change, by: 'root' },
    expect.stringContaining(`users and roles were not changed: ${reason}`),
  ];
  expect(lines).toEqual([
    line('userDelete', 'root and its role must stay'),
    line('roleGrantPermission', 'the end of a range must come after its key'),
    line('userAdd', 'etcdserver: user name already exists'),
  ]);
});
