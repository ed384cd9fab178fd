import type { Client } from '../../../client/index.js';
import { MaintenanceService, type Member, type StatusResponse } from '../../../proto/generated/etcd_rpc.js';
import { hexId } from '../../output/columns.js';
import { memberIdOf, onlyArgument } from '../arguments.js';
import { badArguments, command, type Invocation } from '../command.js';
import { show } from '../request.js';

/** An endpoint of the leader, and its member ID. */
interface Leader {
  readonly endpoint: string;
  readonly id: bigint;
}

export const moveLeader = command({
  synopsis: 'ID',
  description:
    'Transfers leadership to another voting member. The current leader is found through the endpoints.',
  async run(invocation) {
    const given = onlyArgument(invocation, 'move-leader command needs 1 argument');
    const targetID = memberIdOf(given, badArguments);
    const leader = await findLeader(invocation);
    const client = await invocation.clientOf([leader.endpoint]);
    const text = `Leadership transferred from ${hexId(leader.id)} to ${hexId(targetID)}\n`;
    const response = await client.call(MaintenanceService.moveLeader, { targetID }, 'write');
    await show(invocation, response, { text });
  },
});

/** Asks the endpoints in turn; if none of them is the leader, uses the leader's client URLs from the member list. */
async function findLeader(invocation: Invocation): Promise<Leader> {
  const { endpoints } = invocation.globals;
  const client = await invocation.client();
  const led = new Set<bigint>();
  for (const endpoint of endpoints) {
    const status = await statusOf(client, endpoint);
    if (status === undefined) continue;
    if (leads(status)) return { endpoint, id: status.leader };
    led.add(status.leader);
  }
  const members = await client.memberList().then(
    (response) => response.members,
    (): Member[] => [],
  );
  for (const { ID, clientURLs } of members) {
    if (!led.has(ID)) continue;
    for (const endpoint of clientURLs) {
      const status = await statusOf(await invocation.clientOf([endpoint]), endpoint);
      if (status !== undefined && leads(status)) return { endpoint, id: ID };
    }
  }
  throw badArguments(`no leader endpoint given at [${endpoints.join(' ')}]`);
}

/** Returns undefined if the endpoint can't be reached. */
function statusOf(client: Client, endpoint: string): Promise<StatusResponse | undefined> {
  return client.status(endpoint).catch(() => undefined);
}

function leads({ header, leader }: StatusResponse): boolean {
  return leader !== 0n && header?.memberId === leader;
}
