import type { Client } from '../../../../client/index.ts';
import { mapConcurrently } from '../../../../lib/index.ts';
import type { KeyValue } from '../../../../proto/generated/etcd_kv.ts';
import { LeaseService } from '../../../../proto/generated/etcd_rpc.ts';
import type { Invocation } from '../../invocation/command.ts';
import { explainPrefixDenial, type RangeContents, rangesUnder, readRanges } from '../../keys/bulk.ts';
import type { PlannedKeyChange } from '../../keys/plan.ts';

const CONCURRENT_REQUESTS = 16;
/** At an earlier revision, a store looks up each key of a range by itself, even if only to count it for the first page. */
const EARLIER_TIMEOUT_MS = 60_000;

/** Reads the keys of all prefixes at one revision, in order. A key that is under several of them is listed once. */
export async function readPrefixes(
  client: Client,
  prefixes: readonly string[],
  atRevision = 0,
): Promise<RangeContents> {
  const reader =
    atRevision === 0 ? client : client.withTimeout(Math.max(client.requestTimeoutMs, EARLIER_TIMEOUT_MS));
  const { pairs, revision } = await readRanges(reader, prefixes.flatMap(rangesUnder), atRevision).catch(
    (error: unknown) => {
      throw explainPrefixDenial(prefixes[0] ?? '', error);
    },
  );
  const sorted = pairs.toSorted((a, b) => a.key.compare(b.key));
  return { pairs: sorted.filter(({ key }, index) => !sorted[index - 1]?.key.equals(key)), revision };
}

export interface RollbackPlan {
  readonly changes: readonly PlannedKeyChange[];
  /** Keys that aren't restored because their lease has ended. Without the lease, they would exist forever. */
  readonly ended: readonly Buffer[];
  /**
   * Newer keys that aren't deleted because they have a lease. The program that keeps one alive, such as a registered
   * service, might not notice the deletion.
   */
  readonly kept: readonly Buffer[];
}

/** Computes the changes that restore the earlier key-value pairs, each with its lease. All lists are in key order. */
export async function planRollback(
  invocation: Pick<Invocation, 'call'>,
  earlier: readonly KeyValue[],
  latest: readonly KeyValue[],
): Promise<RollbackPlan> {
  const differences = [...pairByKey(earlier, latest)].filter(
    ({ old, current }) => old?.lease !== current?.lease || !hasSameValue(old, current),
  );
  const endedLeases = await findEndedLeases(
    invocation,
    differences.flatMap(({ old, current }) => (old?.lease && old.lease !== current?.lease ? old.lease : [])),
  );
  const changes: PlannedKeyChange[] = [];
  const ended: Buffer[] = [];
  const kept: Buffer[] = [];
  for (const { key, old, current } of differences) {
    const lease = current?.lease ?? 0n;
    if (old === undefined) {
      if (lease !== 0n) kept.push(key);
      else changes.push({ key, before: current, value: undefined });
    } else if (!endedLeases.has(old.lease)) {
      changes.push({ key, before: current, value: old.value, lease: old.lease });
    } else {
      const hasRegisteredAgain = lease !== 0n && hasSameValue(old, current);
      if (!hasRegisteredAgain) ended.push(key);
    }
  }
  return { changes, ended, kept };
}

/** Joins two lists that are in key order. */
function* pairByKey(
  earlier: readonly KeyValue[],
  latest: readonly KeyValue[],
): Generator<{ readonly key: Buffer; readonly old?: KeyValue; readonly current?: KeyValue }> {
  let index = 0;
  for (const old of earlier) {
    let current = latest[index];
    for (; current !== undefined && current.key.compare(old.key) < 0; current = latest[++index])
      yield { key: current.key, current };
    if (current?.key.equals(old.key) === true) {
      index++;
      yield { key: old.key, old, current };
    } else {
      yield { key: old.key, old };
    }
  }
  for (const current of latest.slice(index)) yield { key: current.key, current };
}

function hasSameValue(old: KeyValue | undefined, current: KeyValue | undefined): boolean {
  return old !== undefined && current !== undefined && old.value.equals(current.value);
}

async function findEndedLeases(
  invocation: Pick<Invocation, 'call'>,
  leases: readonly bigint[],
): Promise<ReadonlySet<bigint>> {
  const ended = await mapConcurrently([...new Set(leases)], CONCURRENT_REQUESTS, async (ID) =>
    (await invocation.call(LeaseService.leaseTimeToLive, { ID, keys: false }, 'read')).TTL < 0 ? [ID] : [],
  );
  return new Set(ended.flat());
}
