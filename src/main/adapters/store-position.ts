import type { SourcePosition } from '../../backends/index.ts';
import type { Client } from '../../client/index.ts';
import { storeOrigin, undefinedFor } from '../../lib/index.ts';
import { type Clock, withTimeout } from '../../lib/io/index.ts';
import type { Member } from '../../store/index.ts';

/** A cluster that doesn't answer delays the start of the daemon, and of a new hook, by at most this long. */
const TIMEOUT_MS = 2_000;

/** The revision that this process's member has applied. */
export function memberPosition({ identity, term, revision }: Member): SourcePosition {
  return { origin: storeOrigin(identity.clusterId, term), revision };
}

/** The present revision of an external cluster; undefined if it doesn't answer, which the renderer's source reports. */
export function clusterPosition(client: Promise<Client>, clock: Clock): Promise<SourcePosition | undefined> {
  const read = async (): Promise<SourcePosition | undefined> => {
    // Unlike a read of a key, an empty transaction needs no permission. It changes nothing.
    const { header } = await (await client).withTimeout(TIMEOUT_MS).txn({});
    return header && { origin: storeOrigin(header.clusterId, header.raftTerm), revision: header.revision };
  };
  return withTimeout(clock, TIMEOUT_MS, read()).catch(() => undefined);
}

/** A revision of an external cluster that includes every acknowledged write, whichever keys the client may read. */
export async function newestClusterRevision(client: Client): Promise<number> {
  const revision = await client.newestRevision().catch(undefinedFor('permission_denied'));
  // A member catches up with its leader before it denies a read, which it doesn't do for an empty transaction.
  return revision ?? (await client.txn({})).header?.revision ?? 0;
}
