/**
 * The one way to learn what no event reports. A caller chooses files and a depth. `GroupObserver` decides which facts
 * are stale, and stores what it finds where `assess` reads it, so one look serves every later answer.
 *
 * | fact      | cost                     | observed from the depth | and then stale                                      |
 * |-----------|--------------------------|-------------------------|-----------------------------------------------------|
 * | process   | a few reads of /proc     | `cached`                | always                                              |
 * | restart   | reads the file           | `cached`                | while a file isn't in effect                        |
 * | warnings  | runs the check           | `cached`                | in a new generation, if a file has caused one       |
 * | disk      | one `stat` for each file | `cheap`                 | always; for a poll, in a new generation             |
 * | inclusion | reads the configuration  | `cheap`                 | in a new generation; with `all`, always             |
 * | backends  | asks HAProxy's socket    | `all`, or a poll        | always                                              |
 * | check     | runs the check           | `all`                   | while it fails; a poll repeats it with a backoff    |
 * | probe     | sends a request          | `all`                   | while it leaves a doubt; a poll repeats it likewise |
 */
import { groupBy } from '../../lib/index.ts';
import { unlessAborted, withDeadline, withTimeout } from '../../lib/io/index.ts';
import { type Dirty, isRemovedLeftover, type ManagedFile, scan } from '../desired/index.ts';
import type { AwaitedChange, Depth, LookedFiles } from './group-observer.ts';
import type { ReloadGroup, ReloadGroupDeps } from './reload-group.ts';

/** A service or a mount that doesn't answer must not delay the status. What is found later still counts. */
const LOOK_TIMEOUT_MS = 1_000;

export interface LookOptions {
  /** For a caller who can't answer without the services: how long to wait for them, in terms of Clock.monotonicMs(). */
  readonly deadlineMs?: number;
  /** Makes this the last look for a change. It lasts until the deadline, and renews only what is older than the change. */
  readonly after?: AwaitedChange;
}

/** What a look needs of the `Controller`. */
interface Groups {
  readonly serviceGroups: Iterable<ReloadGroup>;
  readonly polledGroups: Iterable<ReloadGroup>;
  groupOf(file: ManagedFile): ReloadGroup | undefined;
  markDirty(files: readonly ManagedFile[], dirty: Dirty): void;
  wake(key: string): void;
}

/** Resolves with whether all services have answered if they run. Changes no file, but may make a reconcile due. */
export async function look(
  files: LookedFiles,
  depth: Depth,
  { deadlineMs = 0, after }: LookOptions,
  controller: Groups,
  { clock, disk, policy, stopping, onLooked, snapshot }: ReloadGroupDeps,
): Promise<boolean> {
  const isScanned = files !== 'due' && depth !== 'cached' && after === undefined;
  const scanned = isScanned ? scan(files, disk) : undefined;
  const unanswered = new Set<Promise<void>>();
  const lookAt = async (group: ReloadGroup, members: LookedFiles): Promise<void> => {
    if (after === undefined) {
      const answer = group.observer.lookAtProcess();
      unanswered.add(answer);
      await answer;
      unanswered.delete(answer);
      onLooked?.(group);
    }
    // The other observers rely on what is on disk.
    await scanned;
    await group.observer.look(members, depth, after, (released) =>
      controller.markDirty(released, { trigger: 'retry', request: 'retry', range: after?.range }),
    );
    if (group.hasWork) controller.wake(group.key);
  };
  const groups =
    files === 'due'
      ? [...controller.serviceGroups].map((group) => [group, files] as const)
      : [...groupBy(files, (file) => file.resource.service && controller.groupOf(file))];
  const looks = groups.flatMap(([group, members]) =>
    group && policy.runsCommands ? lookAt(group, members) : [],
  );

  // A one-shot run has nothing else to do, and no later answer that could make up for an incomplete one.
  if (!policy.isDaemon) await Promise.all(looks);
  else if (after === undefined) await withTimeout(clock, LOOK_TIMEOUT_MS, Promise.all(looks));
  await scanned;
  const removed = isScanned ? files.filter(isRemovedLeftover) : [];
  if (removed.length > 0) {
    // Callers wait for the reload that ends the problem.
    const { revision } = snapshot().keys;
    controller.markDirty(removed, {
      trigger: 'resync',
      request: 'retry',
      range: { from: revision, to: revision },
    });
  }
  // A poll's scan comes last, or a file that a restart has just brought into effect would seem to need a reload.
  if (files === 'due' && depth !== 'cached')
    for (const group of [...controller.polledGroups]) await group.observer.lookAtDisk();
  const awaited = after === undefined ? [...unanswered] : looks;
  const remainingMs = deadlineMs - clock.monotonicMs();
  if (policy.isDaemon && awaited.length > 0 && remainingMs > 0)
    await withDeadline(clock, remainingMs, stopping, (signal) => unlessAborted(Promise.all(awaited), signal));
  return unanswered.size === 0;
}
