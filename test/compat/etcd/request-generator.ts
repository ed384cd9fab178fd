import type { Prng } from '../../../src/lib/prng.js';
import {
  CompactionRequest,
  type Compare,
  DeleteRangeRequest,
  LeaseGrantRequest,
  type LeaseRevokeRequest,
  type LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type TxnRequest,
  WatchCreateRequest,
} from '../../../src/proto/generated/etcd_rpc.js';
import { bytes } from './rpc.js';

/** One request of a random history; both servers get the same. */
export type Step =
  | { readonly kind: 'range'; readonly request: RangeRequest }
  | { readonly kind: 'put'; readonly request: PutRequest }
  | { readonly kind: 'deleteRange'; readonly request: DeleteRangeRequest }
  | { readonly kind: 'txn'; readonly request: TxnRequest }
  | { readonly kind: 'compact'; readonly request: CompactionRequest }
  | { readonly kind: 'grant'; readonly request: LeaseGrantRequest }
  | { readonly kind: 'revoke'; readonly request: LeaseRevokeRequest }
  | { readonly kind: 'timeToLive'; readonly request: LeaseTimeToLiveRequest }
  | { readonly kind: 'leases' }
  | { readonly kind: 'watch'; readonly request: WatchCreateRequest }
  | { readonly kind: 'unwatch' };

/**
 * There are few keys, so that requests often overlap. They include neighbours in byte order, prefixes of each other,
 * and bytes that aren't text. With more than twelve, etcd's sort isn't stable, and ties come in any order.
 */
const KEYS = ['a', 'a\0', 'a/', 'a/b', 'a/c', 'b', 'b\xff', '\0', '\xff', '\xff\xff', '/x', '/x/y'];
const ENDS = [...KEYS, 'c', '0', 'a0', '\xff\xff\xff'];
const VALUES = ['', '0', '1', '2', 'a longer value', '\0\xff'];
const LEASES = [1n, 2n, 3n, 0x7fff_ffff_ffff_ffffn];

/** The current and the compacted revision of a history. */
export interface Revisions {
  readonly revision: number;
  readonly compacted: number;
}

/** Generates random requests that use every option. Most are valid, and every kind of invalid one occurs. */
export class RequestGenerator {
  readonly #random: Prng;

  constructor(random: Prng) {
    this.#random = random;
  }

  next(revisions: Revisions): Step {
    const roll = this.#random.below(100);
    if (roll < 30) return { kind: 'put', request: this.#put() };
    if (roll < 50) return { kind: 'range', request: this.#range(revisions) };
    if (roll < 60) return { kind: 'deleteRange', request: this.#deleteRange() };
    if (roll < 80) return { kind: 'txn', request: this.#txn(revisions, 0) };
    if (roll < 82) return { kind: 'compact', request: this.#compact(revisions) };
    if (roll < 86) return { kind: 'grant', request: this.#grant() };
    if (roll < 88) return { kind: 'revoke', request: { ID: this.#pick([...LEASES, 99n]) } };
    if (roll < 91)
      return { kind: 'timeToLive', request: { ID: this.#pick([...LEASES, 99n]), keys: this.#chance(0.7) } };
    if (roll < 92) return { kind: 'leases' };
    if (roll < 98) return { kind: 'watch', request: this.#watch(revisions) };
    return { kind: 'unwatch' };
  }

  #put(): PutRequest {
    const ignoreValue = this.#chance(0.08);
    const ignoreLease = this.#chance(0.08);
    return PutRequest.fromPartial({
      key: this.#key(),
      // A value together with ignore_value is an error, so generate that only occasionally.
      value: ignoreValue && this.#chance(0.8) ? bytes('') : bytes(this.#pick(VALUES)),
      lease: this.#chance(0.25) ? this.#pick([...LEASES, 99n]) : 0n,
      prevKv: this.#chance(0.4),
      ignoreValue,
      ignoreLease,
    });
  }

  #range(revisions: Revisions): RangeRequest {
    const sortTarget = this.#chance(0.5) ? this.#random.below(5) : 0;
    const bound = (): number => (this.#chance(0.12) ? this.#revision(revisions) : 0);
    return RangeRequest.fromPartial({
      ...this.#keyRange(0.75),
      limit: this.#chance(0.3) ? this.#pick([1, 2, 3, 100]) : 0,
      revision: this.#chance(0.35) ? this.#revision(revisions) : 0,
      // Always give a sort target an order. Without one, etcd applies the limit before sorting, and confetd after.
      sortOrder: sortTarget !== 0 ? 1 + this.#random.below(2) : this.#random.below(3),
      sortTarget,
      serializable: this.#chance(0.2),
      keysOnly: this.#chance(0.15),
      countOnly: this.#chance(0.1),
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound(),
    });
  }

  #deleteRange(): DeleteRangeRequest {
    return DeleteRangeRequest.fromPartial({ ...this.#keyRange(0.4), prevKv: this.#chance(0.5) });
  }

  /** Avoids open-ended deletes in a txn: confetd rejects one that overlaps a put, while etcd executes both. */
  #boundedDelete(): DeleteRangeRequest {
    const request = this.#deleteRange();
    return request.rangeEnd.equals(bytes('\0')) ? { ...request, rangeEnd: bytes('\xff\xff\xff') } : request;
  }

  #txn(revisions: Revisions, depth: number): TxnRequest {
    const branch = (maxOps: number): RequestOp[] => {
      const ops = Array.from({ length: this.#random.below(maxOps + 1) }, () => this.#op(revisions, depth));
      // At most one nested txn per branch: confetd rejects a put in one and a delete of that key in a later one, while
      // etcd accepts them.
      const nested = ops.findIndex(({ request }) => request?.$case === 'requestTxn');
      return ops.filter(({ request }, at) => request?.$case !== 'requestTxn' || at === nested);
    };
    const compare = Array.from({ length: this.#random.below(depth === 0 ? 3 : 2) }, () =>
      this.#compare(revisions),
    );
    return { compare, success: branch(3), failure: branch(2) };
  }

  #op(revisions: Revisions, depth: number): RequestOp {
    const roll = this.#random.below(100);
    if (roll < 40) return { request: { $case: 'requestPut', value: this.#put() } };
    if (roll < 70) return { request: { $case: 'requestRange', value: this.#range(revisions) } };
    if (roll < 85) return { request: { $case: 'requestDeleteRange', value: this.#boundedDelete() } };
    if (depth < 2) return { request: { $case: 'requestTxn', value: this.#txn(revisions, depth + 1) } };
    return { request: { $case: 'requestRange', value: RangeRequest.fromPartial({ key: this.#key() }) } };
  }

  #compare(revisions: Revisions): Compare {
    const target = this.#random.below(5);
    const small = this.#pick([0, 1, 2, 3]);
    const union: Compare['targetUnion'][] = [
      { $case: 'version', value: small },
      { $case: 'createRevision', value: this.#chance(0.3) ? 0 : this.#revision(revisions) },
      { $case: 'modRevision', value: this.#chance(0.3) ? 0 : this.#revision(revisions) },
      { $case: 'value', value: bytes(this.#pick(VALUES)) },
      { $case: 'lease', value: this.#pick([0n, ...LEASES]) },
    ];
    return {
      result: this.#random.below(4),
      target,
      targetUnion: union[target],
      ...(this.#chance(0.7) ? { key: this.#key(), rangeEnd: bytes('') } : this.#keyRange(1)),
    };
  }

  #compact(revisions: Revisions): CompactionRequest {
    // Mostly a revision in the middle, sometimes the newest or an invalid one. Never 0: etcd accepts that once, without
    // effect, on a store that was never compacted.
    const middle = revisions.compacted + this.#random.below(revisions.revision - revisions.compacted + 1);
    const revision = this.#pick([
      revisions.revision,
      revisions.revision + 1,
      revisions.compacted,
      -1,
      ...Array(8).fill(middle),
    ]);
    return CompactionRequest.fromPartial({
      revision: revision === 0 ? 1 : revision,
      physical: this.#chance(0.7),
    });
  }

  #grant(): LeaseGrantRequest {
    // TTLs are long, so that no lease expires during a history.
    return LeaseGrantRequest.fromPartial({
      ID: this.#pick(LEASES),
      TTL: this.#chance(0.1) ? 9_000_000_001 : 10_000 + 1_000 * this.#random.below(4),
    });
  }

  #watch(revisions: Revisions): WatchCreateRequest {
    const filters = this.#pick([[], [], [], [0], [1], [0, 1]]);
    return WatchCreateRequest.fromPartial({
      ...this.#keyRange(0.8),
      startRevision: this.#chance(0.5) ? 0 : this.#revision(revisions),
      filters,
      prevKv: this.#chance(0.5),
      fragment: this.#chance(0.2),
    });
  }

  /** Picks a past, current, compacted or future revision. */
  #revision({ revision, compacted }: Revisions): number {
    if (this.#chance(0.06)) return revision + 1 + this.#random.below(3);
    if (this.#chance(0.06)) return Math.max(1, compacted - this.#random.below(3));
    return Math.max(1, compacted + this.#random.below(revision - compacted + 1));
  }

  #keyRange(probability: number): { key: Buffer; rangeEnd: Buffer } {
    const key = this.#key();
    if (!this.#chance(probability)) return { key, rangeEnd: bytes('') };
    const roll = this.#random.below(10);
    if (roll < 2) return { key: bytes('\0'), rangeEnd: bytes('\0') };
    if (roll < 4) return { key, rangeEnd: bytes('\0') };
    // The range end may also precede or equal the key.
    if (roll < 6) return { key, rangeEnd: bytes(this.#pick(ENDS)) };
    return {
      key: bytes(this.#pick(['a', '/x', 'a/'])),
      rangeEnd: bytes(this.#pick(['b', '0', 'b\xff', 'c'])),
    };
  }

  #key(): Buffer {
    return bytes(this.#chance(0.01) ? '' : this.#pick(KEYS));
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#random.below(from.length)] as T;
  }

  #chance(probability: number): boolean {
    return this.#random.chance(probability);
  }
}
