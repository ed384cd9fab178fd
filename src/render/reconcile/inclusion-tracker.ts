import type { FileUses, ShadowedFiles } from '../../services/index.ts';
import { assumedConfigOf, inRole, type Resource } from '../confdir/index.ts';
import type { ManagedFile } from '../desired/index.ts';
import { isLeftover, type RecordUpdate } from '../model/index.ts';
import type { Batch } from './batch.ts';
import { findUnused, hasScriptRole, type KnownRoles, type UsesDeps } from './file-uses.ts';
import type { GroupFiles } from './group-files.ts';
import type { GroupRecords } from './group-records.ts';
import type { GroupService } from './group-service.ts';
import { type ReconcileListener, setWarning } from './listener.ts';
import type { FileReport } from './reports.ts';

const UNCOMPILED =
  "its check doesn't compile this script, so an error may show only when a request runs it. Give the resource a check_cmd that compiles the script, or a probe that runs it";

interface Deps extends Omit<UsesDeps, 'service'> {
  readonly records: GroupRecords;
  readonly listener: ReconcileListener;
}

/**
 * Looks for two facts about the files of a service: whether its configuration includes them at all, and whether another
 * certificate shadows them. Both are examined again when the service has a new generation, because somebody else may have
 * changed its configuration. No method rejects.
 *
 * A file that isn't included is recorded as *excluded*. When a later look finds it, as after a link in `sites-enabled`,
 * its reload becomes due, since nothing shows whether the last reload came before or after the link. The record outlasts
 * a restart of confetd. For the same reason, somebody else's reload doesn't count for a file whose link is newer than
 * confetd's last reload: the link may have been gone in between. The caller of each method has to save the records.
 */
export class InclusionTracker {
  readonly #managedFiles: GroupFiles;
  readonly #service: GroupService;
  readonly #deps: Deps;
  /** The files that another certificate shadows. */
  readonly #shadowed = new Set<ManagedFile>();
  /** The excluded files that the log has named. */
  readonly #logged = new WeakSet<ManagedFile>();
  /** The {@link searchKey} with which each file was last looked for. conf.d may give a file another one. */
  readonly #lookedFor = new WeakMap<ManagedFile, string | undefined>();
  /** The generation of the service in which each file was last examined. Repeated questions then read nothing. */
  #knownIn = new WeakMap<ManagedFile, string>();
  /** Looks are numbered as they begin. One that ends late must not replace what a later one has found about a file. */
  readonly #lastLook = new WeakMap<ManagedFile, number>();
  #looks = 0;
  /** The files that the service's driver has found to be uncompiled scripts. */
  readonly #scripts = new WeakSet<ManagedFile>();
  readonly #roles: KnownRoles = new WeakMap();

  constructor(managedFiles: GroupFiles, service: GroupService, deps: Deps) {
    this.#managedFiles = managedFiles;
    this.#service = service;
    this.#deps = deps;
  }

  /** Records how the service uses files that stay in place. `uses` is from before their reload, if it is known. */
  onApplied(files: readonly ManagedFile[], uses: FileUses | undefined): void {
    if (uses === undefined) for (const file of files) this.#lookedFor.delete(file);
    // The change's own reading serves the generation that it has begun, but says nothing about shadowing.
    else
      for (const file of files)
        if (!file.certificates.hasSeenPem) this.#knownIn.set(file, this.#service.generation);
    this.#setUses(files, uses);
  }

  /** Before a reload: those of the excluded files that the service includes now. */
  async findIncluded(): Promise<readonly ManagedFile[]> {
    const files = [...this.#managedFiles.excluded];
    const uses = files.length === 0 ? undefined : await this.#findUses(files);
    return uses === undefined
      ? []
      : files.filter(({ dest }) => !uses.unused?.has(dest) && !uses.maybeUnused?.has(dest));
  }

  /** After that reload has succeeded: returns the updates for the files that {@link findIncluded} has found. */
  onLoaded(files: readonly ManagedFile[]): readonly RecordUpdate[] {
    return files.map((file) => this.#included(file, true));
  }

  /** `isScanning`: the group's many files are being evaluated a slice at a time. */
  async onReconciled(batch: Batch, reports: readonly FileReport[], isScanning: boolean): Promise<void> {
    const written = reports.filter(({ swappedAtMs }) => swappedAtMs !== undefined);
    const unchanged = reports.filter(({ result }) => result.type === 'unchanged').map(({ file }) => file);
    const writtenFiles = written.map(({ file }) => file);
    const inPlace = [...writtenFiles, ...unchanged];
    await this.#updateInclusion(batch, inPlace, isScanning);
    // conf.d may have given a script a check, or taken it away.
    for (const file of inPlace) this.#updateScriptWarning(file);
    const certificates = written.filter(({ change }) => change?.resource.role === 'certificate');
    // A runtime update starts no generation, but may take a name from the certificate that has shadowed others.
    if (certificates.length > 0) {
      const files = [...certificates.map(({ file }) => file), ...this.#shadowed];
      this.#setShadowed(files, await this.#findShadowed(files));
    }
  }

  async #updateInclusion(
    { reloads }: Batch,
    files: readonly ManagedFile[],
    isScanning: boolean,
  ): Promise<void> {
    const unknown = files.filter((file) => this.#lookedFor.get(file) !== searchKey(file.resource));
    // During a scan, the examination is left to its end, since each slice would read the whole configuration.
    const isPostponed = unknown.length > 0 && isScanning;
    // A stopped service has no new generation that would cause an examination.
    if (isPostponed || reloads.some(({ result }) => result.status === 'stopped'))
      this.#knownIn = new WeakMap();
    if (unknown.length === 0 || isScanning) return;
    this.#setUses(unknown, await this.#findUses(unknown));
    this.#setShadowed(unknown, await this.#findShadowed(unknown));
  }

  /** Returns the files whose inclusion isn't known in the service's present generation. */
  outdated(files: Iterable<ManagedFile>): readonly ManagedFile[] {
    const { generation } = this.#service;
    return [...files].filter((file) => file.record.value.applied && this.#knownIn.get(file) !== generation);
  }

  /**
   * Reads the service's configuration, and records how it uses the files, if that `isStillValid`. Starts no check. Resolves
   * with whether a new link has made a reload due.
   */
  async look(files: readonly ManagedFile[], isStillValid: () => boolean): Promise<boolean> {
    const { generation } = this.#service;
    const number = ++this.#looks;
    const applied = files.filter(({ record }) => record.value.applied !== undefined);
    // Which certificate is served changes only with a reload.
    const outdated = this.outdated(applied);
    const [uses, shadowed] = [await this.#findUses(applied), await this.#findShadowed(outdated)];
    const relinked = await this.#findRelinked(outdated);
    if (!isStillValid()) return false;
    const isNewest = (file: ManagedFile): boolean => (this.#lastLook.get(file) ?? 0) <= number;
    const examined = applied.filter(isNewest);
    for (const file of examined) {
      this.#lastLook.set(file, number);
      this.#knownIn.set(file, generation);
    }
    this.#setUses(examined, uses);
    this.#setShadowed(outdated.filter(isNewest), shadowed);
    this.#deps.records.write(relinked.map((dest) => ({ dest, type: 'Outdated' })));
    return relinked.length > 0;
  }

  /** The destinations that count as loaded, but whose links are newer than confetd's last reload. */
  async #findRelinked(files: readonly ManagedFile[]): Promise<readonly string[]> {
    const { reloadedAt } = this.#managedFiles;
    const dests = files.flatMap(({ dest, isExcluded, outdated }) => (isExcluded || outdated ? [] : dest));
    if (dests.length === 0 || !Number.isFinite(reloadedAt) || this.#service.health?.status !== 'running')
      return [];
    const linked = await this.#service.reloader?.service.configuration?.findLinkedSince?.(dests, reloadedAt);
    // conf.d may have taken a file away during the look.
    return (linked ?? []).filter((dest) => this.#managedFiles.get(dest) !== undefined);
  }

  #findUses(files: readonly ManagedFile[]): Promise<FileUses | undefined> {
    return findUnused(files, { ...this.#deps, service: this.#service }, this.#roles);
  }

  /** Undefined if the configuration can't be examined now. */
  async #findShadowed(files: readonly ManagedFile[]): Promise<ShadowedFiles | undefined> {
    const dests = files.flatMap(({ dest, certificates }) => (certificates.hasSeenPem ? dest : []));
    if (dests.length === 0 || !this.#deps.policy.runsCommands) return new Map();
    const configuration = this.#service.reloader?.service.configuration;
    return configuration === undefined ? new Map() : configuration.findShadowed(dests);
  }

  #setShadowed(files: readonly ManagedFile[], shadowed: ShadowedFiles | undefined): void {
    if (shadowed === undefined) return;
    for (const file of files) {
      const found = shadowed.get(file.dest);
      const service = file.resource.service?.name ?? '';
      this.#shadowed[found === undefined ? 'delete' : 'add'](file);
      setWarning(
        file,
        'shadowing',
        found &&
          ('detail' in found
            ? { code: 'Unverified', service, ...found }
            : { code: 'CertificateShadowed', service, ...found }),
        this.#deps.listener,
      );
    }
  }

  #setUses(files: readonly ManagedFile[], uses: FileUses | undefined): void {
    // With `--sync-only` nothing has looked, so the records of earlier runs stay as they are.
    if (uses === undefined || !this.#deps.policy.runsCommands) return;
    // conf.d may have taken a file away during the look.
    for (const file of files) if (this.#managedFiles.get(file.dest) === file) this.#setUse(file, uses);
  }

  #setUse(file: ManagedFile, { unused, maybeUnused, whyUncertain, uncompiled }: FileUses): void {
    const { service, absent } = file.resource;
    this.#lookedFor.set(file, searchKey(file.resource));
    const { records, listener } = this.#deps;
    const isLoadable = service !== undefined && (!absent || isLeftover(file.reason));
    if (isLoadable && unused?.has(file.dest) === true) this.#exclude(file, service.name);
    // A file that is gone, or has no service any more, leaves nothing to load.
    else if (file.record.value.isExcluded && !(isLoadable && maybeUnused?.has(file.dest)))
      records.write([this.#included(file, !isLoadable)]);
    const detail = whyUncertain?.get(file.dest);
    const warning =
      service && detail ? ({ code: 'Unverified', service: service.name, detail } as const) : undefined;
    setWarning(file, 'unexamined', warning, listener);
    if (uncompiled?.has(file.dest)) this.#scripts.add(file);
    else if (!this.#scripts.delete(file)) return;
    this.#updateScriptWarning(file);
  }

  #exclude(file: ManagedFile, service: string): void {
    const { records, listener } = this.#deps;
    if (!file.isExcluded) records.write([{ dest: file.dest, type: 'Excluded' }]);
    if (this.#logged.has(file) || file.resource.absent) return;
    this.#logged.add(file);
    listener.onWarning(file, { code: 'NotIncluded', service, assumedConfig: assumedConfigOf(file.resource) });
  }

  #included(file: ManagedFile, isLoaded: boolean): RecordUpdate {
    this.#logged.delete(file);
    if (file.isExcluded && !file.resource.absent) this.#deps.listener.onIncluded(file);
    return { dest: file.dest, type: 'Included', isLoaded };
  }

  #updateScriptWarning(file: ManagedFile): void {
    const { resource } = file;
    const isOpen =
      !resource.absent && (this.#scripts.has(file) || hasScriptRole(file)) && !isCovered(resource);
    const service = isOpen ? resource.service?.name : undefined;
    const warning =
      service === undefined ? undefined : ({ code: 'Unverified', service, detail: UNCOMPILED } as const);
    setWarning(file, 'script', warning, this.#deps.listener);
  }
}

/** Identifies the service in whose configuration a file is looked for, and how strictly. */
function searchKey({ service, isInstanceAssumed }: Resource): string | undefined {
  return isInstanceAssumed ? `assumed ${service?.id}` : service?.id;
}

/** Whether a script has a check of its own, from its resource or from its role, or a probe. */
function isCovered(resource: Resource): boolean {
  const { role } = inRole(resource, []);
  const { checkCmd, verifyCmd } = resource.roles?.find(({ name }) => name === role) ?? {};
  return (
    (checkCmd ?? verifyCmd ?? resource.ownCommands?.[0] ?? resource.probe ?? resource.service?.probe) !==
    undefined
  );
}
