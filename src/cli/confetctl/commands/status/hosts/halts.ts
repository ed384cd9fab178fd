// The halted rollouts in the hosts' reports.

import type { Client } from '../../../../../client/index.ts';
import {
  type HostRecords,
  haltOf,
  isHaltedRollout,
  listRollouts,
  ROLLOUTS_PREFIX,
  toEntry,
} from '../../../../../fleet/index.ts';

/**
 * Names the rollouts whose halts have ended. A host may answer the wait for a correction before the failed host ends the
 * halt, so its report can still have the halt afterwards. If the rollouts can't be read, the reports stand.
 */
export async function endedHalts(client: Client, hosts: readonly HostRecords[]): Promise<readonly string[]> {
  const halts = hosts.flatMap(({ details }) => details?.list.filter(isHaltedRollout) ?? []);
  const ended: string[] = [];
  for (const name of new Set(halts.map(({ reason }) => reason.rollout ?? ''))) {
    const read = await client.range({ key: Buffer.from(ROLLOUTS_PREFIX + name) }).catch(() => undefined);
    if (read === undefined) break;
    if (!listRollouts(read.kvs.map(toEntry)).rollouts.some(({ record }) => haltOf(record))) ended.push(name);
  }
  return ended;
}
