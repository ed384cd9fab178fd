import type { Client } from '../../../client/index.ts';
import { bytesOf, byteText, goQuote, truncatedList } from '../../../lib/text/index.ts';
import type { KeyValue } from '../../../proto/generated/etcd_kv.ts';
import { rangeOp } from '../../../proto/index.ts';
import { failure } from '../../exit-error.ts';
import type { RangeSelector } from '../invocation/arguments.ts';
import {
  keyAfter,
  type RangeContents,
  readPages,
  readRanges,
  splitIntoTransactions,
  type TransactionLimits,
} from './bulk.ts';

export interface PlannedKeyChange {
  readonly key: Buffer;
  /** The key as it was read; undefined if it doesn't exist. */
  readonly before: KeyValue | undefined;
  /** Undefined deletes the key. */
  readonly value: Buffer | undefined;
  /** The lease that the key gets, or 0 for none, if the review is to show a change of it. */
  readonly lease?: bigint | undefined;
}

/** What must be written so that the store has the desired keys, and the state of the store that this is based on. */
export interface Plan {
  /** Deletions come last, so that a write in batches that stops halfway has deleted as little as possible. */
  readonly changes: readonly PlannedKeyChange[];
  /** The keys that already have the desired value. */
  readonly unchanged: readonly KeyValue[];
  /** The ranges in which all other keys are deleted, and the revision at which they were read. */
  readonly pruned: readonly RangeSelector[];
  readonly revision: number;
  /** The directories of the lists that are replaced. */
  readonly lists?: readonly RangeSelector[];
  /** The lease of the keys that are written; 0 for none. */
  readonly lease: bigint;
}

export interface KeyOwner {
  /** The lease that the owner's keys get; 0 for none. */
  readonly lease: bigint;
  /** Whether the owner may change and delete the keys that have this lease. */
  readonly owns: (lease: bigint) => boolean;
}

const UNLEASED: KeyOwner = { lease: 0n, owns: (lease) => lease === 0n };

/**
 * Compares the desired keys with the store. If `pruned` has any range, the ranges must contain all desired keys.
 * Otherwise only the keys in `removed` are deleted. The caller must refuse or skip changes for which {@link isForeign} holds.
 */
export async function planChanges(
  client: Pick<Client, 'range' | 'txn'>,
  desired: ReadonlyMap<string, string>,
  pruned: readonly RangeSelector[],
  limits: TransactionLimits,
  { lease, owns }: KeyOwner = UNLEASED,
  removed: readonly string[] = [],
): Promise<Plan> {
  // Without its value, a key has no lease in etcd 3.7.
  const isNeeded = ({ key, lease }: KeyValue) => lease === 0n || owns(lease) || desired.has(byteText(key));
  const { pairs, revision } =
    pruned.length > 0
      ? await readSelected(client, pruned, isNeeded, limits)
      : await readInBatches(
          client,
          [...desired.keys(), ...removed].map((key) => ({ key: bytesOf(key) })),
          limits,
        );
  const current = new Map(pairs.map((pair) => [byteText(pair.key), pair]));
  const changes: PlannedKeyChange[] = [];
  const unchanged: KeyValue[] = [];
  for (const [key, text] of desired) {
    const [before, value] = [current.get(key), bytesOf(text)];
    if (before?.value.equals(value) === true && (before.lease === lease || !owns(before.lease)))
      unchanged.push(before);
    else changes.push({ key: bytesOf(key), before, value });
  }
  for (const [key, before] of current) {
    if (!desired.has(key) && owns(before.lease)) changes.push({ key: before.key, before, value: undefined });
  }
  return { changes, unchanged, pruned, revision, lease };
}

/** Lists the keys in the ranges, and downloads only the values of those that `isNeeded` selects. */
async function readSelected(
  client: Pick<Client, 'range' | 'txn'>,
  ranges: readonly RangeSelector[],
  isNeeded: (pair: KeyValue) => boolean,
  limits: TransactionLimits,
): Promise<RangeContents> {
  const pages: (readonly KeyValue[])[] = [];
  const revision = await readPages(client, ranges, { keysOnly: true }, async (page) => {
    const needed = page.pairs.filter(isNeeded).map(({ key }) => ({ key }));
    const [first, last] = [needed[0], needed.at(-1)];
    if (first === undefined || last === undefined) return;
    const { pairs } =
      needed.length === page.pairs.length
        ? await readRanges(client, [{ key: first.key, rangeEnd: keyAfter(last.key) }], page.revision)
        : await readInBatches(client, needed, limits, page.revision);
    pages.push(pairs);
  });
  return { pairs: pages.flat(), revision };
}

/** Reads many single keys or small ranges, which needs no permission for the keys between them. */
export async function readInBatches(
  client: Pick<Client, 'txn'>,
  ranges: readonly (Pick<RangeSelector, 'key'> & Partial<RangeSelector> & { readonly keysOnly?: boolean })[],
  limits: TransactionLimits,
  atRevision = 0,
): Promise<RangeContents> {
  const pairs: KeyValue[] = [];
  let revision = atRevision;
  for (const batch of splitIntoTransactions(ranges, limits, ({ key }) => 2 * key.length)) {
    const { header, responses } = await client.txn({
      success: batch.map((range) => rangeOp({ ...range, revision })),
    });
    revision ||= header?.revision ?? 0;
    for (const { response } of responses) {
      if (response?.$case === 'responseRange') for (const pair of response.value.kvs) pairs.push(pair);
    }
  }
  return { pairs, revision };
}

/** A leased key belongs to the program that keeps it alive. A put would detach it, and it would never expire. */
export function isForeign({ before }: PlannedKeyChange, { owns }: KeyOwner): boolean {
  return before !== undefined && !owns(before.lease);
}

export function rejectLeased(changes: readonly PlannedKeyChange[], advice: string): void {
  const leased = changes.filter((change) => isForeign(change, UNLEASED));
  if (leased.length === 0) return;
  const names = leased.map(({ key }) => goQuote(byteText(key)));
  throw failure(
    `nothing was written, because a leased key would be overwritten (${truncatedList(names, 3)}): ${advice}`,
  );
}
