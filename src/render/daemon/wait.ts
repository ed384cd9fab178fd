import { cleanKey } from '../../backends/index.ts';
import { unlessAborted, withDeadline } from '../../lib/io/index.ts';
import type { RenderWaitResponse } from '../../proto/generated/render.ts';
import type { ManagedFile } from '../desired/index.ts';
import { awaitBackends, editOf } from '../reconcile/index.ts';
import {
  awaitServers,
  encodeAwaited,
  questionOf,
  type WaitOptions,
  type WaitRequest,
} from '../status/index.ts';
import type { DaemonParts } from './parts.ts';
import type { PeriodicWork } from './periodic-work.ts';

/** How long a wait looks whether the causes of its failures have ended. A group can be busy with later changes for longer. */
const RECHECK_TIMEOUT_MS = 10_000;

interface WaitParts extends DaemonParts {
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
  const { clock, controller, feed, mirror, periodicWork, progress, stopping } = parts;
  const done = new AbortController();
  void feed.catchUp(revision, done.signal);
  const beganAtMs = clock.monotonicMs();
  const deadlineMs = beganAtMs + timeoutMs;
  // Polled inputs have no revisions, so their changes are pending for whichever revision the keys had at that time.
  const polledAt = Math.min(Math.max(periodicWork.lookupsChangedAt, feed.layersChangedAt), mirror.revision);
  const last = options.includesEarlier ? Math.max(revision, polledAt) : revision;
  const examined = new Set<ManagedFile>();
  const restored = new Set<ManagedFile>();
  const examine = async (files: readonly ManagedFile[]): Promise<boolean> => {
    for (const file of files) examined.add(file);
    if (options.isForDrain) controller.expedite(files, last, done.signal);
    const isComplete = await controller.look(files, 'cheap', { deadlineMs });
    // The next poll would put these back too. A wait for a change doesn't, because a `reload_cmd` may move its file away.
    const removed = options.includesEarlier
      ? files.filter((file) => !restored.has(file) && isRestorable(file))
      : [];
    for (const file of removed) restored.add(file);
    const range = { from: Math.min(last, mirror.revision), to: mirror.revision };
    if (removed.length > 0) controller.markDirty(removed, { trigger: 'resync', request: 'retry', range });
    return isComplete;
  };
  // A drain examines every load balancer of the host.
  const mentions = ({ resource: { service } }: ManagedFile): boolean =>
    options.isForDrain === true &&
    service !== undefined &&
    parts.services(service).loadBalancer !== undefined;
  const { since = revision, keys = [], serversTimeoutMs, backendsTimeoutMs = timeoutMs } = options;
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
  const askAgain = (): WaitRequest => ({ ...request, timeoutMs: remainingMs(), hasArrived: true });
  const awaitFiles = async (): Promise<RenderWaitResponse> => {
    const first = await progress.wait(request);
    if (first.timedOut || stopping.aborted) return first;
    const files = [...examined].filter((file) => controller.files.has(file));
    const mayDiffer = await withDeadline(
      clock,
      Math.min(remainingMs(), RECHECK_TIMEOUT_MS),
      stopping,
      (signal) => unlessAborted(renewFindings(files, request, { beganAtMs, deadlineMs }, parts), signal),
    );
    await otherWork;
    if (stopping.aborted || (mayDiffer === false && !options.includesEarlier)) return first;
    return await progress.wait(askAgain());
  };
  const applied = await awaitFiles().finally(() => done.abort());
  if (!parts.policy.runsCommands || applied.timedOut) return applied;
  const appliedAtMs = clock.monotonicMs();
  const endAfter = (ms: number): number => Math.min(deadlineMs, appliedAtMs + ms);
  const files = [...examined].filter((file) => controller.groupOf(file)?.health?.unprovenBackends);
  const notUp =
    options.includesEarlier || serversTimeoutMs === undefined
      ? []
      : await awaitServers({ since, revision, keys }, applied, endAfter(serversTimeoutMs), {
          ...parts,
          files: controller.files,
        });
  if (files.length === 0) return { ...applied, notices: [...notUp, ...applied.notices] };
  const endMs = endAfter(backendsTimeoutMs);
  // The answer is taken from the same look as what is still awaited.
  await controller.look(files, 'cached', { deadlineMs: endMs });
  const awaited = await awaitBackends(files, questionOf(request, new Set(keys.map(cleanKey))), endMs, parts);
  const judged = await progress.wait({ ...askAgain(), examine: async () => true });
  return { ...judged, notices: [...notUp, ...awaited.map(encodeAwaited), ...judged.notices] };
}

/** Whether a file was removed by hand, and neither `on_drift` nor a problem keeps confetd from writing it again. */
function isRestorable(file: ManagedFile): boolean {
  const edit = file.reason === undefined ? editOf(file) : undefined;
  return edit?.code === 'Modified' && edit.isRemoved === true && edit.awaitsRepair === true;
}

/**
 * A wait reports nothing whose cause may have ended, because somebody who has repaired the host and repeats a command
 * expects it to succeed. So this looks again at whatever is known about the wait's own `files` only from before its
 * change: failures, failed checks and probes, and whether the services include the files. Resolves with whether the
 * answer may have changed.
 */
async function renewFindings(
  files: readonly ManagedFile[],
  { revision, since = revision, includesEarlier }: WaitRequest,
  { beganAtMs, deadlineMs }: Record<'beganAtMs' | 'deadlineMs', number>,
  { controller, mirror }: WaitParts,
): Promise<boolean> {
  const failed = files.filter(({ finished, matchedRevision }) => {
    if (finished?.result.type !== 'failed' && finished?.result.type !== 'failedInBatch') return false;
    const { result, dirty } = finished;
    const triedFor = Math.max(finished.revision, dirty?.range?.to ?? 0);
    const wasTried = triedFor >= since && (result.type === 'failed' || result.wasTried);
    return includesEarlier || (matchedRevision < revision && !wasTried);
  });
  const range = { from: Math.min(revision, mirror.revision), to: mirror.revision };
  // A wait for all files has no change of its own, so no earlier reading of the configuration counts for it.
  const after = { since: includesEarlier ? Number.POSITIVE_INFINITY : since, beganAtMs, range };
  const findings = (): readonly unknown[] =>
    files.flatMap((file) => [
      file.isExcluded,
      file.probeWarning,
      controller.groupOf(file)?.condition.failedCheck,
    ]);
  const before = findings();
  await Promise.all([
    controller.look(files, 'all', { deadlineMs, after }),
    controller.retryFailures(failed, { ...range, from: revision }),
  ]);
  return failed.length > 0 || findings().some((finding, index) => finding !== before[index]);
}
