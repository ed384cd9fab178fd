// A store that was restored from a copy has lost revisions. Hosts notice that because their files are ahead of it, but only
// until other writes have used those revisions again. So a host that starts doesn't write before its renderer has compared,
// and if the store may have just been restored, it gives the renderers of other hosts time to do so too.

import { type Clock, sleep, withTimeout } from '../../lib/io/index.ts';
import { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import type { BriefStatus } from '../../proto/index.ts';
import { type FleetApi, isUnreachable, singleKey, withPrefix } from '../api.ts';
import { ALIVE_PREFIX, HOSTS_PREFIX } from '../keys.ts';
import { readRange } from '../records/ranges.ts';
import { isAheadOfStore } from './entries.ts';
import { listHosts } from './list.ts';
import type { NameClaim } from './name-claim.ts';

export interface FirstWriteDeps {
  readonly api: Pick<FleetApi, 'range'>;
  readonly status: () => Promise<BriefStatus>;
  readonly clock: Clock;
}

/** How long renderers get to compare their files with a store that may have been restored. */
export const RESTORE_DELAY_MS = 5_000;
const POLL_MS = 100;
const UNREACHABLE_RETRY_MS = 500;

/** Resolves when a host may begin to write: at most {@link RESTORE_DELAY_MS} after the store has responded. */
export async function awaitFirstWrite(
  claim: NameClaim,
  deps: FirstWriteDeps,
  signal: AbortSignal,
): Promise<void> {
  const { api, clock } = deps;
  let mayBeRestored: boolean | undefined;
  while (mayBeRestored === undefined && !signal.aborted) {
    // Any other error recurs in the first write, which reports it.
    mayBeRestored = await looksRestored(claim, api).catch((error: unknown) =>
      isUnreachable(error) ? undefined : false,
    );
    if (mayBeRestored === undefined) await sleep(clock, UNREACHABLE_RETRY_MS, signal);
  }
  const deadlineMs = clock.monotonicMs() + RESTORE_DELAY_MS;
  const remainingMs = (): number => deadlineMs - clock.monotonicMs();
  while (mayBeRestored === false && remainingMs() > 0 && !signal.aborted) {
    const status = await withTimeout(clock, remainingMs(), deps.status()).catch(() => undefined);
    if (status === undefined || !hasCompared(status)) await sleep(clock, POLL_MS, signal);
    else if (isAhead(status)) mayBeRestored = true;
    else return;
  }
  await sleep(clock, remainingMs(), signal);
}

/**
 * A copy of a fleet's store lists all hosts, either as they were running, or after all had stopped. A new host, one that
 * is restarted while others run, and one that is alone find neither. One whose name is taken must not stay invisible.
 */
async function looksRestored(claim: NameClaim, api: FirstWriteDeps['api']): Promise<boolean> {
  const read = (prefix: string) => readRange(api, singleKey(prefix + claim.name));
  const count = async (prefix: string) =>
    (await api.range(RangeRequest.fromPartial({ ...withPrefix(prefix), countOnly: true }))).count;
  const [own] = listHosts(await read(HOSTS_PREFIX)).hosts;
  if (own === undefined || !claim.isFree((await read(ALIVE_PREFIX))[0])) return false;
  if ((await count(HOSTS_PREFIX)) === 1) return false;
  return own.presence !== 'stopped' || (await count(ALIVE_PREFIX)) === 0;
}

function hasCompared({ filesKnown, hooks }: BriefStatus): boolean {
  return filesKnown && hooks.every(({ status }) => status?.reason?.code !== 'HookWaiting');
}

function isAhead({ notableFiles, hooks, sourceRevision }: BriefStatus): boolean {
  return (
    hooks.some(isAheadOfStore) ||
    notableFiles.some((file) => isAheadOfStore(file) || (file.status?.appliedRevision ?? 0) > sourceRevision)
  );
}
