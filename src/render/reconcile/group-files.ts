import { substituteDest } from '../../lib/subprocess/index.ts';
import type { Probe } from '../../services/index.ts';
import type { Resource } from '../confdir/index.ts';
import { type ManagedFile, reloaderOf } from '../desired/index.ts';
import { type FileRecord, reloadedAtOf } from '../model/index.ts';

/** The files of a service share a reload group, and so do those of a `[[group]]` and those with one reload command. */
export function groupKeyOf({ dest, service, reloadCmd, groupName }: Resource): string {
  // A service reads all of its files whenever it reloads.
  if (service !== undefined) return `service ${service.id}`;
  if (groupName !== undefined) return `group ${groupName}`;
  return reloadCmd === undefined
    ? `dest ${dest}`
    : `reload ${JSON.stringify(substituteDest(reloadCmd, dest))}`;
}

/** See `ChangeFacts.changeset`. */
export function changesetOf({ dest, groupName }: Resource): string {
  return groupName === undefined ? dest : `group ${groupName}`;
}

/** The files of a reload group, indexed so that a reconcile needn't visit those that it doesn't concern. */
export class GroupFiles {
  readonly #byDest = new Map<string, ManagedFile>();
  /** By the name in conf.d. The items of a `for_each` have the same settings. */
  readonly #byResource = new Map<string, Set<ManagedFile>>();
  readonly #byGroupName = new Map<string, Set<ManagedFile>>();
  /** Each subset below, with the test for its members. */
  readonly #subsets = new Map<Set<ManagedFile>, (file: ManagedFile) => boolean>();
  /** The files whose applied content isn't known to be loaded. Only their reload can be due. */
  readonly unloaded = this.#subset((file) => (loadedOf(file)?.is ?? 'Known') !== 'Known');
  /** The unloaded files that have to be watched, because their reload becomes due once their applied content is on disk. */
  readonly unknown = this.#subset((file) => loadedOf(file)?.is === 'Unknown');
  /** The files that are known to be loaded only for as long as the generation lasts, since they were written to. */
  readonly touched = this.#subset(isWrittenSinceLoad);
  /** The files that the service has loaded, but doesn't run with. */
  readonly notInEffect = this.#subset((file) => file.notInEffect !== undefined);
  /** The files whose last change the service has rejected. */
  readonly rejected = this.#subset((file) => file.rejection !== undefined);
  /** The files that have caused a warning of the service. */
  readonly warned = this.#subset((file) => file.record.value.warnings.length > 0);
  /** The files whose records name backends that have yet to pass a health check. */
  readonly withUnprovenBackends = this.#subset((file) => file.record.value.unprovenBackends.length > 0);
  /** The files that the service's configuration was last seen not to include. */
  readonly excluded = this.#subset((file) => file.isExcluded);
  /** The files about which a probe has left a doubt. */
  readonly withProbeWarning = this.#subset((file) => file.probeWarning !== undefined);
  #reloadedAt = Number.NEGATIVE_INFINITY;

  [Symbol.iterator](): Iterator<ManagedFile> {
    return this.#byDest.values();
  }

  get size(): number {
    return this.#byDest.size;
  }

  /** One for each resource in conf.d. */
  get resources(): readonly Resource[] {
    return [...this.#byResource.values()].flatMap(([first]) => first?.resource ?? []);
  }

  /** The probe of each resource that has a file in place. Of a `for_each`, one item stands for all. */
  get probes(): readonly Probe[] {
    return [...this.#byResource.values()].flatMap((files) => {
      for (const { resource, record } of files)
        if (!resource.absent && record.value.applied?.sha256) return resource.probe ?? [];
      return [];
    });
  }

  /** The end of the last reload, in Unix milliseconds. It is known across restarts. */
  get reloadedAt(): number {
    return this.#reloadedAt;
  }

  get(dest: string): ManagedFile | undefined {
    return this.#byDest.get(dest);
  }

  /** The files of a file's `[[group]]`, always as the same object; undefined if it is in none. */
  groupedWith({ resource: { groupName } }: ManagedFile): ReadonlySet<ManagedFile> | undefined {
    return groupName === undefined ? undefined : this.#byGroupName.get(groupName);
  }

  /** Whether any file has been applied: of this `for_each`, or of all resources. */
  hasApplied(forEach?: string): boolean {
    const files = forEach === undefined ? this : (this.#byResource.get(forEach) ?? []);
    for (const { record } of files) if (record.value.applied !== undefined) return true;
    return false;
  }

  /** The file must not be redefined while it is a member. */
  add(file: ManagedFile, wallMs: number): void {
    this.#byDest.set(file.dest, file);
    for (const [index, name] of this.#indexesOf(file))
      index.set(name, (index.get(name) ?? new Set()).add(file));
    this.refresh(file, wallMs);
  }

  delete(file: ManagedFile): void {
    this.#byDest.delete(file.dest);
    for (const files of this.#subsets.keys()) files.delete(file);
    for (const [index, name] of this.#indexesOf(file)) {
      index.get(name)?.delete(file);
      if (index.get(name)?.size === 0) index.delete(name);
    }
  }

  /** Must be called after the record of a file has changed. */
  refresh(file: ManagedFile, wallMs: number): void {
    for (const [files, isMember] of this.#subsets) files[isMember(file) ? 'add' : 'delete'](file);
    const { reload, loaded } = file.record.value;
    // The last reload may have been for a file that has left the group, so that only the generations of the others show it.
    const times = [this.#reloadedAt, reload?.at ?? Number.NEGATIVE_INFINITY, reloadedAtOf(loaded)];
    // A reload in the future means that the wall clock was set back, and it may not reach that time for days.
    this.#reloadedAt = Math.max(...times.filter((at) => at <= wallMs));
  }

  #subset(isMember: (file: ManagedFile) => boolean): ReadonlySet<ManagedFile> {
    const files = new Set<ManagedFile>();
    this.#subsets.set(files, isMember);
    return files;
  }

  #indexesOf({
    resource: { name, item, groupName },
  }: ManagedFile): readonly [Map<string, Set<ManagedFile>>, string][] {
    const byResource: [Map<string, Set<ManagedFile>>, string] = [this.#byResource, item?.of ?? name];
    return groupName === undefined ? [byResource] : [byResource, [this.#byGroupName, groupName]];
  }
}

function loadedOf({ resource, record }: ManagedFile): FileRecord['loaded'] {
  return reloaderOf(resource) === undefined ? undefined : record.value.loaded;
}

function isWrittenSinceLoad(file: ManagedFile): boolean {
  const loaded = loadedOf(file);
  return loaded?.is === 'Known' && loaded.stat !== (file.destination.disk ?? loaded).stat;
}
