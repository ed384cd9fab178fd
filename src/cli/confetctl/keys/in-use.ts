import type { Client } from '../../../client/index.js';
import { mayReadElsewhere } from '../../../fleet/index.js';
import { byteText } from '../../../lib/text/index.js';
import { cleanKey } from '../../../render/backends/index.js';
import { hostAt } from '../hosts/endpoint.js';
import { prefixRange } from '../invocation/arguments.js';
import { readHostResources } from './masking.js';

/** The command may have no --wait, so a slow reload must not hold it up. */
const WAIT_MS = 500;

/**
 * Those of the keys, written at `revision`, that a host is known or likely to read.
 * Never rejects: a host that can't be asked reads nothing.
 */
export async function keysInUse(
  client: Client,
  keys: Buffer[],
  revision: number,
  readHosts = readHostResources,
): Promise<readonly Buffer[]> {
  const [local, wait, hosts = []] = await Promise.all([
    hostAt(client).catch(() => undefined),
    client.renderWait(revision, WAIT_MS, { keys, skipsHooks: true }).catch(() => undefined),
    readHosts(client).catch(() => undefined),
  ]);
  const described = hosts.filter(({ resources }) => resources !== undefined);
  // Only a wait that succeeds knows what the templates read. What a host may read is by default every key, including
  // those of other applications.
  const isKnown = wait?.timedOut === false && wait.problems.length === 0;
  const inUse: Buffer[] = [];
  for (const key of keys) {
    const name = cleanKey(byteText(key));
    const mayReadLocally = wait !== undefined && !wait.unreadKeys.includes(name);
    if (!mayReadLocally && !mayReadElsewhere(described, local?.name ?? '', name)) continue;
    if ((mayReadLocally && isKnown) || (await hasTopDirectory(client, key))) inUse.push(key);
  }
  return inUse;
}

/** For a key such as `web/servers/a`, whether the store has keys in `/web/`. */
async function hasTopDirectory(client: Client, key: Buffer): Promise<boolean> {
  const end = key.indexOf('/');
  if (end < 0) return false;
  const range = prefixRange(Buffer.concat([Buffer.from('/'), key.subarray(0, end + 1)]));
  const found = await client.range({ ...range, countOnly: true, serializable: true }).catch(() => undefined);
  return found !== undefined && found.count > 0;
}
