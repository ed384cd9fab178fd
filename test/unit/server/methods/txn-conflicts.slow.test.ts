import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { DeleteRangeRequest, PutRequest, type RequestOp } from '../../../../src/proto/generated/etcd_rpc.ts';
import { checkWriteConflicts } from '../../../../src/server/methods/txn-conflicts.ts';

const KEYS = ['a', 'b', 'c', 'd'];

type Op =
  | { kind: 'put'; key: string }
  | { kind: 'delete'; from: string; to: string }
  | { kind: 'txn'; success: Op[]; failure: Op[] };

const { ops } = fc.letrec<{ op: Op; ops: Op[] }>((tie) => ({
  op: fc.oneof(
    { maxDepth: 3 },
    fc.record({ kind: fc.constant('put' as const), key: fc.constantFrom(...KEYS) }),
    fc.record({
      kind: fc.constant('delete' as const),
      from: fc.constantFrom(...KEYS),
      to: fc.constantFrom('', '\0', 'b', 'c', 'e'),
    }),
    fc.record({ kind: fc.constant('txn' as const), success: tie('ops'), failure: tie('ops') }),
  ),
  ops: fc.array(tie('op'), { maxLength: 4 }),
}));

function wire(op: Op): RequestOp {
  if (op.kind === 'put') {
    return { request: { $case: 'requestPut', value: PutRequest.fromPartial({ key: Buffer.from(op.key) }) } };
  }
  if (op.kind === 'delete') {
    const value = DeleteRangeRequest.fromPartial({ key: Buffer.from(op.from), rangeEnd: Buffer.from(op.to) });
    return { request: { $case: 'requestDeleteRange', value } };
  }
  const value = { compare: [], success: op.success.map(wire), failure: op.failure.map(wire) };
  return { request: { $case: 'requestTxn', value } };
}

/** etcd overlooks a delete of all keys from one on. */
const deletes = ({ from, to }: { from: string; to: string }, key: string) =>
  to === '' ? key === from : key >= from && key < to;

/** Every way the branches can go, as the lists of single writes that then happen. */
function runs(list: readonly Op[]): (Op & { kind: 'put' | 'delete' })[][] {
  return list.reduce<(Op & { kind: 'put' | 'delete' })[][]>(
    (before, op) => {
      const after = op.kind === 'txn' ? [...runs(op.success), ...runs(op.failure)] : [[op]];
      return before.flatMap((head) => after.map((tail) => [...head, ...tail]));
    },
    [[]],
  );
}

/** Orders each list as etcd checks it: its deletes, its nested transactions, its puts. */
function inCheckedOrder(list: readonly Op[]): Op[] {
  return ['delete', 'txn', 'put']
    .flatMap((kind) => list.filter((op) => op.kind === kind))
    .map((op) =>
      op.kind === 'txn'
        ? { ...op, success: inCheckedOrder(op.success), failure: inCheckedOrder(op.failure) }
        : op,
    );
}

/** The specification: there is a conflict if in some run, in that order, a key is put after it was put or deleted. */
function conflicts(list: readonly Op[]): boolean {
  return runs(inCheckedOrder(list)).some((run) =>
    run.some(
      (op, at) =>
        op.kind === 'put' &&
        run
          .slice(0, at)
          .some((earlier) => (earlier.kind === 'put' ? earlier.key === op.key : deletes(earlier, op.key))),
    ),
  );
}

describe('conflicting writes of a transaction', () => {
  test('are those of some run of its branches', async () => {
    let rejected = 0;
    await fc.assert(
      fc.property(
        ops.filter((list) => runs(list).length <= 500),
        (list) => {
          let found = false;
          try {
            checkWriteConflicts(list.map(wire));
          } catch {
            found = true;
            rejected++;
          }
          expect(found).toBe(conflicts(list));
        },
      ),
      { numRuns: 500 },
    );
    expect(rejected).toBeGreaterThan(50);
  });

  test('are checked in less than quadratic time', () => {
    const many: Op[] = Array.from({ length: 100_000 }, (_, i) =>
      i % 2 === 0
        ? { kind: 'put', key: `key${i}` }
        : { kind: 'txn', success: [{ kind: 'delete', from: `key${i}`, to: '' }], failure: [] },
    );
    expect(() => checkWriteConflicts(many.map(wire))).not.toThrow();
    const overlapping: Op[] = many.map((_, i) => ({
      kind: 'txn',
      success: [i < 50_000 ? { kind: 'put', key: `key${i}` } : { kind: 'delete', from: 'a', to: 'z' }],
      failure: [],
    }));
    expect(() => checkWriteConflicts(overlapping.map(wire))).not.toThrow();
  });
});
