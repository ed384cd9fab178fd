import { type ByteString, FROM_KEY_END, toByteString } from '../../lib/index.js';
import type * as rpc from '../../proto/generated/etcd_rpc.js';
import type { KeyRange } from '../mvcc/index.js';
import type { Access, KeyAccess } from './types.js';

/** Returns the first key from `from` on that is attached to a lease. */
export type NextLeaseKey = (lease: bigint, from: ByteString) => ByteString | undefined;

interface Selection {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

/**
 * The keys that requests read and write. The API asks for them when a request arrives, and apply asks again if users or
 * roles have changed meanwhile.
 */
export class Accesses {
  readonly #nextLeaseKey: NextLeaseKey;

  constructor(nextLeaseKey: NextLeaseKey) {
    this.#nextLeaseKey = nextLeaseKey;
  }

  readonly range = (request: Selection): readonly KeyAccess[] => [selected(request, 'read')];

  readonly watch = ({ key, end }: KeyRange): readonly KeyAccess[] => [ranged(key, end, 'read')];

  /**
   * Attaching a key to a lease needs write access to the other keys of the lease, because it affects when they are
   * deleted.
   */
  readonly put = (request: rpc.PutRequest): readonly Access[] =>
    request.lease === 0n ? putKey(request) : [...putKey(request), ...this.leaseWrite({ ID: request.lease })];

  readonly deleteRange = (request: rpc.DeleteRangeRequest): readonly KeyAccess[] => {
    const write = selected(request, 'write');
    return request.prevKv ? [write, { ...write, access: 'read' }] : [write];
  };

  /** Those of the comparisons and of both branches, and of each lease once. */
  readonly txn = (request: rpc.TxnRequest): readonly Access[] => {
    const leases = new Set<bigint>();
    const keys = this.#txnKeys(request, leases);
    return [...keys, ...[...leases].flatMap((ID) => this.leaseWrite({ ID }))];
  };

  /** For requests that end or prolong a lease. */
  readonly leaseWrite = ({ ID }: { readonly ID: bigint }): readonly Access[] => [this.#attached(ID, 'write')];

  readonly leaseRead = ({ ID }: { readonly ID: bigint }): readonly Access[] => [this.#attached(ID, 'read')];

  /** For a key that a response lists. */
  readonly listed = (key: Buffer): readonly KeyAccess[] => [single(toByteString(key), 'read')];

  #attached(lease: bigint, access: KeyAccess['access']): Access {
    return { access, next: (from) => this.#nextLeaseKey(lease, from) };
  }

  /** Adds the leases that keys are attached to. */
  #txnKeys({ compare, success, failure }: rpc.TxnRequest, leases: Set<bigint>): readonly KeyAccess[] {
    const operation = (op: rpc.RequestOp) => this.#operationKeys(op, leases);
    return [
      ...compare.map((compared) => selected(compared, 'read')),
      ...success.flatMap(operation),
      ...failure.flatMap(operation),
    ];
  }

  #operationKeys({ request }: rpc.RequestOp, leases: Set<bigint>): readonly KeyAccess[] {
    switch (request?.$case) {
      case 'requestRange':
        return this.range(request.value);
      case 'requestPut':
        if (request.value.lease !== 0n) leases.add(request.value.lease);
        return putKey(request.value);
      case 'requestDeleteRange':
        return this.deleteRange(request.value);
      case 'requestTxn':
        return this.#txnKeys(request.value, leases);
      case undefined:
        return [];
    }
  }
}

function putKey({ key, prevKv }: rpc.PutRequest): readonly KeyAccess[] {
  const write = single(toByteString(key), 'write');
  return prevKv ? [write, { ...write, access: 'read' }] : [write];
}

function single(key: ByteString, access: KeyAccess['access']): KeyAccess {
  return { key, end: '', access };
}

function selected({ key, rangeEnd }: Selection, access: KeyAccess['access']): KeyAccess {
  return ranged(toByteString(key), toByteString(rangeEnd), access);
}

/** A range whose end comes before its key selects nothing; as in etcd, it needs access to the key. */
function ranged(key: ByteString, end: ByteString, access: KeyAccess['access']): KeyAccess {
  return { key, end: end !== FROM_KEY_END && end <= key ? '' : end, access };
}
