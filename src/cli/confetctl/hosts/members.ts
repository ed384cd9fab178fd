// The records of a member that has just started are missing, or say that it has stopped. So a command asks the member.

import { type Host, isHostOf } from '../../../fleet/index.js';
import type { Member } from '../../../proto/generated/etcd_rpc.js';
import type { RenderHostResponse } from '../../../proto/generated/render.js';
import type { Invocation } from '../invocation/command.js';
import { hostAt } from './endpoint.js';

const TIMEOUT_MS = 1_000;

export interface AbsentMembers {
  /** The members that run and render files. */
  readonly rendering: readonly RenderHostResponse[];
  /** The names of the members that run without a renderer. */
  readonly others: readonly string[];
}

/** Asks the members that no report shows as running or offline. One that can't be reached is in neither list. */
export async function askAbsentMembers(
  invocation: Invocation,
  members: readonly Member[],
  hosts: readonly Host[],
): Promise<AbsentMembers> {
  const rendering: RenderHostResponse[] = [];
  const others: string[] = [];
  const ask = async ({ ID, name, clientURLs }: Member): Promise<void> => {
    const client = await invocation.createClient(clientURLs, TIMEOUT_MS);
    try {
      // A URL such as localhost:2379 may lead to another member.
      if ((await client.memberList(false)).header?.memberId !== ID) return;
      const host = await hostAt(client);
      if (host === undefined) others.push(name);
      else rendering.push(host);
    } finally {
      client.close();
    }
  };
  const present = hosts.filter(
    ({ presence, summary }) => presence === 'running' || summary?.stopped === false,
  );
  await Promise.allSettled(
    members.filter((member) => !present.some((host) => isHostOf(member, host))).map(ask),
  );
  return { rendering, others };
}
