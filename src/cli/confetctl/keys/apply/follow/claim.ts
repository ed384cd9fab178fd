import type { Client } from '../../../../../client/index.js';
import { FOLLOWERS_PREFIX, followerKey, type ProcessLeases, remoteKeys } from '../../../../../fleet/index.js';
import { bytesOf, byteText, truncated } from '../../../../../lib/text/index.js';
import { Compare_CompareResult } from '../../../../../proto/generated/etcd_rpc.js';
import { modifiedAt, putOp } from '../../../../../proto/index.js';
import { prefixRange } from '../../../arguments.js';

/** A follower on another host takes over this long after the holder has died. */
export const CLAIM_TTL_MS = 10_000;
const ALL_CLAIMS = prefixRange(bytesOf(FOLLOWERS_PREFIX));
const MAX_ATTEMPTS = 5;

/** The right to write a prefix. Of the followers whose prefixes overlap, only one has it at a time. */
export class Claim {
  readonly #client: Client;
  readonly #leases: ProcessLeases;
  readonly #key: string;
  readonly #account: string;
  #lease: bigint | undefined;

  constructor(client: Client, leases: ProcessLeases, prefix: string, account: string) {
    this.#client = client;
    this.#leases = leases;
    this.#key = followerKey(prefix);
    this.#account = account;
  }

  /** Acquires or renews the claim. Returns who prevents that, if anybody does. */
  async renew(): Promise<string | undefined> {
    const client = this.#client;
    const key = bytesOf(this.#key);
    if (this.#lease !== undefined) {
      if ((await remoteKeys(client).leaseKeepAlive(this.#lease)) === 0) this.#lease = undefined;
      else if ((await client.range({ key })).kvs[0]?.lease === this.#lease) return undefined;
    }
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const { kvs, header } = await client.range(ALL_CLAIMS);
      for (const other of kvs) {
        const name = byteText(other.key);
        // A claim without a lease is a copy from another store.
        const holder =
          overlaps(name, this.#key) && other.lease !== 0n ? this.#leases.holder(other.lease) : undefined;
        if (holder !== undefined)
          return `${prefixOf(name)} is already followed by ${holder} (${truncated(byteText(other.value), 100)})`;
      }
      this.#lease ??= (await client.leaseGrant({ ID: this.#leases.next(), TTL: CLAIM_TTL_MS / 1_000 })).ID;
      const { succeeded } = await client.txn({
        compare: [
          {
            ...modifiedAt(key, (header?.revision ?? 0) + 1),
            ...ALL_CLAIMS,
            result: Compare_CompareResult.Less,
          },
        ],
        success: [putOp({ key, value: bytesOf(this.#account), lease: this.#lease })],
      });
      if (succeeded) return undefined;
    }
    return 'other followers are starting';
  }

  async release(): Promise<void> {
    if (this.#lease !== undefined) await this.#client.leaseRevoke(this.#lease);
  }
}

/** The followed prefixes that have keys in common with these. Empty if the user may not read the claims. */
export async function followedPrefixes(
  client: Pick<Client, 'range'>,
  prefixes: readonly string[],
): Promise<readonly string[]> {
  const { kvs } = await client.range(ALL_CLAIMS).catch(() => ({ kvs: [] }));
  return kvs
    .map(({ key }) => byteText(key))
    .filter((claim) => prefixes.some((prefix) => overlaps(claim, followerKey(prefix))))
    .map(prefixOf);
}

function overlaps(claim: string, wanted: string): boolean {
  return claim.startsWith(wanted) || (claim.endsWith('/') && wanted.startsWith(claim));
}

function prefixOf(claim: string): string {
  return `/${claim.slice(FOLLOWERS_PREFIX.length)}`;
}
