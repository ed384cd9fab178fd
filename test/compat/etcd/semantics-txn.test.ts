import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type Compare,
  Compare_CompareResult as Is,
  KVService,
  Compare_CompareTarget as Of,
  type RequestOp,
  type TxnRequest,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { bytes, put, Rpc, range } from './rpc.ts';
import { KINDS, type Server, startServer } from './servers.ts';
import { delOp, putOp, rangeOp, txn, txnOp } from './txn-ops.ts';

const EMPTY = bytes('');
const DUPLICATE = '3 etcdserver: duplicate key given in txn request';

/** Transaction semantics that clients depend on. Each test also passes against a real etcd. */
describe.each(KINDS)('transactions on %s', (kind) => {
  let server: Server & { stop(): Promise<void> };
  let rpc: Rpc;
  beforeAll(async () => {
    server = await startServer(kind);
    rpc = new Rpc(server.endpoint);
  });
  afterAll(async () => {
    rpc?.close();
    await server?.stop();
  });

  const txnError = (request: Partial<TxnRequest>) => rpc.callError(KVService.txn, txn(request));
  const keys = async (key: string, more: Parameters<Rpc['range']>[1] = {}) =>
    (await rpc.range(key, more)).kvs.map((kv) => kv.key.toString('latin1'));

  test('a key may be written only once on any execution path', async () => {
    expect(await txnError({ success: [putOp('d'), putOp('d')] })).toBe(DUPLICATE);
    expect(await txnError({ success: [putOp('d'), delOp('a', 'e')] })).toBe(DUPLICATE);
    expect(await txnError({ success: [putOp('d'), txnOp({ success: [putOp('d')] })] })).toBe(DUPLICATE);
    expect(await txnError({ success: [txnOp({ failure: [putOp('d')] }), delOp('d')] })).toBe(DUPLICATE);
    expect(await txnError({ failure: [putOp('d'), putOp('d')] })).toBe(DUPLICATE);
    // A key may occur in both branches, in two deletes, and in both branches of a nested txn.
    await rpc.txn({ success: [putOp('d')], failure: [putOp('d')] });
    await rpc.txn({ success: [delOp('d'), delOp('c', 'e')] });
    await rpc.txn({ success: [txnOp({ success: [putOp('d')], failure: [putOp('d')] })] });
  });

  test('a delete of all keys from one on may overlap a put, before or after it', async () => {
    await rpc.txn({ success: [putOp('y1', 'old'), putOp('y2', 'old')] });
    await rpc.txn({ success: [delOp('y', '\0'), putOp('y1', 'new')] });
    const { kvs } = await rpc.range('y', { rangeEnd: bytes('z') });
    expect(kvs).toMatchObject([{ key: bytes('y1'), value: bytes('new'), version: 1 }]);
    await rpc.txn({ success: [putOp('y3'), delOp('y', '\0')] });
    expect(await keys('y', { rangeEnd: bytes('z') })).toEqual([]);
  });

  test('a nested txn may delete what an earlier one has put, but not put what that has deleted', async () => {
    const [puts, deletes] = [txnOp({ success: [putOp('n')] }), txnOp({ success: [delOp('n')] })];
    await rpc.txn({ success: [puts, deletes] });
    expect(await keys('n')).toEqual([]);
    expect(await txnError({ success: [deletes, puts] })).toBe(DUPLICATE);
  });

  test('an empty operation fails with "key not found", and too many operations are rejected', async () => {
    expect(await txnError({ success: [{ request: undefined }] })).toBe('3 etcdserver: key not found');
    const many = (count: number) => Array.from({ length: count }, (_, at) => putOp(`many/${at}`));
    expect(await txnError({ success: many(129) })).toBe('3 etcdserver: too many operations in txn request');
    await rpc.txn({ success: many(128), failure: many(128) });
    await rpc.del('many/', { rangeEnd: bytes('many0') });
  });

  test('a range sees the puts before it, and not those after', async () => {
    await rpc.put('seen', 'before');
    const { responses } = await rpc.txn({
      success: [rangeOp('seen'), putOp('seen', 'within'), rangeOp('seen')],
    });
    const values = responses.map(({ response }) =>
      response?.$case === 'responseRange' ? response.value.kvs[0]?.value.toString() : response?.$case,
    );
    expect(values).toEqual(['before', 'responsePut', 'within']);
  });

  test('nested comparisons are evaluated before any write', async () => {
    await rpc.put('nest', 'old');
    const wasOld: Compare = {
      result: Is.Equal,
      target: Of.Value,
      key: bytes('nest'),
      rangeEnd: EMPTY,
      targetUnion: { $case: 'value', value: bytes('old') },
    };
    const { responses } = await rpc.txn({
      success: [putOp('nest', 'new'), txnOp({ compare: [wasOld], success: [rangeOp('nest')] })],
    });
    const nested = responses[1]?.response;
    expect(nested?.$case === 'responseTxn' && nested.value.succeeded).toBe(true);
    const inner = nested?.$case === 'responseTxn' ? nested.value.responses[0]?.response : undefined;
    expect(inner?.$case === 'responseRange' && inner.value.kvs[0]?.value.toString()).toBe('new');
  });

  test('all operations are validated before the first write', async () => {
    const bad: RequestOp = {
      request: { $case: 'requestPut', value: put('check/none', '', { ignoreValue: true }) },
    };
    const before = await rpc.revision();
    expect(await txnError({ success: [putOp('check/first'), bad] })).toBe('3 etcdserver: key not found');
    const future: RequestOp = {
      request: { $case: 'requestRange', value: range('x', { revision: before + 10 }) },
    };
    expect(await txnError({ success: [putOp('check/first'), future] })).toBe(
      '11 etcdserver: mvcc: required revision is a future revision',
    );
    expect(await keys('check/', { rangeEnd: bytes('check0') })).toEqual([]);
    expect(await rpc.revision()).toBe(before);
  });

  test('for a missing key, value comparisons fail and other targets are 0; a range comparison must hold for every key', async () => {
    await rpc.put('cmp/a', 'same');
    await rpc.put('cmp/b', 'same');
    const succeeds = async (compare: Partial<Compare>) =>
      (
        await rpc.txn({
          compare: [
            {
              result: Is.Equal,
              target: Of.Version,
              key: bytes('cmp/none'),
              rangeEnd: EMPTY,
              targetUnion: undefined,
              ...compare,
            },
          ],
        })
      ).succeeded;
    const value = (text: string): Partial<Compare> => ({
      target: Of.Value,
      targetUnion: { $case: 'value', value: bytes(text) },
    });
    expect(await succeeds(value(''))).toBe(false);
    expect(await succeeds({ ...value('x'), result: Is.NotEqual })).toBe(false);
    expect(await succeeds({ targetUnion: { $case: 'version', value: 0 } })).toBe(true);
    expect(await succeeds({ target: Of.Lease, targetUnion: { $case: 'lease', value: 0n } })).toBe(true);
    expect(await succeeds({ target: Of.Create, targetUnion: { $case: 'createRevision', value: 1 } })).toBe(
      false,
    );
    const both = { key: bytes('cmp/'), rangeEnd: bytes('cmp0') };
    expect(await succeeds({ ...value('same'), ...both })).toBe(true);
    await rpc.put('cmp/b', 'other');
    expect(await succeeds({ ...value('same'), ...both })).toBe(false);
    // An empty range compares like a missing key.
    const none = { key: bytes('cmp/x'), rangeEnd: bytes('cmp/z') };
    expect(await succeeds({ ...none, targetUnion: { $case: 'version', value: 0 } })).toBe(true);
  });
});
