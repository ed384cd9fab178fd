import type { Client } from '../../../client/index.js';
import { mayReadElsewhere } from '../../../fleet/index.js';
import { byteText } from '../../../lib/text/index.js';
import { cleanKey, inSubtrees } from '../../../render/backends/index.js';
import { hostAt } from '../hosts/endpoint.js';
import { readHostResources } from './masking.js';

/** The command may have no --wait, so a slow reload must not hold it up. */
const WAIT_MS = 500;

/**
 * Those of the keys, written at `revision`, that the endpoint's host reads, or that another host may read according to
 * its report. Never rejects: a host that can't be asked reads nothing.
 */
export async function keysInUse(
  client: Client,
  keys: Buffer[],
  revision: number,
): Promise<readonly Buffer[]> {
  const [local, isReadLocally, hosts = []] = await Promise.all([
    hostAt(client).catch(() => undefined),
    askEndpoint(client, keys, revision).catch(() => undefined),
    readHostResources(client).catch(() => undefined),
  ]);
  const described = hosts.filter(({ resources }) => resources !== undefined);
  return keys.filter((key) => {
    const name = cleanKey(byteText(key));
    return isReadLocally?.(name) === true || mayReadElsewhere(described, local?.name ?? '', name);
  });
}

/** Only a wait that ends knows what the templates read. Otherwise, the `keys` of the resources decide. */
async function askEndpoint(
  client: Client,
  keys: Buffer[],
  revision: number,
): Promise<(name: string) => boolean> {
  const { timedOut, unreadKeys } = await client.renderWait(revision, WAIT_MS, { keys, skipsHooks: true });
  if (!timedOut) return (name) => !unreadKeys.includes(name);
  const { resources } = await client.renderStatus();
  return (name) => resources.some(({ subtrees }) => inSubtrees(subtrees, name));
}
