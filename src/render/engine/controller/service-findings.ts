import { inRole } from '../../confdir/index.js';
import type { FileChange, WarningSource } from '../../service/index.js';
import { causesOf, type FoundWarning, newWarnings, type WarningCounts } from '../core/service-warnings.js';
import { readDestination } from '../disk/observe.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { FileReport } from '../status/reports.js';
import type { Members } from './members.js';
import type { Reconcile, ReconcileDeps } from './reconcile.js';
import { SLICE } from './work-queue.js';

type Deps = Pick<
  ReconcileDeps,
  'activator' | 'checker' | 'clock' | 'files' | 'options' | 'reporter' | 'sensitivity' | 'stopping'
>;

interface Group {
  readonly members: Members;
  generation(): string;
  /** Whether its many files are being evaluated a few at a time. */
  isScanning(): boolean;
  /** Undefined during a reconcile. Otherwise it is the same object until the next one. */
  idleState(): object | undefined;
}

/**
 * Keeps two findings about the files of a service: the warnings that their changes have brought, and whether the service
 * includes them at all. A change yields both without extra work, and neither is saved. The inclusion is examined again
 * when the service has a new generation, because somebody else may have changed its configuration. No method rejects.
 */
export class ServiceFindings {
  readonly #group: Group;
  readonly #deps: Deps;
  /** The warnings of the last check, and of the last reload, that this process has seen. */
  readonly #previous = new Map<WarningSource, WarningCounts>();
  /** The files that show a warning. */
  readonly #warned = new Set<ManagedFile>();
  /** The generation for which the inclusion is known to hold. */
  #inclusionFor: string | undefined;
  /** The service in whose configuration each file was last looked for. */
  readonly #lookedFor = new WeakMap<ManagedFile, string>();

  constructor(group: Group, deps: Deps) {
    this.#group = group;
    this.#deps = deps;
  }

  async onReconciled(reconcile: Reconcile, reports: readonly FileReport[]): Promise<void> {
    const written = reports.filter(({ swappedAtMs }) => swappedAtMs !== undefined);
    const unchanged = reports.filter(({ result }) => result.type === 'unchanged').map(({ file }) => file);
    const writtenFiles = written.map(({ file }) => file);
    const checked = this.#deps.checker.takeWarnings(
      reports.map(({ file }) => file),
      written.length > 0 ? writtenFiles : unchanged,
    );
    if (checked !== undefined) this.#updateWarnings('check', checked, written);
    const logged = written.length > 0 ? reconcile.reloads.at(-1)?.warnings : undefined;
    // A reload repeats the warnings of the check.
    const ofReload = logged?.filter(({ id }) => !this.#previous.get('check')?.has(id));
    if (ofReload !== undefined) this.#updateWarnings('reload', ofReload, written);
    await this.#updateInclusion(reconcile, writtenFiles, unchanged);
  }

  async #updateInclusion(
    { unused, reloads }: Reconcile,
    written: readonly ManagedFile[],
    unchanged: readonly ManagedFile[],
  ): Promise<void> {
    for (const file of written)
      if (unused === undefined) this.#lookedFor.delete(file);
      else this.#setIncluded(file, !unused.has(file.dest));
    const unknown = [...written, ...unchanged].filter(
      (file) => this.#lookedFor.get(file) !== file.resource.service?.id || isLeftOver(file),
    );
    // A service that is stopped has no generation that would show the change. A scan would read all files for each slice.
    const isScanning = unknown.length > 0 && this.#group.isScanning();
    if (isScanning || reloads.some(({ result }) => result.status === 'stopped'))
      this.#inclusionFor = undefined;
    if (unknown.length > 0 && !isScanning) this.#setUnused(unknown, await this.#findUnused(unknown));
    // Later, a link to such a file might be found that this reload hasn't read.
    if (reloads.length > 0 && written.some(({ isUnused }) => isUnused)) await this.recheckInclusion();
  }

  /** Reads the service's configuration if it has a new generation. Starts no check. */
  async recheckInclusion(): Promise<void> {
    const [generation, state] = [this.#group.generation(), this.#group.idleState()];
    if (state === undefined || generation === this.#inclusionFor) return;
    const files = [...this.#group.members].filter(({ record }) => record.value.applied !== undefined);
    const unused = await this.#findUnused(files);
    if (state !== this.#group.idleState()) return;
    this.#inclusionFor = generation;
    this.#setUnused(files, unused);
  }

  /** `found` are all warnings of a check or of a reload, which has seen the `written` files. */
  #updateWarnings(
    source: WarningSource,
    found: readonly FoundWarning[],
    written: readonly FileReport[],
  ): void {
    const { members } = this.#group;
    const { sensitivity, reporter } = this.#deps;
    const changed = written.map(({ file, replacement, revision }) => ({
      file,
      dest: file.dest,
      content: replacement?.desired.content,
      revision,
    }));
    const fresh = newWarnings(found, this.#previous.get(source), changed);
    const counts = new Map(found.map(({ id, count }) => [id, count]));
    this.#previous.set(source, counts);
    this.#endWarnings(source, counts, new Set(written.map(({ file }) => file)));
    if (fresh.length === 0) return;

    const redact = sensitivity.outputRedactor([
      ...written.map(({ file }) => file.resource),
      ...members.resources,
    ]);
    for (const warning of fresh)
      for (const { file, revision } of causesOf(warning, changed)) {
        const { id, count, text } = warning;
        const service = file.resource.service?.id ?? '';
        const shown = { id, count, text: redact(text), source, service, revision };
        file.serviceWarnings = [...file.serviceWarnings, shown];
        this.#warned.add(file);
        reporter.onServiceWarning(file, shown);
      }
  }

  /**
   * Ends the warnings of the files that have changed again, and the warnings that the service no longer prints. A change of
   * another file leaves a warning alone, because a wait for the change that has brought it may not have been answered yet.
   */
  #endWarnings(source: WarningSource, counts: WarningCounts, changed: ReadonlySet<ManagedFile>): void {
    for (const file of this.#warned) {
      file.serviceWarnings = file.serviceWarnings.filter(
        (shown) =>
          shown.source !== source || (!changed.has(file) && (counts.get(shown.id) ?? 0) >= shown.count),
      );
      if (file.serviceWarnings.length === 0) this.#warned.delete(file);
    }
  }

  /** Undefined if the configuration can't be examined now. */
  async #findUnused(managed: readonly ManagedFile[]): Promise<ReadonlySet<string> | undefined> {
    const { activator, clock, options, stopping } = this.#deps;
    // The driver of a recipe doesn't know what its service includes.
    if (managed[0]?.resource.service?.driver === undefined || options.syncOnly) return new Set();
    const files: FileChange[] = [];
    for (const [index, { dest, resource }] of managed.entries()) {
      if (index % SLICE === SLICE - 1) await clock.yield();
      const content = (await readDestination(dest, this.#deps.files))?.content;
      if (stopping.aborted) return undefined;
      if (content !== undefined)
        files.push({ dest, role: inRole(resource, [content]).role, before: content, after: content });
    }
    return activator.reloaderOf(this.#group.members.resources)?.service.findUnused?.(files);
  }

  #setUnused(files: readonly ManagedFile[], unused: ReadonlySet<string> | undefined): void {
    if (unused !== undefined) for (const file of files) this.#setIncluded(file, !unused.has(file.dest));
  }

  #setIncluded(file: ManagedFile, isIncluded: boolean): void {
    const { service, absent } = file.resource;
    if (service === undefined) this.#lookedFor.delete(file);
    else this.#lookedFor.set(file, service.id);
    this.#deps.reporter.onInclusion(file, isIncluded || absent);
  }
}

/** Whether conf.d has taken a file away from the service that didn't include it. */
function isLeftOver(file: ManagedFile): boolean {
  return file.isUnused && file.resource.service === undefined;
}
