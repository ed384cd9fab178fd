import type { Prng } from '../../../src/store/raft/prng.ts';
import type { Request } from '../check/operation.ts';
import {
  deleteOp,
  deleteRequest,
  hasValue,
  hasVersion,
  putOp,
  putRequest,
  rangeOp,
  rangeRequest,
  unchangedSince,
} from './requests.ts';

/**
 * There are only a few keys, so that clients conflict: registers (used by single-key operations), and keys that
 * transactions use together.
 */
const REGISTERS = 3;
const TXN_KEYS = 4;

/** Keys that are written and deleted together, so that their entries take many slices. */
const BULK_KEYS = 16;
const BULK_KEYS_PER_TXN = 9;

/** What a client has seen. Comparisons based on it hold about half of the time. */
export interface ClientView {
  revision: number;
  readonly values: Map<string, string>;
}

/** The client's next request; the values that it writes contain `tag`. */
export function randomRequest(prng: Prng, tag: string, view: ClientView): Request {
  const register = `r${prng.below(REGISTERS)}`;
  const kind = prng.below(20);
  if (kind < 5) return { kind: 'put', put: putRequest(register, tag, { prevKv: prng.chance(0.3) }) };
  if (kind < 10) return { kind: 'range', range: rangeRequest(register) };
  if (kind === 10) return { kind: 'delete', delete: deleteRequest(register) };
  if (kind < 13) return compareAndSwap(register, tag, view);
  if (kind < 15) return { kind: 'range', range: rangeRequest('a', 'z', { serializable: prng.chance(0.5) }) };
  if (kind === 15) return historicalRead(prng, view);
  if (kind === 16) return { kind: 'delete', delete: deleteRequest('t', `t${prng.below(TXN_KEYS)}`, true) };
  return multiKeyTxn(prng, tag, view);
}

/** The next request of a client that works on many keys at once; it may include a comparison over all of them. */
export function randomBulkRequest(prng: Prng, tag: string, { revision }: ClientView): Request {
  const key = () => `w${String(prng.below(BULK_KEYS)).padStart(2, '0')}`;
  const kind = prng.below(10);
  if (kind < 5) {
    const keys = new Set(Array.from({ length: BULK_KEYS_PER_TXN }, key));
    const success = [...keys].map((name) => putOp(putRequest(name, tag)));
    return { kind: 'txn', txn: { compare: [], success, failure: [] } };
  }
  if (kind === 5) return { kind: 'delete', delete: deleteRequest('w', 'x', prng.chance(0.3)) };
  if (kind === 6) return { kind: 'delete', delete: deleteRequest('s', 'x', true) };
  if (kind === 7) return { kind: 'range', range: rangeRequest('w', 'x', { serializable: prng.chance(0.5) }) };
  const reads = [rangeOp(rangeRequest('w', 'x')), rangeOp(rangeRequest('a', 'z'))];
  if (kind === 8) return { kind: 'txn', txn: { compare: [], success: reads, failure: [] } };
  const all = rangeOp(rangeRequest('v', 'x'));
  const middle = key();
  // As in etcd, no key may be written twice.
  const success = [
    deleteOp(deleteRequest(middle, 'x', true)),
    putOp(putRequest(`v${prng.below(3)}`, tag)),
    all,
    deleteOp(deleteRequest('w', middle, prng.chance(0.5))),
    putOp(putRequest('v3', tag)),
    all,
  ];
  const compare = [unchangedSince(key(), prng.chance(0.8) ? revision + 3 : revision - 3)];
  return { kind: 'txn', txn: { compare, success, failure: [all] } };
}

function compareAndSwap(register: string, tag: string, { values }: ClientView): Request {
  const guard = hasValue(register, values.get(register) ?? null);
  const success = [putOp(putRequest(register, tag))];
  return { kind: 'txn', txn: { compare: [guard], success, failure: [] } };
}

/** A read at an earlier revision that the client has seen. */
function historicalRead(prng: Prng, { revision }: ClientView): Request {
  const range = rangeRequest('a', 'z', { revision: Math.max(1, revision - prng.below(8)) });
  return { kind: 'range', range };
}

/** A transaction on several keys. */
function multiKeyTxn(prng: Prng, tag: string, { revision }: ClientView): Request {
  const first = prng.below(TXN_KEYS);
  const key = (offset: number) => `t${(first + offset) % TXN_KEYS}`;
  const compare = [
    unchangedSince(key(0), prng.chance(0.7) ? revision + 3 : revision - 3),
    ...(prng.chance(0.3) ? [hasVersion(key(1), prng.below(4))] : []),
  ];
  const success = [
    putOp(putRequest(key(0), tag, { prevKv: prng.chance(0.5) })),
    prng.chance(0.3) ? deleteOp(deleteRequest(key(1), '', true)) : putOp(putRequest(key(1), tag)),
    rangeOp(rangeRequest('t', 'u')),
    ...(prng.chance(0.5) ? [putOp(putRequest(key(2), tag))] : []),
  ];
  const failure = [
    rangeOp(rangeRequest('t', 'u')),
    ...(prng.chance(0.3) ? [putOp(putRequest(key(3), tag))] : []),
  ];
  return { kind: 'txn', txn: { compare, success, failure } };
}
