import { assumedConfigOf, inRole, type Resource } from '../confdir/index.js';
import type { ManagedFile } from '../desired/index.js';
import type { FileUses, ShadowedFiles } from '../service/index.js';
import type { Batch } from './batch.js';
import { findUnused, hasScriptRole, type KnownRoles } from './file-uses.js';
import type { GroupFiles } from './group-files.js';
import type { GroupParts } from './group-parts.js';
import type { GroupService } from './group-service.js';
import { setWarning } from './listener.js';
import type { FileReport } from './reports.js';

const UNCOMPILED =
  "its check doesn't compile this script, so an error may show only when a request runs it. Give the resource a check_cmd that compiles the script, or a probe that runs it";

type Deps = Pick<GroupParts, 'disk' | 'policy' | 'listener' | 'stopping'>;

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
 * Tracks two facts about the files of a service, neither of which is saved: whether its check reads them at all, and whether
 * another certificate shadows them. Both are examined again when the service has a new generation, because somebody else
 * may have changed its configuration. No method rejects.
 */
export class InclusionTracker {
  readonly #managedFiles: GroupFiles;
  readonly #service: GroupService;
  readonly #deps: Deps;
  /** The files that another certificate shadows. */
  readonly #shadowed = new Set<ManagedFile>();
  /**
   * The files that the service was found not to include, so that a reload doesn't have to visit all files to ask for them.
   * {@link hasUnused} drops those that have been included since, or have left the group.
   */
  readonly #unused = new Set<ManagedFile>();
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

  /**
   * `isScanning`: the group's many files are being evaluated a slice at a time. Returns whether the inclusion of all files
   * should be read again now.
   */
  async onReconciled(batch: Batch, reports: readonly FileReport[], isScanning: boolean): Promise<boolean> {
    const written = reports.filter(({ swappedAtMs }) => swappedAtMs !== undefined);
    const unchanged = reports.filter(({ result }) => result.type === 'unchanged').map(({ file }) => file);
    const writtenFiles = written.map(({ file }) => file);
    await this.#updateInclusion(batch, writtenFiles, unchanged, isScanning);
    // conf.d may have given a script a check, or taken it away.
    for (const file of [...writtenFiles, ...unchanged]) this.#updateScriptWarning(file);
    const certificates = written.filter(({ change }) => change?.resource.role === 'certificate');
    // A runtime update starts no generation, but may take a name from the certificate that has shadowed others.
    if (certificates.length > 0) {
      const files = [...certificates.map(({ file }) => file), ...this.#shadowed];
      this.#setShadowed(files, await this.#findShadowed(files));
    }
    // Unused files are examined right after a reload. Later, somebody may have linked one into `sites-enabled`, and it
    // would count as included although this reload hasn't read it.
    return batch.reloads.length > 0 && this.hasUnused;
  }

  get hasUnused(): boolean {
    for (const file of this.#unused) {
      if (file.isUnused && this.#managedFiles.get(file.dest) === file) return true;
      this.#unused.delete(file);
    }
    return false;
  }

  async #updateInclusion(
    { uses, reloads }: Batch,
    written: readonly ManagedFile[],
    unchanged: readonly ManagedFile[],
    isScanning: boolean,
  ): Promise<void> {
    for (const file of written)
      if (uses === undefined) this.#lookedFor.delete(file);
      else this.#setUse(file, uses);
    const unknown = [...written, ...unchanged].filter(
      (file) => this.#lookedFor.get(file) !== searchKey(file.resource) || isLeftOver(file),
    );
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

  /** Like {@link readInclusion} for all files, but also if the generation is the same. Doesn't look at certificates. */
  async rereadInclusion(): Promise<Inclusion> {
    const { generation } = this.#service;
    const files = [...this.#managedFiles].filter(({ record }) => record.value.applied !== undefined);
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
    if (uses !== undefined) for (const file of files) this.#setUse(file, uses);
  }

  #setUse(file: ManagedFile, { unused, unverified, uncompiled }: FileUses): void {
    const isIncluded = unused?.has(file.dest) !== true;
    const { service, absent } = file.resource;
    this.#lookedFor.set(file, searchKey(file.resource));
    this.#lookedForIn.set(file, this.#service.generation);
    const { listener } = this.#deps;
    if (file.isUnused && isIncluded && service !== undefined && !absent) listener.onIncluded(file);
    const assumedConfig = assumedConfigOf(file.resource);
    const warning =
      isIncluded || absent
        ? undefined
        : service && ({ code: 'NotIncluded', service: service.name, assumedConfig } as const);
    setWarning(file, 'inclusion', warning, listener);
    if (warning !== undefined) this.#unused.add(file);
    const detail = unverified?.get(file.dest);
    const doubt =
      service && detail ? ({ code: 'Unverified', service: service.name, detail } as const) : undefined;
    setWarning(file, 'unexamined', doubt, listener);
    if (uncompiled?.has(file.dest)) this.#scripts.add(file);
    else if (!this.#scripts.delete(file)) return;
    this.#updateScriptWarning(file);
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

/** Whether conf.d has taken a file away from the service that didn't include it. */
function isLeftOver(file: ManagedFile): boolean {
  return file.isUnused && file.resource.service === undefined;
}
