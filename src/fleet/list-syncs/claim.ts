import { undefinedFor } from '../../lib/index.ts';
import { byteText, truncated } from '../../lib/text/index.ts';
import { type Compare, RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import { type FleetApi, singleKey, withPrefix } from '../api.ts';
import { LIST_SYNCS_PREFIX, listSyncKey } from '../keys.ts';
import { OnDemandLease } from '../leases/lease.ts';
import type { ProcessLeases } from '../leases/process-leases.ts';
import { hasLease, notPutAfter } from '../records/compares.ts';
import { put, readKey } from '../records/single-key.ts';

/** A list sync on another host takes over this long after the holder has died. */
export const CLAIM_TTL_MS = 10_000;
const ALL_CLAIMS = RangeRequest.fromPartial(withPrefix(LIST_SYNCS_PREFIX));
const MAX_ATTEMPTS = 5;

/** The right to write a prefix. Of the list syncs whose prefixes overlap, only one has it at a time. */
export class PrefixClaim {
  readonly #api: FleetApi;
  readonly #leases: ProcessLeases;
  readonly #key: string;
  readonly #account: string;
  readonly #lease: OnDemandLease;

  constructor(api: FleetApi, leases: ProcessLeases, prefix: string, account: string) {
    this.#api = api;
    this.#leases = leases;
    this.#key = listSyncKey(prefix);
    this.#account = account;
    this.#lease = new OnDemandLease(CLAIM_TTL_MS / 1_000, { api, leases });
  }

  /** The condition for a write, which holds in the store only while the claim does. Undefined without a lease. */
  get guard(): Compare | undefined {
    const { id } = this.#lease;
    return id === undefined ? undefined : hasLease(singleKey(this.#key), id);
  }

  /** Acquires or renews the claim. Returns who prevents that, if anybody does. */
  async renew(): Promise<string | undefined> {
    const api = this.#api;
    if ((await this.#lease.renew()) && (await readKey(api, this.#key))?.lease === this.#lease.id)
      return undefined;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const { kvs, header } = await api.range(ALL_CLAIMS);
      for (const other of kvs) {
        const name = byteText(other.key);
        // A claim without a lease is a copy from another store.
        const holder =
          overlaps(name, this.#key) && other.lease !== 0n ? this.#leases.holder(other.lease) : undefined;
        if (holder !== undefined)
          return `${prefixOf(name)} is already followed by ${holder} (${truncated(byteText(other.value), 100)})`;
      }
      const lease = await this.#lease.acquire();
      const { succeeded } = await api.txn({
        compare: [notPutAfter(ALL_CLAIMS, header?.revision ?? 0)],
        success: [put({ key: this.#key, value: this.#account, lease })],
        failure: [],
      });
      if (succeeded) return undefined;
    }
    return 'other list syncs are starting';
  }

  async release(): Promise<void> {
    await this.#lease.revoke().catch(undefinedFor('not_found'));
    this.#lease.forget();
  }
}

/** Of the list syncs' keys, only claims end with a slash. */
function overlaps(key: string, wanted: string): boolean {
  return key.endsWith('/') && (key.startsWith(wanted) || wanted.startsWith(key));
}

function prefixOf(claim: string): string {
  return `/${claim.slice(LIST_SYNCS_PREFIX.length)}`;
}
