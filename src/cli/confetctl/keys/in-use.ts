import { cleanKey } from '../../../backends/index.ts';
import type { Client } from '../../../client/index.ts';
import { mayReadElsewhere } from '../../../fleet/index.ts';
import { byteText } from '../../../lib/text/index.ts';
import { hostAt } from '../hosts/endpoint.ts';
import { prefixRange } from '../invocation/arguments.ts';
import { readHostResources } from './masking.ts';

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
  const wait = await client.renderWait(revision, WAIT_MS, { keys, skipsHooks: true }).catch(() => undefined);
  // Only a wait that succeeds knows what the templates read. What a host may read is by default every key, including
  // those of other applications.
  const isKnown = wait?.timedOut === false && wait.problems.length === 0;
  let mayOthersRead: ((name: string) => boolean) | undefined;
  const inUse: Buffer[] = [];
  for (const key of keys) {
    const name = cleanKey(byteText(key));
    const mayReadLocally = wait !== undefined && !wait.unreadKeys.includes(name);
    if (!(mayReadLocally && isKnown) && !(await hasTopDirectory(client, key))) continue;
    // The hosts' records are read last, because they grow with the fleet.
    if (!mayReadLocally) {
      mayOthersRead ??= await readOtherHosts(client, readHosts);
      if (!mayOthersRead(name)) continue;
    }
    inUse.push(key);
  }
  return inUse;
}

/** Returns a function that says whether a host other than the client's endpoint may read a key. */
async function readOtherHosts(
  client: Client,
  readHosts: typeof readHostResources,
): Promise<(name: string) => boolean> {
  const [local, hosts = []] = await Promise.all([
    hostAt(client).catch(() => undefined),
    readHosts(client).catch(() => undefined),
  ]);
  const described = hosts.filter(({ resources }) => resources !== undefined);
  return (name) => mayReadElsewhere(described, local?.name ?? '', name);
}

/** For a key such as `web/servers/a`, whether the store has keys in `/web/`. */
async function hasTopDirectory(client: Client, key: Buffer): Promise<boolean> {
  const end = key.indexOf('/');
  if (end < 0) return false;
  const range = prefixRange(Buffer.concat([Buffer.from('/'), key.subarray(0, end + 1)]));
  const found = await client.range({ ...range, countOnly: true, serializable: true }).catch(() => undefined);
  return found !== undefined && found.count > 0;
}
