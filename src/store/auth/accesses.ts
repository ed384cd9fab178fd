import { type ByteString, FROM_KEY_END, toByteString } from '../../lib/index.ts';
import type * as rpc from '../../proto/generated/etcd_rpc.ts';
import type { KeyRange } from '../mvcc/index.ts';
import type { Access, KeyAccess } from './types.ts';

/** Returns the first key at or after `from` that is attached to the lease; undefined if there is none. */
export type NextLeaseKey = (lease: bigint, from: ByteString) => ByteString | undefined;

interface RequestedRange {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

/**
 * Computes which keys a request reads and writes. The API calls this when the request arrives, and the applier calls it
 * again if the auth revision has changed since.
 */
export class Accesses {
  readonly #nextLeaseKey: NextLeaseKey;

  constructor(nextLeaseKey: NextLeaseKey) {
    this.#nextLeaseKey = nextLeaseKey;
  }

  readonly range = (request: RequestedRange): readonly KeyAccess[] => [requestedAccess(request, 'read')];

  readonly watch = ({ key, end }: KeyRange): readonly KeyAccess[] => [rangeAccess(key, end, 'read')];

  /**
   * Attaching a key to a lease needs write access to the other keys of the lease, because it affects when they are
   * deleted.
   */
  readonly put = (request: rpc.PutRequest): readonly Access[] =>
    request.lease === 0n
      ? putAccesses(request)
      : [...putAccesses(request), ...this.leaseWrite({ ID: request.lease })];

  readonly deleteRange = (request: rpc.DeleteRangeRequest): readonly KeyAccess[] => {
    const write = requestedAccess(request, 'write');
    return request.prevKv ? [write, { ...write, access: 'read' }] : [write];
  };

  /** Covers the comparisons and both branches. Each lease is checked once, however many puts use it. */
  readonly txn = (request: rpc.TxnRequest): readonly Access[] => {
    const leases = new Set<bigint>();
    const keys = this.#txnKeys(request, leases);
    return [...keys, ...[...leases].flatMap((ID) => this.leaseWrite({ ID }))];
  };

  /** Revoking or renewing a lease needs write access to all of its keys. */
  readonly leaseWrite = ({ ID }: { readonly ID: bigint }): readonly Access[] => [
    this.#leaseAccess(ID, 'write'),
  ];

  readonly leaseRead = ({ ID }: { readonly ID: bigint }): readonly Access[] => [
    this.#leaseAccess(ID, 'read'),
  ];

  /** A response may list a key only if the caller can read it. */
  readonly listed = (key: Buffer): readonly KeyAccess[] => [keyAccess(toByteString(key), 'read')];

  #leaseAccess(lease: bigint, access: KeyAccess['access']): Access {
    return { access, next: (from) => this.#nextLeaseKey(lease, from) };
  }

  /** Also collects, in `leases`, the leases that the transaction's puts attach keys to. */
  #txnKeys({ compare, success, failure }: rpc.TxnRequest, leases: Set<bigint>): readonly KeyAccess[] {
    const operation = (op: rpc.RequestOp) => this.#operationKeys(op, leases);
    return [
      ...compare.map((comparison) => requestedAccess(comparison, 'read')),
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
        return putAccesses(request.value);
      case 'requestDeleteRange':
        return this.deleteRange(request.value);
      case 'requestTxn':
        return this.#txnKeys(request.value, leases);
      case undefined:
        return [];
    }
  }
}

function putAccesses({ key, prevKv }: rpc.PutRequest): readonly KeyAccess[] {
  const write = keyAccess(toByteString(key), 'write');
  return prevKv ? [write, { ...write, access: 'read' }] : [write];
}

function keyAccess(key: ByteString, access: KeyAccess['access']): KeyAccess {
  return { key, end: '', access };
}

function requestedAccess({ key, rangeEnd }: RequestedRange, access: KeyAccess['access']): KeyAccess {
  return rangeAccess(toByteString(key), toByteString(rangeEnd), access);
}

/** A range whose end comes before its key selects nothing; as in etcd, it needs access to the key. */
function rangeAccess(key: ByteString, end: ByteString, access: KeyAccess['access']): KeyAccess {
  return { key, end: end !== FROM_KEY_END && end <= key ? '' : end, access };
}
