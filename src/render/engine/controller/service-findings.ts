import { isDeepStrictEqual } from 'node:util';
import { inRole } from '../../confdir/index.js';
import type { FileChange, WarningSource } from '../../service/index.js';
import type { RecordUpdate } from '../core/record.js';
import { type ChangedFile, type FoundWarning, updateWarnings } from '../core/service-warnings.js';
import { readDestination } from '../disk/observe.js';
import type { ManagedFile } from '../file/managed-file.js';
import { shownWarnings } from '../status/facts.js';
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
  /** Changes and saves records. Never rejects. */
  write(updates: readonly RecordUpdate[]): Promise<void>;
}

/**
 * Keeps two findings about the files of a service up to date: the warnings that it has about them, and whether it includes
 * them at all. A change yields both without extra work. They are examined again when the service has a new generation,
 * because somebody else may have changed its configuration. No method rejects.
 */
export class ServiceFindings {
  readonly #group: Group;
  readonly #deps: Deps;
  /** The generation for which each finding is known to hold. */
  #warningsFor: string | undefined;
  #inclusionFor: string | undefined;
  /** The service in whose configuration each file was last looked for. */
  readonly #lookedFor = new WeakMap<ManagedFile, string>();

  constructor(group: Group, deps: Deps) {
    this.#group = group;
    this.#deps = deps;
  }

  /** `hadFiles`: a file of the service had been checked and applied before this reconcile. */
  async onReconciled(reconcile: Reconcile, reports: readonly FileReport[], hadFiles: boolean): Promise<void> {
    const written = reports.filter(({ swappedAtMs }) => swappedAtMs !== undefined);
    const unchanged = reports.filter(({ result }) => result.type === 'unchanged').map(({ file }) => file);
    const writtenFiles = written.map(({ file }) => file);
    const checked = this.#deps.checker.takeWarnings(
      reports.map(({ file }) => file),
      written.length > 0 ? writtenFiles : unchanged,
    );
    const change = {
      changed: written.map(({ file, replacement }) => ({
        dest: file.dest,
        content: replacement?.desired.content,
      })),
      revision: written[0]?.revision ?? 0,
      isKnownComplete: hadFiles,
    };
    if (checked !== undefined) await this.#update('check', checked, change);
    if (checked !== undefined || written.length > 0) this.#warningsFor = checked && this.#group.generation();
    const logged = written.length > 0 ? reconcile.reloads.at(-1)?.warnings : undefined;
    if (logged !== undefined) await this.#update('reload', this.#withoutChecked(logged), change);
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

  /** Has the service parse its files, but only while one of them shows a warning whose cause may be gone. */
  async recheckWarnings(): Promise<void> {
    const [generation, state] = [this.#group.generation(), this.#group.idleState()];
    if (state === undefined || generation === this.#warningsFor || this.#deps.options.syncOnly) return;
    const file = [...this.#group.members.warned].find((one) => shownWarnings(one).length > 0);
    if (file === undefined) return;
    const found = await this.#deps.checker.warningsInPlace(file);
    if (state !== this.#group.idleState()) return;
    this.#warningsFor = generation;
    if (found !== undefined)
      await this.#update('check', found, { changed: [], revision: 0, isKnownComplete: true });
  }

  async #update(
    source: WarningSource,
    found: readonly FoundWarning[],
    change: { changed: readonly ChangedFile[]; revision: number; isKnownComplete: boolean },
  ): Promise<void> {
    const { members } = this.#group;
    const { sensitivity, reporter } = this.#deps;
    if (found.length + members.warned.size === 0) return;
    const keeper = [...members].find(({ resource }) => !resource.absent);
    const service = keeper?.resource.service?.id;
    if (keeper === undefined || service === undefined) return;
    const changed = change.changed.flatMap(({ dest }) => members.get(dest)?.resource ?? []);
    const redact = sensitivity.outputRedactor([...changed, ...members.resources]);
    const next = updateWarnings({
      ...change,
      known: new Map([...members.warned].map(({ dest, record }) => [dest, record.value.warnings])),
      found: found.map((warning) => ({ ...warning, text: redact(warning.text) })),
      keeper: keeper.dest,
      source,
      service,
    });
    const differing = [...next].flatMap(([dest, warnings]) => {
      const file = members.get(dest);
      if (file === undefined || isDeepStrictEqual(file.record.value.warnings, warnings)) return [];
      return { file, warnings, before: shownWarnings(file) };
    });
    await this.#group.write(
      differing.map(({ file, warnings }) => ({ dest: file.dest, type: 'Warned', warnings })),
    );
    for (const { file, before } of differing) reporter.onServiceWarnings(file, before, shownWarnings(file));
  }

  /** A reload repeats what the check has said. */
  #withoutChecked(logged: readonly FoundWarning[]): readonly FoundWarning[] {
    const known = [...this.#group.members.warned].flatMap(({ record }) => record.value.warnings);
    const checked = new Set(known.filter(({ source }) => source === 'check').map(({ id }) => id));
    return logged.filter(({ id }) => !checked.has(id));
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
