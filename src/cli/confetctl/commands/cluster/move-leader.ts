import type { Client } from '../../../../client/index.ts';
import { MaintenanceService, type StatusResponse } from '../../../../proto/generated/etcd_rpc.ts';
import { hexId } from '../../../output/columns.ts';
import { onlyArgument } from '../../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { printMessage } from '../../invocation/request.ts';
import { resolveMemberId } from './member-id.ts';

/** An endpoint of the leader, and its member ID. */
interface Leader {
  readonly endpoint: string;
  readonly id: bigint;
}

export const moveLeader = command({
  synopsis: 'NAME|ID',
  description:
    'The new leader must be a voting member. Any endpoint will do: confetctl finds the current leader through it.',
  async run(invocation) {
    const argument = onlyArgument(invocation, 'move-leader command needs 1 argument');
    const targetID = await resolveMemberId(invocation, argument, badArguments);
    const leader = await findLeader(invocation);
    const client = await invocation.createClient([leader.endpoint]);
    const text = `Leadership transferred from ${hexId(leader.id)} to ${hexId(targetID)}\n`;
    const response = await client.call(MaintenanceService.moveLeader, { targetID }, 'write');
    await printMessage(invocation, response, { text });
  },
});

/** Queries the endpoints in order; if none of them is the leader, uses the leader's client URLs from the member list. */
async function findLeader(invocation: Invocation): Promise<Leader> {
  const { endpoints } = invocation.globals;
  const client = await invocation.client();
  const reportedLeaders = new Set<bigint>();
  for (const endpoint of endpoints) {
    const status = await tryStatus(client, endpoint);
    if (status === undefined) continue;
    if (isLeader(status)) return { endpoint, id: status.leader };
    reportedLeaders.add(status.leader);
  }
  const { members } = await client.memberList().catch(() => ({ members: [] }));
  for (const { ID, clientURLs } of members) {
    if (!reportedLeaders.has(ID)) continue;
    for (const endpoint of clientURLs) {
      const status = await tryStatus(await invocation.createClient([endpoint]), endpoint);
      if (status !== undefined && isLeader(status)) return { endpoint, id: ID };
    }
  }
  throw badArguments(`no leader endpoint given at [${endpoints.join(' ')}]`);
}

/** Returns undefined if the endpoint can't be reached. */
function tryStatus(client: Client, endpoint: string): Promise<StatusResponse | undefined> {
  return client.status(endpoint).catch(() => undefined);
}

function isLeader({ header, leader }: StatusResponse): boolean {
  return leader !== 0n && header?.memberId === leader;
}
