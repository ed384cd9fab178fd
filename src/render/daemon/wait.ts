import { unlessAborted, withDeadline } from '../../lib/io/index.js';
import type { RenderWaitResponse } from '../../proto/generated/render.js';
import { cleanKey } from '../backends/index.js';
import { type ManagedFile, scan } from '../desired/index.js';
import { awaitBackends } from '../reconcile/index.js';
import {
  awaitServers,
  encodeAwaited,
  questionOf,
  type WaitOptions,
  type WaitRequest,
} from '../status/index.js';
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
 * Only these files and their services are examined for edits, crashes and other people's reloads. A wait for all files
 * examines them once more at its end, after the caller's `otherWork`, such as a wait for hooks.
 */
export async function waitForFiles(
  revision: number,
  timeoutMs: number,
  options: WaitOptions,
  parts: WaitParts,
  otherWork?: Promise<unknown>,
): Promise<RenderWaitResponse> {
  const { clock, controller, feed, mirror, periodicWork, progress, serviceChecks, stopping } = parts;
  const done = new AbortController();
  void feed.catchUp(revision, done.signal);
  const beganAtMs = clock.monotonicMs();
  const deadlineMs = beganAtMs + timeoutMs;
  // Polled inputs have no revisions, so their changes are pending for whichever revision the keys had at that time.
  const polledAt = Math.min(Math.max(periodicWork.lookupsChangedAt, feed.layersChangedAt), mirror.revision);
  const last = options.includesEarlier ? Math.max(revision, polledAt) : revision;
  const examined = new Set<ManagedFile>();
  const examine = async (files: readonly ManagedFile[]): Promise<boolean> => {
    for (const file of files) examined.add(file);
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
  const { since = revision, keys = [], serversTimeoutMs } = options;
  const storedAt = keys.reduce(
    (newest, key) => Math.max(newest, mirror.valueRevision(cleanKey(key)) ?? since),
    0,
  );
  const request = {
    since,
    ...options,
    revision: last,
    timeoutMs,
    examine,
    mentions,
    storedAt: storedAt || since,
  };
  const remainingMs = (): number => Math.max(1, deadlineMs - clock.monotonicMs());
  const awaitFiles = async (): Promise<RenderWaitResponse> => {
    const first = await progress.wait(request);
    if (first.timedOut || stopping.aborted) return first;
    const files = [...examined].filter((file) => controller.files.has(file));
    const mayDiffer = await withDeadline(
      clock,
      Math.min(remainingMs(), RECHECK_TIMEOUT_MS),
      stopping,
      (signal) => unlessAborted(lookAgain(files, request, beganAtMs, parts), signal),
    );
    await otherWork;
    if (stopping.aborted || (mayDiffer === false && !options.includesEarlier)) return first;
    return await progress.wait({ ...request, timeoutMs: remainingMs() });
  };
  const applied = await awaitFiles().finally(() => done.abort());
  if (serversTimeoutMs === undefined || !parts.policy.runsCommands || applied.timedOut) return applied;
  const endMs = Math.min(deadlineMs, clock.monotonicMs() + serversTimeoutMs);
  const files = [...examined].filter((file) => controller.groupOf(file)?.health?.unprovenBackends);
  const notUp = options.includesEarlier
    ? []
    : await awaitServers({ since, revision, keys }, applied, endMs, { ...parts, files: controller.files });
  if (files.length === 0) return { ...applied, notices: [...notUp, ...applied.notices] };
  // The answer is taken from the same look as what is still awaited.
  await serviceChecks.checkServicesOf(files, endMs);
  const awaited = await awaitBackends(files, questionOf(request), endMs, parts);
  const judged = await progress.wait({ ...request, timeoutMs: remainingMs(), examine: async () => true });
  return { ...judged, notices: [...notUp, ...awaited.map(encodeAwaited), ...judged.notices] };
}

/**
 * A wait reports nothing whose cause may have ended, because somebody who has repaired the host and repeats a command
 * expects it to succeed. So this looks again at whatever is known about the wait's own `files` only from before its
 * change: failures, failed checks and probes, and whether the services include the files. Resolves with whether the
 * answer may have changed.
 */
async function lookAgain(
  files: readonly ManagedFile[],
  { revision, since = revision, includesEarlier }: WaitRequest,
  beganAtMs: number,
  { controller, mirror, serviceChecks }: WaitParts,
): Promise<boolean> {
  const failed = files.filter(({ finished, matchedRevision }) => {
    if (finished?.result.type !== 'failed' && finished?.result.type !== 'failedInBatch') return false;
    const { result, dirty } = finished;
    const triedFor = Math.max(finished.revision, dirty?.range?.to ?? 0);
    const wasTried = triedFor >= since && (result.type === 'failed' || result.wasTried);
    return includesEarlier || (matchedRevision < revision && !wasTried);
  });
  // A change that has written a file has just read the configuration, which among many sites is costly.
  const unwritten = files.filter(({ written }) => includesEarlier || (written?.revision ?? 0) < since);
  const reread = unwritten.length === files.length ? files : unwritten.filter(({ isExcluded }) => isExcluded);

  const findings = (): readonly unknown[] =>
    files.flatMap((file) => [
      file.isExcluded,
      file.probeDoubt,
      controller.groupOf(file)?.condition.failedCheck,
    ]);
  const before = findings();
  await Promise.all([
    serviceChecks.refreshInclusion(reread),
    serviceChecks.recheckServicesOf(files, beganAtMs, revision),
    controller.recheckFailures(failed, { from: revision, to: mirror.revision }),
  ]);
  return failed.length > 0 || findings().some((finding, index) => finding !== before[index]);
}
