// Whether an external etcd has room for the hosts' records; confetd's members report that themselves. Most of these calls need the role root, so their errors are ignored.

import type { Client } from '../../../../../client/index.ts';
import { codeOf, RESERVED_DIRECTORY } from '../../../../../lib/index.ts';
import { humanBytes } from '../../../../../lib/text/index.ts';
import { AlarmType } from '../../../../../proto/generated/etcd_rpc.ts';
import { ChangesRequest, HistoryService } from '../../../../../proto/generated/history.ts';
import { utf8 } from '../../../invocation/arguments.ts';

export interface StoreSpace {
  /** The NOSPACE alarm is raised. */
  readonly isFull: boolean;
  readonly warnings: readonly string[];
}

const NEARLY_FULL = 0.8;
/** Only the first endpoints are asked for their size. */
const MAX_ENDPOINTS = 7;
const REMEDY = 'compact and defragment it (docs/how-to/recover.md)';

export const STORE_FULL_TEXT = `the store is full, so it refuses writes, including the hosts' reports: ${REMEDY}, then run \`confetctl alarm disarm\``;

export async function checkEtcdSpace(client: Client, endpoints: readonly string[]): Promise<StoreSpace> {
  const ignore = (): undefined => undefined;
  const [alarms, isUncompacted, ...statuses] = await Promise.all([
    client.alarm({}).catch(ignore),
    isUncompactedEtcd(client).catch(ignore),
    ...endpoints.slice(0, MAX_ENDPOINTS).map((endpoint) => client.status(endpoint).catch(ignore)),
  ]);
  const isFull = alarms?.alarms.some(({ alarm }) => alarm === AlarmType.Nospace) === true;
  const crowded = statuses.find(
    (one) => one && one.dbSizeQuota > 0 && one.dbSize > NEARLY_FULL * one.dbSizeQuota,
  );
  const warnings: string[] = [];
  if (crowded !== undefined && !isFull)
    warnings.push(
      `the store is nearly full, with ${humanBytes(crowded.dbSize)} of ${humanBytes(crowded.dbSizeQuota)}: ${REMEDY}, or raise --quota-backend-bytes`,
    );
  if (isUncompacted === true)
    warnings.push(
      'etcd has never compacted its history: unless it runs with --auto-compaction-retention, it will fill up',
    );
  return { isFull, warnings };
}

/** Rejects if the first revision is compacted. confetd's own store, the only one with a history service, compacts by default. */
async function isUncompactedEtcd(client: Client): Promise<boolean> {
  const key = utf8(RESERVED_DIRECTORY);
  await client.range({ key, revision: 1, countOnly: true });
  return await client
    .call(HistoryService.changes, ChangesRequest.fromPartial({ key, limit: 1 }), 'read')
    .then(
      () => false,
      (error: unknown) => codeOf(error) === 'unimplemented',
    );
}
