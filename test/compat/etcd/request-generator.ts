import {
  type AuthRoleGetRequest,
  type AuthRoleGrantPermissionRequest,
  type AuthRoleRevokePermissionRequest,
  type AuthUserGrantRoleRequest,
  type AuthUserRevokeRoleRequest,
  CompactionRequest,
  type Compare,
  DeleteRangeRequest,
  type HashKVRequest,
  LeaseGrantRequest,
  type LeaseKeepAliveRequest,
  type LeaseRevokeRequest,
  type LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type TxnRequest,
  type WatchCancelRequest,
  WatchCreateRequest,
} from '../../../src/proto/generated/etcd_rpc.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import { bytes } from './rpc.ts';

/** One request of a random history; both servers get the same. Without authentication, all callers are the same. */
export type Step = Call & { readonly caller: 'root' | 'user' };

export type Call =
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
  | { readonly kind: 'unwatch'; readonly request: WatchCancelRequest }
  | { readonly kind: 'progress' }
  | { readonly kind: 'hashKv'; readonly request: HashKVRequest }
  | { readonly kind: 'keepAlive'; readonly request: LeaseKeepAliveRequest }
  | { readonly kind: 'grantPermission'; readonly request: AuthRoleGrantPermissionRequest }
  | { readonly kind: 'revokePermission'; readonly request: AuthRoleRevokePermissionRequest }
  | { readonly kind: 'grantRole'; readonly request: AuthUserGrantRoleRequest }
  | { readonly kind: 'revokeRole'; readonly request: AuthUserRevokeRoleRequest }
  | { readonly kind: 'getRole'; readonly request: AuthRoleGetRequest }
  | { readonly kind: 'authStatus' };

/** The user whose permissions change, and the roles that it may have. */
export const USER = 'user';
export const ROLES = ['first', 'second'] as const;

/**
 * There are few keys, so that requests often overlap. They include neighbours in byte order, prefixes of each other,
 * and bytes that aren't text. With more than twelve, etcd's sort isn't stable, and ties come in any order.
 */
const KEYS = ['a', 'a\0', 'a/', 'a/b', 'a/c', 'b', 'b\xff', '\0', '\xff', '\xff\xff', '/x', '/x/y'];
const ENDS = [...KEYS, 'c', '0', 'a0', '\xff\xff\xff'];
const VALUES = ['', '0', '1', '2', 'a longer value', '\0\xff'];
const LEASES = [1n, 2n, -3n, 0x7fff_ffff_ffff_ffffn];
/** The servers assign the lowest ones themselves, and 0 asks them to. */
const WATCH_IDS = [0n, 1n, 2n, 3n, 4n, 5n, 100n, 0x7fff_ffff_ffff_ffffn];
/**
 * Ranges that overlap, touch and contain each other, single keys, and an invalid range. No two begin with the same key:
 * etcd may then add a permission instead of changing it.
 */
const PERMISSIONS = [
  ['\0', '\0'],
  ['/', 'a'],
  ['a', 'b'],
  ['a/', 'a0'],
  ['b', '\0'],
  ['/x', '0'],
  ['a/b', ''],
  ['\xff', ''],
  ['c', 'a'],
] as const;

/** The current and the compacted revision of a history. */
export interface Revisions {
  readonly revision: number;
  readonly compacted: number;
  /** The revisions of all compactions so far. */
  readonly compactions: readonly number[];
}

/** Generates random requests that use every option. Most are valid, and every kind of invalid one occurs. */
export class RequestGenerator {
  readonly #random: Prng;
  readonly #hasUsers: boolean;

  constructor(random: Prng, hasUsers: boolean) {
    this.#random = random;
    this.#hasUsers = hasUsers;
  }

  next(revisions: Revisions): Step {
    if (!this.#hasUsers) return { ...this.#call(revisions), caller: 'root' };
    if (this.#chance(0.12)) return { ...this.#authCall(), caller: this.#chance(0.9) ? 'root' : 'user' };
    return { ...this.#call(revisions), caller: this.#pick(['root', 'user']) };
  }

  #call(revisions: Revisions): Call {
    const roll = this.#random.below(100);
    const ID = this.#pick([...LEASES, 99n]);
    if (roll < 26) return { kind: 'put', request: this.#put(true) };
    if (roll < 44) return { kind: 'range', request: this.#range(revisions) };
    if (roll < 50) return { kind: 'deleteRange', request: this.#deleteRange() };
    if (roll < 74) return { kind: 'txn', request: this.#txn(revisions, this.#chance(0.7), 0) };
    if (roll < 76) return { kind: 'compact', request: this.#compact(revisions) };
    if (roll < 78) return { kind: 'hashKv', request: { revision: this.#optionalRevision(0.7, revisions) } };
    if (roll < 82) return { kind: 'grant', request: this.#grant() };
    if (roll < 84) return { kind: 'revoke', request: { ID } };
    if (roll < 85) return { kind: 'keepAlive', request: { ID } };
    if (roll < 88) return { kind: 'timeToLive', request: { ID, keys: this.#chance(0.7) } };
    if (roll < 89) return { kind: 'leases' };
    if (roll < 95) return { kind: 'watch', request: this.#watch(revisions) };
    if (roll < 99) return { kind: 'unwatch', request: { watchId: this.#pick(WATCH_IDS) } };
    return { kind: 'progress' };
  }

  #authCall(): Call {
    const roll = this.#random.below(100);
    const role = this.#pick(ROLES);
    const [key, end] = this.#pick(PERMISSIONS);
    const range = { key: bytes(key), rangeEnd: bytes(end) };
    const perm = { permType: this.#pick([0, 1, 2, 2] as const), ...range };
    if (roll < 35) return { kind: 'grantPermission', request: { name: role, perm } };
    if (roll < 70) return { kind: 'revokePermission', request: { role, ...range } };
    if (roll < 82) return { kind: 'grantRole', request: { user: USER, role } };
    if (roll < 86) return { kind: 'revokeRole', request: { name: USER, role } };
    return roll < 95 ? { kind: 'getRole', request: { role } } : { kind: 'authStatus' };
  }

  #put(mayIgnore: boolean): PutRequest {
    const ignoreValue = mayIgnore && this.#chance(0.1);
    const ignoreLease = mayIgnore && this.#chance(0.1);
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
    const bound = (): number => (this.#chance(0.03) ? -1 : this.#optionalRevision(0.1, revisions));
    return RangeRequest.fromPartial({
      ...this.#keyRange(0.75),
      limit: this.#chance(0.3) ? this.#pick([1, 2, 3, 100, -1]) : 0,
      revision: this.#optionalRevision(0.35, revisions),
      sortOrder: this.#enum(3) as RangeRequest['sortOrder'],
      sortTarget: this.#chance(0.5) ? (this.#enum(5) as RangeRequest['sortTarget']) : 0,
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

  /** A transaction has either deletes or all options of a put. */
  #txn(revisions: Revisions, hasDeletes: boolean, depth: number): TxnRequest {
    const branch = (maxOps: number): RequestOp[] =>
      Array.from({ length: this.#random.below(maxOps + 1) }, () => this.#op(revisions, hasDeletes, depth));
    const compare = Array.from({ length: this.#random.below(depth === 0 ? 3 : 2) }, () =>
      this.#compare(revisions),
    );
    return { compare, success: branch(3), failure: branch(2) };
  }

  #op(revisions: Revisions, hasDeletes: boolean, depth: number): RequestOp {
    if (this.#chance(0.005)) return { request: undefined };
    const roll = this.#random.below(100);
    if (roll < 40) return { request: { $case: 'requestPut', value: this.#put(!hasDeletes) } };
    if (roll < 60) return { request: { $case: 'requestRange', value: this.#range(revisions) } };
    if (roll < 80 && hasDeletes)
      return { request: { $case: 'requestDeleteRange', value: this.#deleteRange() } };
    if (depth < 2)
      return { request: { $case: 'requestTxn', value: this.#txn(revisions, hasDeletes, depth + 1) } };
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
      result: this.#random.below(4) as Compare['result'],
      target: target as Compare['target'],
      // A value of another kind than the target counts as zero.
      targetUnion: this.#chance(0.95) ? union[target] : this.#pick([...union, undefined]),
      ...(this.#chance(0.7) ? { key: this.#key(), rangeEnd: bytes('') } : this.#keyRange(1)),
    };
  }

  #compact(revisions: Revisions): CompactionRequest {
    // Mostly a revision in the middle, sometimes the newest or an invalid one.
    const middle = revisions.compacted + this.#random.below(revisions.revision - revisions.compacted + 1);
    const revision = this.#pick([
      revisions.revision,
      revisions.revision + 1,
      revisions.compacted,
      0,
      -1,
      ...Array(8).fill(middle),
    ]);
    return CompactionRequest.fromPartial({
      revision,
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
    const filters = this.#pick<WatchCreateRequest['filters']>([[], [], [], [0], [1], [0, 1]]);
    return WatchCreateRequest.fromPartial({
      ...this.#keyRange(0.8),
      startRevision: this.#optionalRevision(0.5, revisions),
      watchId: this.#chance(0.5) ? this.#pick(WATCH_IDS) : 0n,
      progressNotify: this.#chance(0.2),
      filters,
      prevKv: this.#chance(0.5),
      fragment: this.#chance(0.2),
    });
  }

  /** One of an enum's values, and rarely one beyond them. */
  #enum(values: number): number {
    return this.#chance(0.01) ? values : this.#random.below(values);
  }

  #optionalRevision(probability: number, revisions: Revisions): number {
    return this.#chance(probability) ? this.#revision(revisions) : 0;
  }

  /** Picks a past, current, compacted, future or negative revision. */
  #revision({ revision, compacted }: Revisions): number {
    if (this.#chance(0.08)) return this.#pick([-1, -2]);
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
