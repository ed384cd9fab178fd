import type { Client } from '../../../../client/index.ts';
import { flag } from '../../../../lib/flags/index.ts';
import { messageOf, undefinedFor } from '../../../../lib/index.ts';
import { AlarmRequest_AlarmAction as AlarmAction } from '../../../../proto/generated/etcd_rpc.ts';
import { alarmName } from '../../../../proto/index.ts';
import { failure } from '../../../exit-error.ts';
import type { EndpointHash, EndpointHealth, EndpointStatus } from '../../../output/printer.ts';
import { command, type Invocation } from '../../invocation/command.ts';
import { findLostMajority } from '../../invocation/majority.ts';

export const CLUSTER_FLAG = {
  cluster: flag.boolean('use all client URLs that the members advertise'),
};

/** Returns --endpoints or, with --cluster, the client URLs of all members. */
export async function targetEndpoints(invocation: Invocation, cluster: boolean): Promise<readonly string[]> {
  if (!cluster) return invocation.globals.endpoints;
  const client = await invocation.client();
  const { members } = await client.memberList();
  return members.flatMap(({ clientURLs }) => clientURLs);
}

export const endpointStatus = command({
  synopsis: '[--cluster]',
  description: '-w table shows the names of the values.',
  flags: CLUSTER_FLAG,
  async run(invocation, flags) {
    const printer = await invocation.printer();
    const endpoints = await targetEndpoints(invocation, flags.cluster);
    const client = await invocation.createClient(endpoints);
    const statuses: EndpointStatus[] = [];
    let failed = false;
    for (const endpoint of endpoints) {
      try {
        statuses.push({ endpoint, status: await client.status(endpoint) });
      } catch (error) {
        failed = true;
        await invocation.deps.stderr(
          `Failed to get the status of endpoint ${endpoint} (${messageOf(error)})\n`,
        );
      }
    }
    if (statuses.length > 0 || !failed) await invocation.print(printer.endpointStatus(statuses));
    if (failed) throw failure();
  },
});

export const endpointHashKv = command({
  synopsis: '[--cluster] [--rev N]',
  flags: { ...CLUSTER_FLAG, rev: flag.integer('revision to use; 0 means the newest') },
  async run(invocation, flags) {
    const printer = await invocation.printer();
    const endpoints = await targetEndpoints(invocation, flags.cluster);
    const client = await invocation.createClient(endpoints);
    const hashes: EndpointHash[] = [];
    for (const endpoint of endpoints) {
      try {
        hashes.push({ endpoint, hash: await client.hashKv(endpoint, flags.rev) });
      } catch (error) {
        const reason = messageOf(error);
        await invocation.deps.stderr(`Failed to get the hash of endpoint ${endpoint} (${reason})\n`);
        throw failure(reason);
      }
    }
    await invocation.print(printer.endpointHashKv(hashes));
  },
});

export const endpointHealth = command({
  synopsis: '[--cluster]',
  description: 'An endpoint is healthy if it reaches a majority of the members, and no alarm is raised.',
  flags: CLUSTER_FLAG,
  async run(invocation, flags) {
    const printer = await invocation.printer();
    const healths: EndpointHealth[] = [];
    const endpoints = await targetEndpoints(invocation, flags.cluster);
    // Listed in the order in which they respond, as in etcdctl.
    await Promise.all(
      endpoints.map(async (endpoint) => healths.push(await checkHealth(invocation, endpoint))),
    );
    if (invocation.globals['write-out'] === 'simple') {
      await invocation.print(printer.endpointHealth(healths.filter(({ healthy }) => healthy)));
      const unhealthy = healths.filter(({ healthy }) => !healthy);
      if (unhealthy.length > 0) await invocation.deps.stderr(String(printer.endpointHealth(unhealthy)));
    } else await invocation.print(printer.endpointHealth(healths));
    if (healths.some(({ healthy }) => !healthy)) throw failure('unhealthy cluster');
  },
});

async function checkHealth(invocation: Invocation, endpoint: string): Promise<EndpointHealth> {
  const { clock } = invocation.deps;
  const client = await invocation.createClient([endpoint]);
  const startMs = clock.monotonicMs();
  const error = await findProblem(client).catch(
    async (cause: unknown) => (await findLostMajority(invocation, [endpoint])) ?? messageOf(cause),
  );
  return {
    endpoint,
    healthy: error === undefined,
    tookMs: clock.monotonicMs() - startMs,
    error: error ?? '',
  };
}

/**
 * A user's lack of permission is no problem, because the read is denied only after a majority has answered. An account
 * outside of --admin-group is denied at once, but it is also denied the alarms, which any user may list.
 */
async function findProblem(client: Client): Promise<string | undefined> {
  await client.range({ key: Buffer.from('health') }).catch(undefinedFor('permission_denied'));
  const { alarms } = await client.alarm({ action: AlarmAction.Get });
  if (alarms.length === 0) return undefined;
  return `Active Alarm(s): ${alarms.map(({ alarm }) => `${alarmName(alarm)} `).join('')}`;
}
