import { expect, test } from 'vitest';
import {
  DeleteRangeRequest,
  PutRequest,
  type RequestOp,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import { Quota } from '../../../../../src/store/member/consensus/quota.ts';
import type { RequestKind } from '../../../../../src/store/member/log/entry-codec.ts';
import { VirtualClock } from '../../../../sim/clock.ts';

const put: RequestKind = { $case: 'put', value: PutRequest.fromPartial({}) };

function createQuota(limitBytes = 100_000) {
  const clock = new VirtualClock();
  const state = { inUse: 0, pendingBytes: 0, isCompacting: false };
  const warnings: string[] = [];
  const warn = (_fields: object, message: string) => warnings.push(message);
  const quota = new Quota({
    limitBytes,
    clock,
    log: { debug() {}, info() {}, warn, error() {} },
    store: {
      size: () => ({ total: state.inUse, inUse: state.inUse, history: state.inUse / 2 }),
      get pendingBytes() {
        return state.pendingBytes;
      },
      get isCompacting() {
        return state.isCompacting;
      },
    },
  });
  return { clock, state, warnings, quota };
}

test('warns once at 80 %, and again only after usage has fallen', () => {
  const { state, warnings, quota } = createQuota();
  for (const inUse of [79_999, 80_000, 95_000, 75_000, 85_000]) {
    state.inUse = inUse;
    quota.measure();
  }
  expect(warnings).toHaveLength(1);
  expect(warnings[0]).toContain(
    'takes 80 % of --quota-backend-bytes (100 kB), 40 kB of it history. Puts are rejected when it is full',
  );
  expect(warnings[0]).toContain('confetctl compaction --latest');
  state.inUse = 60_000;
  quota.measure();
  state.inUse = 81_000;
  quota.measure();
  expect(warnings).toHaveLength(2);
});

test('measures again before it rejects a request', async () => {
  const { clock, state, quota } = createQuota();
  state.inUse = 99_000;
  quota.measure();
  state.inUse = 10_000;
  await clock.advance(20);
  expect(quota.admits(put, 2_000)).toBe(true);
  expect(quota.admits(put, 95_000)).toBe(false);
});

test('allows a quarter more while compacted history is being deleted', () => {
  const { state, quota } = createQuota();
  state.inUse = 110_000;
  quota.measure();
  expect(quota.admits(put, 1_000)).toBe(false);
  state.isCompacting = true;
  expect(quota.admits(put, 1_000)).toBe(true);
  expect(quota.admits(put, 20_000)).toBe(false);
});

test('admits a transaction that only deletes when the state is full', () => {
  const { state, quota } = createQuota();
  state.inUse = 110_000;
  quota.measure();
  const txn = (request: RequestOp['request']) => ({ compare: [], success: [], failure: [{ request }] });
  const deletes = txn({ $case: 'requestDeleteRange', value: DeleteRangeRequest.fromPartial({}) });
  const puts = txn({ $case: 'requestPut', value: PutRequest.fromPartial({}) });
  expect(quota.admits({ $case: 'txn', value: deletes }, 100)).toBe(true);
  expect(quota.admits({ $case: 'txn', value: puts }, 100)).toBe(false);
  expect(quota.admits({ $case: 'txn', value: txn({ $case: 'requestTxn', value: puts }) }, 100)).toBe(false);
});
