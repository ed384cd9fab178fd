import { assumedConfigOf, inRole, type Resource } from '../confdir/index.js';
import type { ManagedFile } from '../desired/index.js';
import type { RecordUpdate } from '../model/index.js';
import type { FileUses, ShadowedFiles } from '../service/index.js';
import type { Batch } from './batch.js';
import { findUnused, hasScriptRole, type KnownRoles, type UsesDeps } from './file-uses.js';
import type { GroupFiles } from './group-files.js';
import type { GroupRecords } from './group-records.js';
import type { GroupService } from './group-service.js';
import { type ReconcileListener, setWarning } from './listener.js';
import type { FileReport } from './reports.js';

const UNCOMPILED =
  "its check doesn't compile this script, so an error may show only when a request runs it. Give the resource a check_cmd that compiles the script, or a probe that runs it";

interface Deps extends Omit<UsesDeps, 'service'> {
  readonly records: GroupRecords;
  readonly listener: ReconcileListener;
}

/** How the service used the `files` in a generation. `uses` is undefined if that couldn't be found out. */
export interface Inclusion {
  readonly generation: string;
  /** Whether `files` are all files of the group. */
  readonly isComplete: boolean;
  readonly files: readonly ManagedFile[];
  readonly uses: FileUses | undefined;
  readonly shadowed: ShadowedFiles | undefined;
}

/**
 * Looks for two facts about the files of a service: whether its configuration includes them at all, and whether another
 * certificate shadows them. Both are examined again when the service has a new generation, because somebody else may have
 * changed its configuration. No method rejects.
 *
 * A file that isn't included is recorded as *excluded*. When a later look finds it, as after a link in `sites-enabled`,
 * its reload becomes due, since nothing shows whether the last reload came before or after the link. The record outlasts
 * a restart of confetd. The caller of each method has to save the records.
 */
export class InclusionTracker {
  readonly #managedFiles: GroupFiles;
  readonly #service: GroupService;
  readonly #deps: Deps;
  /** The files that another certificate shadows. */
  readonly #shadowed = new Set<ManagedFile>();
  /** The excluded files that the log has named. */
  readonly #logged = new WeakSet<ManagedFile>();
  /** The generation for which the inclusion is known to hold. */
  #inclusionFor: string | undefined;
  /** The {@link searchKey} with which each file was last looked for. conf.d may give a file another one. */
  readonly #lookedFor = new WeakMap<ManagedFile, string | undefined>();
  /** The service's generation at that time, so that repeated questions about a file read the configuration only once. */
  readonly #lookedForIn = new WeakMap<ManagedFile, string>();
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
    this.#setUses(files, uses);
  }

  /** Before a reload: those of the excluded files that the service includes now. */
  async findIncluded(): Promise<readonly ManagedFile[]> {
    const files = [...this.#managedFiles.excluded];
    const uses = files.length === 0 ? undefined : await this.#findUses(files);
    return uses === undefined ? [] : files.filter(({ dest }) => uses.unused?.has(dest) !== true);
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
      this.#inclusionFor = undefined;
    if (unknown.length === 0 || isScanning) return;
    this.#setUses(unknown, await this.#findUses(unknown));
    this.#setShadowed(unknown, await this.#findShadowed(unknown));
  }

  /**
   * Reads the service's configuration for the files whose inclusion isn't known in its present generation: those of `some`,
   * or by default all. Returns undefined if there are none. Starts no check.
   */
  async readInclusion(some?: readonly ManagedFile[]): Promise<Inclusion | undefined> {
    const { generation } = this.#service;
    if (generation === this.#inclusionFor) return undefined;
    const unknown = some?.filter((file) => this.#lookedForIn.get(file) !== generation);
    if (unknown?.length === 0) return undefined;
    const files = (unknown ?? [...this.#managedFiles]).filter(
      ({ record }) => record.value.applied !== undefined,
    );
    const [uses, shadowed] = [await this.#findUses(files), await this.#findShadowed(files)];
    return { generation, isComplete: some === undefined, files, uses, shadowed };
  }

  /** Like {@link readInclusion}, but also if the generation is the same. Doesn't look at certificates. */
  async rereadInclusion(some: readonly ManagedFile[]): Promise<Inclusion> {
    const { generation } = this.#service;
    const files = some.filter(({ record }) => record.value.applied !== undefined);
    return { generation, isComplete: false, files, uses: await this.#findUses(files), shadowed: undefined };
  }

  setInclusion({ generation, isComplete, files, uses, shadowed }: Inclusion): void {
    if (isComplete) this.#inclusionFor = generation;
    this.#setUses(files, uses);
    this.#setShadowed(files, shadowed);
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
    if (uses === undefined) return;
    // conf.d may have taken a file away during the look.
    for (const file of files) if (this.#managedFiles.get(file.dest) === file) this.#setUse(file, uses);
  }

  #setUse(file: ManagedFile, { unused, unverified, uncompiled }: FileUses): void {
    const { service, absent } = file.resource;
    this.#lookedFor.set(file, searchKey(file.resource));
    this.#lookedForIn.set(file, this.#service.generation);
    const { records, listener } = this.#deps;
    if (service !== undefined && !absent && unused?.has(file.dest) === true)
      this.#exclude(file, service.name);
    // A file that is gone, or has no service any more, leaves nothing to load.
    else if (file.record.value.isExcluded)
      records.write([this.#included(file, absent || service === undefined)]);
    const detail = unverified?.get(file.dest);
    const doubt =
      service && detail ? ({ code: 'Unverified', service: service.name, detail } as const) : undefined;
    setWarning(file, 'unexamined', doubt, listener);
    if (uncompiled?.has(file.dest)) this.#scripts.add(file);
    else if (!this.#scripts.delete(file)) return;
    this.#updateScriptWarning(file);
  }

  #exclude(file: ManagedFile, service: string): void {
    const { records, listener } = this.#deps;
    if (!file.isExcluded) records.write([{ dest: file.dest, type: 'Excluded' }]);
    if (this.#logged.has(file)) return;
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
