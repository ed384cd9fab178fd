// `apply --interval` and `apply --follow`. The source, the writes, the renewals and the waits run independently, so that
// none of them holds up another.

import {
  CLAIM_TTL_MS,
  clientApi,
  keyLease,
  ListSyncReporter,
  PrefixClaim,
  ProcessLeases,
  storeHasUsers,
  writingPrivateTexts,
} from '../../../../../../fleet/index.ts';
import { type Backoff, backoffMs } from '../../../../../../lib/index.ts';
import { sleep, unlessAborted } from '../../../../../../lib/io/index.ts';
import { failure } from '../../../../../exit-error.ts';
import { changeMessage } from '../../../../change/message.ts';
import type { Invocation } from '../../../../invocation/command.ts';
import { findLostMajority } from '../../../../invocation/majority.ts';
import { followLog } from './log.ts';
import { Ownership } from './ownership.ts';
import { type FollowSettings, sourceCommand } from './settings.ts';
import { ListSource } from './source.ts';
import { Waits } from './waits.ts';
import { ListWriter } from './writer.ts';

/** How often the store is compared with the whole list, to undo the changes of others. */
const RESYNC_MS = 10_000;
const RETRY_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 30_000 };
const RENEWALS_PER_TTL = 4;
const MIN_REQUEST_TIMEOUT_MS = 1_000;

/** Keeps the keys of a prefix equal to the list of a source while that source works, until a signal stops the process. */
export async function followSource(invocation: Invocation, settings: FollowSettings): Promise<void> {
  const command = sourceCommand(invocation, settings);
  const message = changeMessage(invocation, settings.flags.message);
  const { deps } = invocation;
  const { clock } = deps;
  const { prefix, prune, ttl } = settings.flags;
  const renewalMs = Math.min(ttl || CLAIM_TTL_MS, CLAIM_TTL_MS) / RENEWALS_PER_TTL;
  // A renewal must leave time to try other endpoints.
  const client = (await invocation.client(invocation.globals['command-timeout'])).withTimeout(
    Math.max(renewalMs, MIN_REQUEST_TIMEOUT_MS),
  );
  const services = await deps.services();
  const stop = new AbortController();
  services.onSignal((signal) => {
    if (['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'].includes(signal)) stop.abort();
  });

  let resyncAtMs = Number.NEGATIVE_INFINITY;
  let hasEnded = false;
  let isStored = false;
  let changed = new AbortController();
  const wake = (): void => changed.abort();
  const resync = (): void => {
    resyncAtMs = Number.NEGATIVE_INFINITY;
    wake();
  };
  const onChange = (): void => {
    ownership.sourceChanged();
    wake();
  };
  const log = followLog(deps);
  const leases = new ProcessLeases(services.process, deps.random);
  const hasUsers = () => storeHasUsers(client);
  const api = writingPrivateTexts({ api: clientApi(client), hasUsers, leases, clock }, stop.signal);
  const lease = keyLease(api, prefix, ttl, log.warn);
  const by = `${await deps.account()}@${services.hostname}`;
  const claim = new PrefixClaim(api, leases, prefix, by);
  const source = new ListSource(settings.flags, { clock, run: services.run, log, onChange });
  const sourceWorks = (): boolean => source.state.list !== undefined && !stop.signal.aborted;
  const onOutage = (): void => void findLostMajority(invocation).then((cause) => cause && log.warn(cause));
  const ownership = new Ownership(prefix, {
    claim,
    lease,
    clock,
    log,
    sourceWorks,
    onAcquired: resync,
    onOutage,
  });
  const waits = new Waits(invocation, settings, log);
  const writer = new ListWriter(settings.flags, {
    invocation,
    owner: lease,
    message,
    waits,
    log,
    sourceWorks,
  });
  const reporter = new ListSyncReporter(
    { by, prefix, prunes: prune },
    { api, leases, clock, keyLease: lease.lease, problem },
  );

  function problem(): string | undefined {
    if (source.state.failure !== undefined) return source.state.failure;
    if (ownership.guard === undefined) return "it can't claim the prefix";
    return isStored ? undefined : "its list can't be stored";
  }

  async function writeLists(): Promise<void> {
    for (let retries = 0; !stop.signal.aborted;) {
      changed = new AbortController();
      const isLast = hasEnded;
      if (clock.monotonicMs() >= resyncAtMs) {
        resyncAtMs = clock.monotonicMs() + RESYNC_MS;
        writer.compareAllNextTime();
      }
      const { list } = source.state;
      const { guard } = ownership;
      const mayWrite = list !== undefined && guard !== undefined;
      isStored = mayWrite && (await writer.apply(list, guard));
      const hasFailed = mayWrite && !isStored;
      reporter.changed();
      if (isLast) return;
      const untilResyncMs = Math.max(0, resyncAtMs - clock.monotonicMs());
      await sleep(clock, hasFailed ? backoffMs(retries, RETRY_BACKOFF) : untilResyncMs, changed.signal);
      retries = hasFailed && !changed.signal.aborted ? retries + 1 : 0;
    }
  }

  // The list sync is known before it writes a key. With --ttl, its record needs the lease of the keys.
  await unlessAborted(ownership.renew(), stop.signal);
  const kept = ownership.keep(renewalMs, stop.signal);
  await unlessAborted(reporter.start(), stop.signal);
  const written = writeLists();
  try {
    if (command !== undefined) return await source.runCommand(command, stop.signal);
    await unlessAborted(source.readLines(deps.stdin), stop.signal);
    // The last list may be the first one too, for which the claim is still to be acquired.
    await unlessAborted(ownership.renew(), stop.signal);
    hasEnded = true;
    wake();
    await unlessAborted(written, stop.signal);
    if (stop.signal.aborted) return;
    source.discardList('standard input has ended');
    await unlessAborted(waits.finish(), stop.signal);
    if (!stop.signal.aborted)
      throw failure(
        'standard input has ended, so the keys are no longer updated: to have the source restarted, use --follow -- COMMAND',
      );
  } finally {
    const isClean = stop.signal.aborted;
    stop.abort();
    wake();
    const [isReported] = await Promise.all([reporter.close({ isClean }), kept]);
    if (isClean && !isReported)
      log.warn(`warning: the store wasn't told of this stop, so the status may report ${prefix} as stale`);
    waits.abandon();
  }
}
