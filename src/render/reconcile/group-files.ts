import { substituteDest } from '../../lib/subprocess/index.js';
import type { Resource } from '../confdir/index.js';
import { type ManagedFile, reloaderOf } from '../desired/index.js';
import type { Probe } from '../service/index.js';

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
  readonly #unloaded = new Set<ManagedFile>();
  readonly #unknown = new Set<ManagedFile>();
  readonly #touched = new Set<ManagedFile>();
  readonly #notInEffect = new Set<ManagedFile>();
  readonly #rejected = new Set<ManagedFile>();
  readonly #warned = new Set<ManagedFile>();
  readonly #excluded = new Set<ManagedFile>();
  readonly #doubted = new Set<ManagedFile>();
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

  /** The files whose applied content isn't known to be loaded. Only their reload can be due. */
  get unloaded(): ReadonlySet<ManagedFile> {
    return this.#unloaded;
  }

  /** The unloaded files that have to be watched, because their reload becomes due once their applied content is on disk. */
  get unknown(): ReadonlySet<ManagedFile> {
    return this.#unknown;
  }

  /** The files that are known to be loaded only for as long as the generation lasts, since they were written to. */
  get touched(): ReadonlySet<ManagedFile> {
    return this.#touched;
  }

  /** The files that the service has loaded, but doesn't run with. */
  get notInEffect(): ReadonlySet<ManagedFile> {
    return this.#notInEffect;
  }

  /** The files whose last change the service has rejected. */
  get rejected(): ReadonlySet<ManagedFile> {
    return this.#rejected;
  }

  /** The files that have caused a warning of the service. */
  get warned(): ReadonlySet<ManagedFile> {
    return this.#warned;
  }

  /** The files that the service's configuration was last seen not to include. */
  get excluded(): ReadonlySet<ManagedFile> {
    return this.#excluded;
  }

  /** The files about which a probe has left a doubt. */
  get doubted(): ReadonlySet<ManagedFile> {
    return this.#doubted;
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
    for (const files of [
      this.#unloaded,
      this.#unknown,
      this.#touched,
      this.#notInEffect,
      this.#rejected,
      this.#warned,
      this.#excluded,
      this.#doubted,
    ])
      files.delete(file);
    for (const [index, name] of this.#indexesOf(file)) {
      index.get(name)?.delete(file);
      if (index.get(name)?.size === 0) index.delete(name);
    }
  }

  /** Must be called after the record of a file has changed. */
  refresh(file: ManagedFile, wallMs: number): void {
    const { record, resource, destination } = file;
    const loaded = reloaderOf(resource) === undefined ? undefined : record.value.loaded;
    const include = (files: Set<ManagedFile>, isIncluded: boolean): unknown =>
      isIncluded ? files.add(file) : files.delete(file);
    include(this.#unloaded, loaded !== undefined && loaded.is !== 'Known');
    include(this.#unknown, loaded?.is === 'Unknown');
    include(this.#touched, loaded?.is === 'Known' && loaded.stat !== (destination.disk ?? loaded).stat);
    include(this.#notInEffect, file.notInEffect !== undefined);
    include(this.#rejected, file.rejection !== undefined);
    include(this.#warned, record.value.warnings.length > 0);
    include(this.#excluded, file.isExcluded);
    include(this.#doubted, file.probeDoubt !== undefined);
    // A reload in the future means that the wall clock was set back, and it may not reach that time for days.
    const times = [this.#reloadedAt, record.value.reload?.at ?? Number.NEGATIVE_INFINITY];
    this.#reloadedAt = Math.max(...times.filter((at) => at <= wallMs));
  }

  #indexesOf({
    resource: { name, item, groupName },
  }: ManagedFile): readonly [Map<string, Set<ManagedFile>>, string][] {
    const byResource: [Map<string, Set<ManagedFile>>, string] = [this.#byResource, item?.of ?? name];
    return groupName === undefined ? [byResource] : [byResource, [this.#byGroupName, groupName]];
  }
}
