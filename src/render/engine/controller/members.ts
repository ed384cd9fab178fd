import { substituteDest } from '../../../lib/subprocess/index.js';
import type { Resource } from '../../confdir/index.js';
import { type ManagedFile, reloaderOf } from '../file/managed-file.js';

/** The files of a service share a reload group, and so do those of a `[[group]]` and those with one reload command. */
export function groupKeyOf({ dest, service, reloadCmd, groupName }: Resource): string {
  // A service reads all of its files whenever it reloads.
  if (service !== undefined) return `service ${service.id}`;
  if (groupName !== undefined) return `group ${groupName}`;
  return reloadCmd === undefined
    ? `dest ${dest}`
    : `reload ${JSON.stringify(substituteDest(reloadCmd, dest))}`;
}

/** The files of a reload group, indexed so that a reconcile needn't visit those that it doesn't concern. */
export class Members {
  readonly #byDest = new Map<string, ManagedFile>();
  /** By the name in conf.d. The items of a `for_each` have the same settings. */
  readonly #byResource = new Map<string, Set<ManagedFile>>();
  readonly #dueReloads = new Set<ManagedFile>();
  readonly #notInForce = new Set<ManagedFile>();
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

  get isAtomic(): boolean {
    return this.resources.some(({ groupName }) => groupName !== undefined);
  }

  /** The files that are in place, but that the service has yet to load. */
  get dueReloads(): ReadonlySet<ManagedFile> {
    return this.#dueReloads;
  }

  /** The files that the service has loaded, but doesn't run with. */
  get notInForce(): ReadonlySet<ManagedFile> {
    return this.#notInForce;
  }

  /** The end of the last reload, in Unix milliseconds. It is known across restarts. */
  get reloadedAt(): number {
    return this.#reloadedAt;
  }

  get(dest: string): ManagedFile | undefined {
    return this.#byDest.get(dest);
  }

  /** Whether any file has been applied: of this `for_each`, or of all resources. */
  hasApplied(forEach?: string): boolean {
    const files = forEach === undefined ? this : (this.#byResource.get(forEach) ?? []);
    for (const { record } of files) if (record.value.applied !== undefined) return true;
    return false;
  }

  /** The file must not be redefined while it is a member. */
  add(file: ManagedFile, wallMs: number): void {
    const name = nameOf(file.resource);
    this.#byDest.set(file.dest, file);
    this.#byResource.set(name, (this.#byResource.get(name) ?? new Set()).add(file));
    this.refresh(file, wallMs);
  }

  delete(file: ManagedFile): void {
    const name = nameOf(file.resource);
    this.#byDest.delete(file.dest);
    this.#dueReloads.delete(file);
    this.#notInForce.delete(file);
    const siblings = this.#byResource.get(name);
    siblings?.delete(file);
    if (siblings?.size === 0) this.#byResource.delete(name);
  }

  /** Must be called after the record of a file has changed. Drops a due reload that nothing could run. */
  refresh(file: ManagedFile, wallMs: number): void {
    const { record, resource } = file;
    if (reloaderOf(resource) === undefined) record.update({ dueReload: undefined });
    if (record.value.dueReload === undefined) this.#dueReloads.delete(file);
    else this.#dueReloads.add(file);
    if (file.notInForce === undefined) this.#notInForce.delete(file);
    else this.#notInForce.add(file);
    // A reload in the future means that the wall clock was set back, and it may not reach that time for days.
    const times = [this.#reloadedAt, record.value.reload?.at ?? Number.NEGATIVE_INFINITY];
    this.#reloadedAt = Math.max(...times.filter((at) => at <= wallMs));
  }
}

function nameOf({ name, item }: Resource): string {
  return item?.of ?? name;
}
