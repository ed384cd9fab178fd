import {
  type ByteString,
  etcdError,
  firstIndex,
  INFINITY,
  type Interval,
  intervalOf,
  toByteString,
} from '../../lib/index.ts';
import type { RequestOp } from '../../proto/generated/etcd_rpc.ts';

/**
 * A half-open range that is deleted. `owner` is the index of the nested transaction that deletes it, or OWN_DELETES.
 */
interface Deletion extends Interval {
  readonly owner: number;
}

interface Writes {
  readonly puts: ReadonlyMap<ByteString, unknown>;
  readonly deletions: readonly Deletion[];
}

/** A list's own deletes count as its first operations, and its own puts as its last, wherever they stand. */
const OWN_DELETES = -1;
const OWN_PUTS = Number.POSITIVE_INFINITY;

/**
 * Throws `duplicate key` (invalid_argument) if two operations of a list put the same key, or one puts a key that
 * another deletes. A nested transaction counts as one operation that writes everything that either branch writes; its
 * branches exclude each other, so they may overlap. etcd overlooks two conflicts, and programs rely on that: a delete
 * of all keys from one on conflicts with nothing, and a nested transaction may delete what an earlier one has put.
 */
export function checkWriteConflicts(ops: readonly RequestOp[]): void {
  collectWrites(ops);
}

function collectWrites(ops: readonly RequestOp[]): Writes {
  const deletions: Deletion[] = [];
  const ownerOfPut = new Map<ByteString, number>();
  const put = (key: ByteString, owner: number) => {
    if (ownerOfPut.has(key)) throw etcdError('duplicateKey');
    ownerOfPut.set(key, owner);
  };
  for (let owner = 0; owner < ops.length; owner++) {
    const request = ops[owner]?.request;
    if (request === undefined) continue;
    if (request.$case === 'requestPut') {
      put(toByteString(request.value.key), OWN_PUTS);
    } else if (request.$case === 'requestDeleteRange') {
      const { start, end } = intervalOf(request.value.key, request.value.rangeEnd);
      if (start < end && end !== INFINITY) deletions.push({ start, end, owner: OWN_DELETES });
    } else if (request.$case === 'requestTxn') {
      const whenTrue = collectWrites(request.value.success);
      const whenFalse = collectWrites(request.value.failure);
      for (const key of new Set([...whenTrue.puts.keys(), ...whenFalse.puts.keys()])) put(key, owner);
      for (const branch of [whenTrue, whenFalse]) {
        for (const { start, end } of branch.deletions) deletions.push({ start, end, owner });
      }
    }
  }
  if (deletions.length > 0 && ownerOfPut.size > 0) checkDeletions(deletions, ownerOfPut);
  return { puts: ownerOfPut, deletions };
}

/**
 * Throws if a key is deleted by an owner before the one that puts it. Only the first owner that deletes a key matters,
 * so each key is checked once and then skipped: n log n even if ranges overlap.
 */
function checkDeletions(deletions: readonly Deletion[], ownerOfPut: ReadonlyMap<ByteString, number>): void {
  const keys = [...ownerOfPut.keys()].sort();
  /** For the position of a checked key: a later position before which all keys are checked too. */
  const checkedUntil = new Uint32Array(keys.length);
  for (const { start, end, owner } of deletions.toSorted((a, b) => a.owner - b.owner)) {
    const to = firstIndex(keys, (key) => key >= end);
    for (let at = firstIndex(keys, (key) => key >= start); at < to;) {
      const next = checkedUntil[at] as number;
      if (next === 0 && owner < (ownerOfPut.get(keys[at] as ByteString) as number))
        throw etcdError('duplicateKey');
      checkedUntil[at] = Math.max(next, to);
      at = Math.max(next, at + 1);
    }
  }
}
