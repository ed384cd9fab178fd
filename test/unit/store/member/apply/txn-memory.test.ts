import { expect, test } from 'vitest';
import { runToCompletion } from '../../../../../src/lib/sliced.ts';
import {
  Compare,
  Compare_CompareResult,
  Compare_CompareTarget,
  DeleteRangeRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import { mayBeLong } from '../../../../../src/store/member/apply/apply.ts';
import type { ApplyContext } from '../../../../../src/store/member/apply/context.ts';
import { applyTxn } from '../../../../../src/store/member/apply/txn.ts';
import { entry, openStore, put } from '../../mvcc/harness.ts';

const span = (key: string, end: string) => ({ key: Buffer.from(key), rangeEnd: Buffer.from(end) });
const remove = (key: string, end = ''): RequestOp => ({
  request: {
    $case: 'requestDeleteRange',
    value: DeleteRangeRequest.fromPartial({ ...span(key, end), prevKv: true }),
  },
});

function apply(values: readonly string[], request: Partial<TxnRequest>, isAwaited: boolean) {
  const store = openStore();
  for (const [at, value] of values.entries()) put(store, `k${String(at).padStart(4, '0')}`, value);
  return entry(store, (txn) => {
    const context = { store, txn, isAwaited, lessor: { endTtl() {} } } as unknown as ApplyContext;
    return runToCompletion(applyTxn(context, { ...TxnRequest.fromPartial({}), ...request }));
  });
}

test.each([
  [true, [3, 1, 2]],
  [false, [0, 0, 0]],
])('only a member whose client waits collects the pairs of a response (waits: %s)', (isAwaited, pairs) => {
  const read: RequestOp = {
    request: { $case: 'requestRange', value: RangeRequest.fromPartial(span('k', 'l')) },
  };
  const { responses } = apply(
    ['a', 'b', 'c'],
    { success: [read, remove('k0000'), remove('k', 'l')] },
    isAwaited,
  );
  expect(responses.map(({ response }) => response?.value)).toMatchObject([
    { kvs: { length: pairs[0] } },
    { deleted: 1, prevKvs: { length: pairs[1] } },
    { deleted: 2, prevKvs: { length: pairs[2] } },
  ]);
});

test.each([
  [1_000, 'same', true],
  [2_100, 'same', true],
  [2_100, 'other', false],
])(
  'a comparison over %i keys and a last one with the value %j reads all of its pages',
  (keys, last, succeeded) => {
    const compare = Compare.fromPartial({
      ...span('k', 'l'),
      target: Compare_CompareTarget.Value,
      result: Compare_CompareResult.Equal,
      targetUnion: { $case: 'value', value: Buffer.from('same') },
    });
    expect(apply([...Array(keys).fill('same'), last], { compare: [compare] }, true).succeeded).toBe(
      succeeded,
    );
  },
);

test('a transaction that deletes several single keys is buffered, also if they are nested', () => {
  const txn = (...success: RequestOp[]) => ({ compare: [], success, failure: [] });
  const nested: RequestOp = { request: { $case: 'requestTxn', value: txn(remove('b')) } };
  expect(mayBeLong({ $case: 'txn', value: txn(remove('a')) })).toBe(false);
  expect(mayBeLong({ $case: 'txn', value: txn(remove('a'), nested) })).toBe(true);
});
