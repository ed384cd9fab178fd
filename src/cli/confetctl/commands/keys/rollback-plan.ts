import type { Client } from '../../../../client/index.js';
import type { KeyValue } from '../../../../proto/generated/etcd_kv.js';
import { explainPrefixDenial, type RangeContents, rangesUnder, readRanges } from '../../keys/bulk.js';

/** Reads the keys of all prefixes at one revision, in order. A key that is under several of them is listed once. */
export async function readPrefixes(
  client: Client,
  prefixes: readonly string[],
  atRevision = 0,
): Promise<RangeContents> {
  const { pairs, revision } = await readRanges(client, prefixes.flatMap(rangesUnder), atRevision).catch(
    (error: unknown) => {
      throw explainPrefixDenial(prefixes[0] ?? '', error);
    },
  );
  const sorted = pairs.toSorted((a, b) => a.key.compare(b.key));
  return { pairs: sorted.filter(({ key }, index) => !sorted[index - 1]?.key.equals(key)), revision };
}

/** The change that restores one key. */
export interface Restoration {
  readonly key: Buffer;
  /**
   * Current mod revision of the key, or 0 if it doesn't exist. If it differs when the change is applied, the key was
   * changed meanwhile.
   */
  readonly modRevision: number;
  /** The value to restore; undefined if the key must be deleted. */
  readonly put: { readonly value: Buffer; readonly keepsLease: boolean } | undefined;
}

/**
 * Computes the changes that restore the earlier key-value pairs; both lists are in key order. An existing key keeps its
 * lease. A missing key that was attached to a lease expired with it or was deleted later; without the lease it would
 * exist forever, so it isn't restored but listed in `leased`. A newer key with a lease is listed in `kept`: the program
 * that keeps it alive, such as a registered service, might not notice that it was deleted.
 */
export function planRollback(
  earlier: readonly KeyValue[],
  latest: readonly KeyValue[],
): {
  readonly changes: readonly Restoration[];
  readonly leased: readonly Buffer[];
  readonly kept: readonly Buffer[];
} {
  const changes: Restoration[] = [];
  const leased: Buffer[] = [];
  const kept: Buffer[] = [];
  let index = 0;
  const planDeletion = (pair: KeyValue): void => {
    if (pair.lease !== 0n) kept.push(pair.key);
    else changes.push({ key: pair.key, modRevision: pair.modRevision, put: undefined });
  };
  for (const pair of earlier) {
    let current = latest[index];
    for (; current !== undefined && current.key.compare(pair.key) < 0; current = latest[++index])
      planDeletion(current);
    if (current?.key.equals(pair.key) === true) {
      index++;
      if (current.value.equals(pair.value)) continue;
      const put = { value: pair.value, keepsLease: current.lease !== 0n };
      changes.push({ key: pair.key, modRevision: current.modRevision, put });
    } else if (pair.lease !== 0n) {
      leased.push(pair.key);
    } else {
      changes.push({ key: pair.key, modRevision: 0, put: { value: pair.value, keepsLease: false } });
    }
  }
  for (const pair of latest.slice(index)) planDeletion(pair);
  return { changes, leased, kept };
}
