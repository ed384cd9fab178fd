import { isDeepStrictEqual } from 'node:util';
import { coalesced, collecting } from '../../lib/index.ts';
import { type ManagedFile, type Range, reloaderOf, scan } from '../desired/index.ts';
import { failsWithoutChange, type RecordUpdate } from '../model/index.ts';
import type { GroupParts } from './group-parts.ts';
import { Rechecks } from './rechecks.ts';
import { SLICE } from './work-queue.ts';

/** How much a look may cost: see the table in `look.ts`. */
export type Depth = 'cached' | 'cheap' | 'all';

/**
 * `due` stands for all services, each with the files that call for a look: all of them once in each generation, and
 * otherwise those that are in doubt. At the depth `cheap`, that is a *poll*.
 */
export type LookedFiles = readonly ManagedFile[] | 'due';

/** A change whose caller has looked at the disk and the processes already. */
export interface AwaitedChange {
  /** The first revision of the change. The reconcile that has written a file since has also read the configuration. */
  readonly since: number;
  /** When the caller began to wait. A check or a probe that has run since isn't repeated. */
  readonly beganAtMs: number;
  /** The revisions whose callers wait for the files that are tried again because of the look. */
  readonly range?: Range;
}

/** What an observer needs of its `ReloadGroup`. */
interface Group {
  /** Undefined unless the group is idle. Otherwise the same object until the next reconcile begins. */
  idleState(): object | undefined;
  /** Runs a task between two reconciles. See `ReloadGroup.whenIdle`. */
  whenIdle<T>(task: () => Promise<T>): Promise<T | undefined>;
  /** Makes a reconcile due. */
  wake(): void;
  /** A file has taken effect without a change, as after a restart of its service. */
  onInEffect(file: ManagedFile): void;
}

/** Gets the files that a failed check has held up, as soon as that passes. */
type OnReleased = (files: readonly ManagedFile[]) => void;

/**
 * Observes the facts of one reload group: one method for each row of the table in `look.ts`, with its rule for when the
 * fact is stale. Observers run side by side, so a mount or a probe that hangs delays no other fact. Callers who ask at
 * the same time share a run. A look waits for a running reconcile only if a problem is known that may have ended.
 * No method rejects.
 */
export class GroupObserver {
  readonly rechecks: Rechecks;
  /** The checks, probes and readings of the configuration that are running. They may outlast their looks, but not a shutdown. */
  readonly running = new Set<Promise<unknown>>();
  readonly #parts: GroupParts;
  readonly #group: Group;
  readonly #askService = coalesced(async () => {
    await this.#parts.service.look();
    await this.#saveUnprovenBackends();
  });
  readonly #askAboutBackends = coalesced(() => this.#parts.service.lookAtBackends());
  readonly #readInclusion = collecting((files: readonly ManagedFile[]) =>
    this.#track(this.#recordInclusion(files)),
  );
  readonly #askAboutRestart = coalesced(() => this.#restart());
  /** The generation (see `Loaded`) in which a poll has last scanned all files. Until it ends, nothing new is loaded. */
  #scannedGeneration: string | undefined;

  constructor(parts: GroupParts, group: Group) {
    this.#parts = parts;
    this.#group = group;
    this.rechecks = new Rechecks(parts);
  }

  get #isIdle(): boolean {
    return this.#group.idleState() !== undefined;
  }

  /** Whether a poll may find something, such as a service that somebody has restarted. */
  get needsPolling(): boolean {
    const { managedFiles, policy, pacing, service } = this.#parts;
    const { resources, unknown, size } = managedFiles;
    if (!policy.runsCommands) return false;
    if (resources.some((resource) => resource.service !== undefined)) return true;
    // The rest is about groups without a service. Their generation is the time of confetd's last reload.
    const { generation } = service;
    if (unknown.size + pacing.retries.failed.size > 0) return true;
    if (this.#scannedGeneration === generation) return false;
    // The reload of a large group doesn't look at all files (see `alsoLoaded`), so a poll has to follow it.
    if (size > SLICE) return Number.isFinite(managedFiles.reloadedAt);
    // A reload looks at all files of a small group. But the generation also changes with the set of files, and with the clock.
    const isOfEarlierGeneration = ({ record: { value } }: ManagedFile): boolean =>
      value.loaded?.is === 'Known' && value.loaded.generation !== generation;
    return [...managedFiles].some(isOfEarlierGeneration);
  }

  /** Must precede {@link look}, because a new generation is what makes most other facts stale. */
  async lookAtProcess(): Promise<void> {
    if (!this.#parts.stopping.aborted) await this.#askService(this);
  }

  async look(
    files: LookedFiles,
    depth: Depth,
    after: AwaitedChange | undefined,
    onReleased: OnReleased,
  ): Promise<void> {
    if (this.#parts.stopping.aborted) return;
    const isPoll = files === 'due' && depth === 'cheap';
    const repeats = depth === 'all' || (isPoll && this.rechecks.takeTurn());
    await Promise.all([
      after === undefined && this.#askAboutRestart(this),
      after === undefined && this.#warnings(),
      after === undefined && (isPoll || depth === 'all') && this.#askAboutBackends(this),
      depth !== 'cached' && this.#inclusion(files, depth, after),
      repeats && this.#repeat(files, after, onReleased),
    ]);
  }

  /** Lets the next process of confetd tell a backend that a change has taken down from an outage of the application. */
  async #saveUnprovenBackends(): Promise<void> {
    const { managedFiles, records, service } = this.#parts;
    if (service.health?.status !== 'running') return;
    const causes = (service.health.unprovenBackends ?? []).flatMap((backend) => backend.causes);
    const named = causes.flatMap(({ dests }) => [...dests].flatMap((dest) => managedFiles.get(dest) ?? []));
    const files = new Set([...managedFiles.withUnprovenBackends, ...named]);
    const updates = [...files].flatMap(({ dest, record }): RecordUpdate[] => {
      const backends = causes.flatMap(({ dests, ...cause }) => (dests.has(dest) ? cause : []));
      return isDeepStrictEqual(backends, record.value.unprovenBackends)
        ? []
        : [{ dest, type: 'BackendsObserved', backends }];
    });
    if (updates.length === 0) return;
    records.write(updates);
    // A running reconcile saves the records at its end.
    if (this.#isIdle) await records.saveChanged(files);
  }

  async #repeat(files: LookedFiles, after: AwaitedChange | undefined, onReleased: OnReleased): Promise<void> {
    const sinceMs = after?.beganAtMs ?? this.#parts.clock.monotonicMs();
    // Only a wait has the time to queue behind a probe that hangs.
    const skipsProbes = after === undefined && this.rechecks.isProbeOverdue;
    const probed = files === 'due' ? [...this.#parts.managedFiles.withProbeWarning] : files;
    const ended = Promise.all([
      this.#check(sinceMs, onReleased),
      this.rechecks.repeatProbes(skipsProbes ? [] : probed, sinceMs),
    ]);
    await this.#track(ended);
  }

  async #track(work: Promise<unknown>): Promise<void> {
    this.running.add(work);
    await work.finally(() => this.running.delete(work));
  }

  /** Stale while the files in place fail it. */
  async #check(sinceMs: number, onReleased: OnReleased): Promise<void> {
    const { managedFiles, service } = this.#parts;
    const isStale = service.failedCheck !== undefined || (this.rechecks.hasCheck && this.#isIdle);
    if (!isStale || !(await this.#group.whenIdle(() => this.rechecks.repeatCheck(sinceMs)))) return;
    const isHeldUp = ({ reason, outdated }: ManagedFile): boolean =>
      failsWithoutChange(reason) || outdated?.failure?.code === 'CheckFailed';
    onReleased([...managedFiles].filter(isHeldUp));
  }

  /** Stale while a file isn't in effect. */
  async #restart(): Promise<void> {
    const { managedFiles, records, activator, listener, stopping } = this.#parts;
    const files = [...managedFiles.notInEffect];
    if (files.length === 0 || !this.#isIdle || stopping.aborted) return;
    await records.writeAhead(await activator.recheck(files));
    for (const file of files) listener.onRechecked(file);
    for (const file of files) if (file.notInEffect === undefined) this.#group.onInEffect(file);
  }

  /** Stale in a new generation, if a file has a warning whose cause somebody else may have removed. */
  async #warnings(): Promise<void> {
    const { warnings, managedFiles } = this.#parts;
    if (managedFiles.warned.size > 0 && this.#isIdle)
      await this.#group.whenIdle(() => warnings.refresh(managedFiles.warned));
  }

  /** Stale in a new generation. A link needs no reload, so at the depth `all`, only a change's own finding is fresh. */
  async #inclusion(files: LookedFiles, depth: Depth, after: AwaitedChange | undefined): Promise<void> {
    const { inclusion, managedFiles } = this.#parts;
    const named = files === 'due' ? managedFiles : files;
    if (after === undefined)
      return this.#readInclusion(depth === 'all' ? [...named] : inclusion.outdated(named));
    // A change that has written a file has just read the configuration, which among many sites is costly.
    const unwritten = [...named].filter(
      ({ written }) => written === undefined || written.revision < after.since,
    );
    const excluded = unwritten.filter(({ isExcluded }) => isExcluded);
    const stale = unwritten.length === [...named].length ? unwritten : excluded;
    // The group waits for this reading, which therefore must not queue behind one that hangs at another file.
    if (stale.length > 0 && (this.#isIdle || excluded.length > 0))
      await this.#group.whenIdle(() => this.#track(this.#recordInclusion(stale)));
  }

  async #recordInclusion(files: readonly ManagedFile[]): Promise<void> {
    const { inclusion, managedFiles, records, stopping } = this.#parts;
    const state = this.#group.idleState();
    if (state === undefined || stopping.aborted) return;
    const excluded = [...managedFiles.excluded];
    // A reconcile that begins meanwhile may replace the files that were read.
    const isRelinked = await inclusion.look(files, () => state === this.#group.idleState());
    if (isRelinked || excluded.some(awaitsReloadSinceIncluded)) this.#group.wake();
    await records.saveChanged(managedFiles.excluded);
  }

  /**
   * For a poll: scans all files if the service has a new generation, and otherwise those that it may not have loaded. Makes a
   * reconcile due if that shows that a reload is. Edits are left alone.
   */
  async lookAtDisk(): Promise<void> {
    const { managedFiles, records, service, pacing, clock, disk } = this.#parts;
    const { generation } = service;
    const files = generation === this.#scannedGeneration ? [...managedFiles.unknown] : [...managedFiles];
    let isComplete = true;
    for (let start = 0; start < files.length; start += SLICE) {
      if (start > 0) await clock.yield();
      const slice = files.slice(start, start + SLICE);
      await scan(slice, disk);
      // A reconcile may have replaced the files meanwhile.
      if (!this.#isIdle || generation !== service.generation) return;
      // What was seen before a scan that has timed out says nothing about this generation.
      const seen = slice.filter(
        ({ destination }) => destination.disk !== undefined && !destination.isOverdue,
      );
      isComplete &&= seen.length === slice.length;
      const stillMembers = seen.filter((file) => managedFiles.get(file.dest) === file);
      records.write(observationsOf(stillMembers, generation));
    }
    if (isComplete) this.#scannedGeneration = generation;
    if (this.#isIdle) records.write(this.#missed([...files, ...managedFiles.notInEffect]));
    // During a backoff, the group's timer is already set for the reload.
    if (service.hasDueReload && pacing.reloadAtMs <= clock.monotonicMs()) this.#group.wake();
  }

  /**
   * Says what the service has loaded of the files that a reconcile has `read`, and of the `others` that it has scanned.
   * `generation` is the one that was known before.
   *
   * A file that has been written to counts as loaded only if the service hasn't been reloaded since, perhaps by somebody
   * else. So such a file needs the current generation. For the others, the last one that was seen is safe, and saves
   * asking the service.
   */
  async loadsOf(
    read: Iterable<ManagedFile>,
    others: readonly ManagedFile[],
    generation: string,
  ): Promise<readonly RecordUpdate[]> {
    const { service } = this.#parts;
    const observed = [...read].filter(({ resource }) => reloaderOf(resource) !== undefined);
    const touched = new Set(observed.filter(isTouched));
    // The first reconcile always looks at the service, so that no file counts as up to date without an answer from it.
    if (touched.size > 0 || service.health === undefined) await service.look();
    return [
      ...observationsOf([...observed.filter((file) => !touched.has(file)), ...others], generation),
      ...observationsOf([...touched], service.generation),
      ...this.#missed(observed),
    ];
  }

  /** Makes the reload of those files due that the service's processes have missed. */
  #missed(files: readonly ManagedFile[]): readonly RecordUpdate[] {
    return files
      .filter((file) => file.outdated === undefined && this.#parts.service.hasMissed(file))
      .map(({ dest }) => ({ dest, type: 'Outdated' }));
  }
}

/** For a file that was excluded: its reload is due once the service includes it. */
export function awaitsReloadSinceIncluded({ isExcluded, outdated }: ManagedFile): boolean {
  return !isExcluded && outdated !== undefined;
}

/** Whether a file has been written to since its service was known to have it, or is seen for the first time. */
function isTouched({ record: { value }, destination: { disk } }: ManagedFile): boolean {
  return value.loaded === undefined || (value.loaded.is === 'Known' && value.loaded.stat !== disk?.stat);
}

function observationsOf(files: readonly ManagedFile[], generation: string): readonly RecordUpdate[] {
  return files.flatMap(({ dest, destination: { disk } }): RecordUpdate[] =>
    disk === undefined ? [] : [{ dest, type: 'Observed', disk, generation }],
  );
}
