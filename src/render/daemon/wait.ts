import { unlessAborted, withDeadline } from '../../lib/io/index.js';
import type { RenderWaitResponse } from '../../proto/generated/render.js';
import { type ManagedFile, scan } from '../desired/index.js';
import { awaitServers, type WaitOptions, type WaitRequest } from '../status/index.js';
import type { DaemonParts } from './parts.js';
import type { PeriodicWork } from './periodic-work.js';
import type { ServiceChecks } from './service-checks.js';

/** How long a wait looks whether the causes of its failures have ended. A group can be busy with later changes for longer. */
const RECHECK_TIMEOUT_MS = 10_000;

interface WaitParts extends DaemonParts {
  readonly serviceChecks: ServiceChecks;
  readonly periodicWork: PeriodicWork;
}

/**
 * Resolves when the files that a change affects, or with `includesEarlier` all files up to `revision`, have been applied
 * or have failed, or after `timeoutMs`. Configuration errors count as failures if their files may read one of its keys.
 * Only these files and their services are examined for edits, crashes and other people's reloads.
 */
export async function waitForFiles(
  revision: number,
  timeoutMs: number,
  options: WaitOptions,
  parts: WaitParts,
): Promise<RenderWaitResponse> {
  const { clock, controller, feed, mirror, periodicWork, serviceChecks } = parts;
  const done = new AbortController();
  void feed.catchUp(revision, done.signal);
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  // Polled inputs have no revisions, so their changes are pending for whichever revision the keys had at that time.
  const polledAt = Math.min(Math.max(periodicWork.lookupsChangedAt, feed.layersChangedAt), mirror.revision);
  const last = options.includesEarlier ? Math.max(revision, polledAt) : revision;
  const examine = async (files: readonly ManagedFile[]): Promise<boolean> => {
    if (options.isForDrain) controller.expedite(files, last, done.signal);
    const [, haveAnswered] = await Promise.all([
      scan(files, parts),
      serviceChecks.checkServicesOf(files, deadlineMs),
    ]);
    return haveAnswered;
  };
  // A drain examines every load balancer of the host.
  const mentions = ({ resource: { service } }: ManagedFile): boolean =>
    options.isForDrain === true &&
    service !== undefined &&
    parts.services(service).loadBalancer !== undefined;
  const request = { since: revision, ...options, revision: last, timeoutMs, examine, mentions };
  const applied = await awaitFiles(request, deadlineMs, parts).finally(() => done.abort());
  const { since = revision, keys = [], serversTimeoutMs } = options;
  if (serversTimeoutMs === undefined || !parts.policy.runsCommands) return applied;
  const endMs = Math.min(deadlineMs, clock.monotonicMs() + serversTimeoutMs);
  const notUp = await awaitServers({ since, revision, keys }, applied, endMs, {
    ...parts,
    files: controller.files,
  });
  return { ...applied, notices: [...notUp, ...applied.notices] };
}

/**
 * A wait for all files reports no failure whose cause may have ended: such files get one more attempt first. It also reads
 * again which files the services include.
 */
async function awaitFiles(
  request: WaitRequest,
  deadlineMs: number,
  { clock, controller, mirror, progress, serviceChecks, stopping }: WaitParts,
): Promise<RenderWaitResponse> {
  const first = await progress.wait(request);
  if (!request.includesEarlier || first.timedOut || stopping.aborted) return first;
  const remainingMs = (): number => Math.max(1, deadlineMs - clock.monotonicMs());
  const files = [...controller.files];
  const failed = files.filter(
    ({ finished }) => finished?.result.type === 'failed' || finished?.result.type === 'failedInBatch',
  );
  const unused = new Set(files.filter(({ isUnused }) => isUnused));
  const rechecks = [
    serviceChecks.refreshInclusion(),
    controller.recheckFailures(failed, { from: request.revision, to: mirror.revision }),
  ];
  await withDeadline(clock, Math.min(remainingMs(), RECHECK_TIMEOUT_MS), stopping, (signal) =>
    unlessAborted(Promise.all(rechecks), signal),
  );
  const mayDiffer = failed.length > 0 || files.some((file) => file.isUnused !== unused.has(file));
  return mayDiffer && !stopping.aborted
    ? await progress.wait({ ...request, timeoutMs: remainingMs() })
    : first;
}
