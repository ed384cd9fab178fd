import { type ByteString, etcdError, type Interval, intervalOf, toByteString } from '../../lib/index.js';
import type { RequestOp } from '../../proto/generated/etcd_rpc.js';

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

/** Owner of the list's own deletes: they may overlap each other, but nothing else may overlap them. */
const OWN_DELETES = -1;
const OWN_PUTS = -2;
/** Covered by the deletes of several owners. */
const MULTIPLE_OWNERS = -3;
const NO_OWNER = -4;

/**
 * Throws `duplicate key` (invalid_argument) if two operations of a list write the same key, unless both are deletes. A
 * nested transaction counts as one operation that writes everything that either branch writes; its branches exclude
 * each other, so they may overlap. This is stricter than etcd in one case: a put in a nested transaction and a delete
 * in a later one conflict in either order.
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
      if (start < end) deletions.push({ start, end, owner: OWN_DELETES });
    } else if (request.$case === 'requestTxn') {
      const whenTrue = collectWrites(request.value.success);
      const whenFalse = collectWrites(request.value.failure);
      for (const key of new Set([...whenTrue.puts.keys(), ...whenFalse.puts.keys()])) put(key, owner);
      for (const branch of [whenTrue, whenFalse]) {
        for (const { start, end } of branch.deletions) deletions.push({ start, end, owner });
      }
    }
  }
  if (deletions.length > 0 && ownerOfPut.size > 0) {
    const covered = coverage(deletions);
    for (const [key, owner] of ownerOfPut) {
      const deleter = covered.at(key);
      if (deleter !== NO_OWNER && deleter !== owner) throw etcdError('duplicateKey');
    }
  }
  return { puts: ownerOfPut, deletions };
}

/**
 * Finds the owner of the deletes that cover a key, with a sweep over the ranges' ends and a binary search: n log n even
 * if ranges overlap.
 */
function coverage(deletions: readonly Deletion[]): { at(key: ByteString): number } {
  const edges: { at: ByteString; owner: number; step: 1 | -1 }[] = [];
  for (const { start, end, owner } of deletions) {
    edges.push({ at: start, owner, step: 1 }, { at: end, owner, step: -1 });
  }
  edges.sort((a, b) => (a.at < b.at ? -1 : a.at > b.at ? 1 : 0));
  const starts: ByteString[] = [];
  const owners: number[] = [];
  const active = new Map<number, number>();
  edges.forEach(({ at, owner, step }, index) => {
    const count = (active.get(owner) ?? 0) + step;
    if (count === 0) active.delete(owner);
    else active.set(owner, count);
    if (edges[index + 1]?.at === at) return;
    const [first] = active.keys();
    starts.push(at);
    owners.push(first === undefined ? NO_OWNER : active.size > 1 ? MULTIPLE_OWNERS : first);
  });
  return {
    at(key) {
      let low = 0;
      let high = starts.length;
      while (low < high) {
        const middle = (low + high) >>> 1;
        if ((starts[middle] as ByteString) <= key) low = middle + 1;
        else high = middle;
      }
      return low === 0 ? NO_OWNER : (owners[low - 1] as number);
    },
  };
}
