// The halted rollouts in the hosts' reports.

import type { Client } from '../../../../../client/index.js';
import {
  type HostDetails,
  haltOf,
  listRollouts,
  type Occurrence,
  ROLLOUTS_PREFIX,
  toEntry,
} from '../../../../../fleet/index.js';
import { isHalt } from '../../../../../proto/index.js';

export function haltsOf(host: string, details: HostDetails | undefined): readonly Occurrence[] {
  return (details?.problems ?? []).flatMap(({ reason }) =>
    isHalt(reason) ? { host, dest: '', state: 'blocked' as const, reason } : [],
  );
}

/**
 * Leaves out the halts that have ended. A host may answer the wait for a correction before the failed host ends the halt,
 * so its report can still have the halt afterwards. If the rollouts can't be read, the reports stand.
 */
export async function withoutEndedHalts<Host extends { readonly details: HostDetails | undefined }>(
  client: Client,
  hosts: readonly Host[],
): Promise<readonly Host[]> {
  // Hosts with equal details share one object.
  const all = new Set(hosts.flatMap(({ details }) => details ?? []));
  const names = new Set(
    [...all].flatMap((details) => haltsOf('', details)).map(({ reason }) => reason.rollout),
  );
  const ended = new Set<string | undefined>();
  for (const name of names) {
    const read = await client.range({ key: Buffer.from(ROLLOUTS_PREFIX + name) }).catch(() => undefined);
    if (read === undefined) break;
    if (!listRollouts(read.kvs.map(toEntry)).rollouts.some(({ record }) => haltOf(record))) ended.add(name);
  }
  if (ended.size === 0) return hosts;
  const corrected = new Map(
    [...all].map((details) => {
      const problems = details.problems?.filter(
        ({ reason }) => !(isHalt(reason) && ended.has(reason.rollout)),
      );
      return [details, { ...details, problems }];
    }),
  );
  return hosts.map((host) => ({ ...host, details: host.details && corrected.get(host.details) }));
}
