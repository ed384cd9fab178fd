import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../lib/index.js';
import type { Resource } from '../confdir/index.js';
import { type ManagedFile, type Pauses, reloaderOf } from '../desired/index.js';
import { afterObservation, hasMissedFile, isReloadDue, type Policy } from '../model/index.js';
import { type Health, loadingOf, type Probe, probeKey } from '../service/index.js';
import type { Change } from './change.js';
import type { Activator, Reloader } from './commands/activator.js';
import { type GroupFiles, groupKeyOf } from './group-files.js';

export interface GroupServiceDeps {
  readonly activator: Pick<Activator, 'reloaderOf'>;
  readonly pauses: Pick<Pauses, 'reason'>;
  readonly policy: Pick<Policy, 'runsCommands'>;
}

/** The service or the `reload_cmd` of a reload group: its health, its generation, and the files that it has yet to load. */
export class GroupService {
  readonly #key: string;
  readonly #managedFiles: GroupFiles;
  readonly #deps: GroupServiceDeps;
  /** The answer of the last health check, which the status shows. A reload clears it, because it may no longer hold. */
  #health: Health | undefined;
  /** The last answer about the service's processes, also from within a reconcile. A reload keeps only its generation. */
  #processes: Health | undefined;
  #isLoading = false;
  /** Counts the calls of {@link whileLoading}, so that an answer from before one of them can be discarded. */
  #loads = 0;

  constructor(key: string, managedFiles: GroupFiles, deps: GroupServiceDeps) {
    this.#key = key;
    this.#managedFiles = managedFiles;
    this.#deps = deps;
  }

  /** Undefined if the files name neither a service nor a `reload_cmd`. */
  get reloader(): Reloader | undefined {
    return this.#deps.activator.reloaderOf(this.#managedFiles.resources);
  }

  /** Undefined if the service hasn't been asked since its last reload, unless that has confirmed a problem. */
  get health(): Health | undefined {
    return this.#health;
  }

  /** The generation that was last seen, which may have ended since. See `Loaded`. */
  get generation(): string {
    return `${this.#processes?.generation ?? ''}@${this.#managedFiles.reloadedAt}`;
  }

  /** Changes whenever the last answers about the service do, so that `Controller.unreadyFiles` can cache its result. */
  get observed(): string {
    return JSON.stringify([this.#health, this.#processes]);
  }

  /** The files whose reload is due. */
  get dueFiles(): readonly ManagedFile[] {
    return [...this.#managedFiles.unloaded].filter((file) => this.#isDue(file));
  }

  /** Whether a reload is due that hasn't been given up. Stops at the first file, since with `--sync-only` all are due. */
  get hasDueReload(): boolean {
    for (const file of this.#managedFiles.unloaded)
      if (this.#isDue(file) && !file.isReloadExhausted) return true;
    return false;
  }

  /** The files that the service reads in its usual reload; none if it can only be restarted. */
  get reloadableFiles(): readonly ManagedFile[] {
    const spec = this.reloader?.spec;
    if (typeof spec?.reload !== 'object') return [];
    return [...this.#managedFiles].filter(
      ({ resource, record }) =>
        record.value.applied?.sha256 && isDeepStrictEqual(loadingOf(spec, resource).reload, spec.reload),
    );
  }

  /** The reloader for a batch. The settings of a file that changes take precedence over those of the others. */
  reloaderFor(changes: readonly Change[]): Reloader {
    const reloader = this.#deps.activator.reloaderOf([
      ...changes.map(({ file }) => file.resource),
      ...this.#managedFiles.resources.filter((resource) => groupKeyOf(resource) === this.#key),
    ]);
    assert(reloader !== undefined, `nothing reloads the group ${this.#key}`);
    return reloader;
  }

  /** The probes for a reload that loads the changes, and the files that are due. */
  probesFor(changes: readonly Change[]): readonly Probe[] {
    const changed = new Set(changes.map(({ file }) => file));
    const files = [
      ...changes.map(({ file, desired }) => ({
        resource: file.resource,
        isRemoved: desired.content === undefined,
      })),
      ...this.dueFiles
        .filter((file) => !changed.has(file))
        .map(({ resource, record }) => ({ resource, isRemoved: !record.value.applied?.sha256 })),
    ];
    return selectProbes(files, () => this.#managedFiles.probes);
  }

  /** Whether conf.d has moved a file to another group. The file stays in this one until its journal is finished. */
  hasLeft({ resource }: ManagedFile): boolean {
    return groupKeyOf(resource) !== this.#key;
  }

  /** Whether a file waits for a reload, going by all that has been observed, recorded or not. */
  awaitsReload(file: ManagedFile): boolean {
    const { resource, record } = file;
    const { disk } = file.destination;
    if (reloaderOf(resource) === undefined || !this.#deps.policy.runsCommands) return false;
    const { applied } = record.value;
    // The generation that a running reload begins isn't known yet.
    const generation = this.#isLoading ? '' : this.generation;
    const loaded = applied && disk ? afterObservation(record.value, disk, generation) : record.value.loaded;
    return isReloadDue({ applied, loaded }, disk) || this.hasMissed(file);
  }

  /** Whether the service has been asked about its processes since confetd started. */
  get isObserved(): boolean {
    return this.#processes !== undefined;
  }

  /** Whether the service was running when it was last asked. False if it hasn't been asked since its last reload. */
  get isRunning(): boolean {
    return !this.#isLoading && this.#processes?.status === 'running';
  }

  /** See `hasMissedFile`. */
  hasMissed(file: ManagedFile): boolean {
    const processes = this.#isLoading ? undefined : this.#processes;
    return processes !== undefined && hasMissedFile(file.record.value, processes) && !this.hasLeft(file);
  }

  /** Runs a reload. Meanwhile the health isn't checked, because a service that restarts would seem to have crashed. */
  async whileLoading<T>(reload: () => Promise<T>): Promise<T> {
    this.#isLoading = true;
    this.#loads++;
    const before = this.#health;
    this.#health = undefined;
    this.#processes = { status: 'unknown', reason: '', generation: this.#processes?.generation };
    try {
      return await reload();
    } finally {
      this.#isLoading = false;
      // A problem that has outlasted the reload still holds. Only the changed files record it, so the others would
      // otherwise look healthy until the next check.
      if (before?.status !== 'running' && before?.status === this.#processes.status) this.#health = before;
    }
  }

  /** Asks the service for its generation. `reloadedAt` is the end of a reload that isn't recorded yet, in Unix milliseconds. */
  async readGeneration(
    reloader = this.reloader,
    reloadedAt = this.#managedFiles.reloadedAt,
  ): Promise<string> {
    if (reloader?.spec !== undefined && this.#deps.policy.runsCommands)
      this.#processes = await reloader.service.health();
    return `${this.#processes?.generation ?? ''}@${reloadedAt}`;
  }

  /** Asks the service whether it runs, unless it is being reloaded. Returns whether the answer has changed. */
  async checkHealth(): Promise<boolean> {
    const loads = this.#loads;
    const reloader = this.#isLoading ? undefined : this.reloader;
    if (reloader?.spec === undefined) return false;
    const health = await reloader.service.health();
    if (this.#loads !== loads) return false;
    // A reload has cleared the last answer, or there has been none. The records then say whether the service was
    // stopped.
    const known = this.#health?.status ?? (this.#managedFiles.awaitingStart.size > 0 ? 'stopped' : 'running');
    this.#health = health;
    this.#processes = health;
    return known !== health.status;
  }

  /**
   * The reload of a paused file waits until the file is resumed. The reload of a file that has left is the job of its new
   * group, which may be reloading that service now.
   */
  #isDue(file: ManagedFile): boolean {
    const { dest, record, destination } = file;
    return (
      isReloadDue(record.value, destination.disk) &&
      !this.hasLeft(file) &&
      this.#deps.pauses.reason(dest) === undefined
    );
  }
}

interface ProbedFile {
  readonly resource: Resource;
  readonly isRemoved: boolean;
}

/**
 * The probes that judge a change. A file with a probe is judged by that one alone, so that a site that is down doesn't hold
 * up the others. Any other file, such as the main one, may break every site. It gets the service's own probe, and those
 * of the `others` of its reload group. So does a removed file, whose own site is gone.
 */
function selectProbes(files: readonly ProbedFile[], others: () => readonly Probe[]): readonly Probe[] {
  const shared = files.find(({ resource, isRemoved }) => isRemoved || resource.probe === undefined);
  const probes = [
    ...files.map(({ resource, isRemoved }) => (isRemoved ? undefined : resource.probe)),
    ...(shared === undefined ? [] : [shared.resource.service?.probe, ...others()]),
  ].filter((probe) => probe !== undefined);
  return [...new Map(probes.map((probe) => [probeKey(probe), probe])).values()];
}
