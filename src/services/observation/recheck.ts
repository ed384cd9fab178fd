import { findStaleMounts, STALE_MOUNT } from '../process/copies.ts';
import { type SocketHolders, unlessDenied } from '../process/holders.ts';
import { processKey } from '../process/tree.ts';
import { type ComparedService, compareFiles } from '../proof/compare.ts';
import type { ReplacedVersions } from '../proof/replaced-versions.ts';
import { quoted } from '../report/quotes.ts';
import type { NotInEffect, RecheckRequest } from '../types.ts';
import { describeHolders } from './handover.ts';

interface RecheckTask extends RecheckRequest, ComparedService {
  readonly replaced: ReplacedVersions;
  /** Undefined for a service whose listening sockets aren't observed. */
  readonly holders: SocketHolders | undefined;
  /** Whether the same process may have changed its configuration since the last recheck. */
  readonly mayHaveReloaded: boolean;
}

type Entries = Map<string, NotInEffect>;

/** Returns the files that still aren't in effect. An entry that hasn't changed stays the same object. */
export async function recheck(task: RecheckTask, signal: AbortSignal): Promise<Entries> {
  const { spec, os, files, main, holders } = task;
  const process = main === undefined ? '' : processKey(main);
  const remaining = await recheckRestarts(task, process, signal);
  // Nothing is known of another main process until it has been reloaded, which is the caller's job.
  for (const { dest, notInEffect: entry } of files)
    if (entry.cause === 'transition' || (entry.cause === 'holder' && entry.process !== process))
      remaining.set(dest, entry);

  // Whatever has kept a file from being in effect, it now has to pass what every change has to.
  const others = files.filter(({ dest }) => !remaining.has(dest));
  if (main === undefined || others.length === 0) return remaining;
  const mounts = await findStaleMounts(
    others.map(({ dest }) => dest),
    main,
    os,
  );
  const recorded = others.flatMap(({ notInEffect }) => notInEffect.oldWorkers ?? []);
  const oldWorkers = [...new Map(recorded.map((worker) => [worker.pid, worker])).values()];
  const stale = await holders?.findStale(spec, main, oldWorkers).catch(unlessDenied);
  for (const { dest, notInEffect: entry } of others) {
    const now = mounts.has(dest)
      ? ({ cause: 'mount', reason: STALE_MOUNT } as const)
      : stale && describeHolders(stale);
    if (!now) continue;
    const isSame = now.cause === entry.cause && now.reason === entry.reason && process === entry.process;
    remaining.set(dest, isSame ? entry : { ...entry, settings: '', oldWorkers, ...now, process });
  }
  return remaining;
}

/** Returns the files that still await a restart. Runs `compare_cmd` after a restart too, which may ignore them. */
async function recheckRestarts(task: RecheckTask, process: string, signal: AbortSignal): Promise<Entries> {
  const { spec, replaced, mayHaveReloaded } = task;
  const files = task.files.filter(
    ({ notInEffect: { cause } }) => cause === 'settings' || cause === 'comparison',
  );
  const requests = files.flatMap((file) => {
    const request = replaced.comparisonFor(spec, file);
    if (request === undefined) return [];
    if (file.notInEffect.process !== process) return request;
    const mayBeInEffect =
      mayHaveReloaded &&
      file.notInEffect.cause === 'comparison' &&
      !replaced.lacksPreviousVersions(spec, file);
    return mayBeInEffect ? { ...request, retryForMs: 0 } : [];
  });
  const answers = await compareFiles(requests, task, signal);
  const remaining: Entries = new Map();
  for (const { dest, notInEffect } of files) {
    const answer = answers.get(dest);
    const hasRestarted = notInEffect.process !== process;
    if (signal.aborted || (!hasRestarted && answer?.state !== 'same')) remaining.set(dest, notInEffect);
    else if (answer?.state === 'different') {
      const reason = `even after its restart: ${quoted(answer.detail)}`;
      remaining.set(dest, { ...notInEffect, process, cause: 'comparison', reason, settings: '' });
    } else replaced.delete(dest);
  }
  return remaining;
}
