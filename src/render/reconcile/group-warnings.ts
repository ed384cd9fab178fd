import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { WarningSource } from '../../services/index.ts';
import type { ManagedFile, Sensitivity } from '../desired/index.ts';
import {
  causesOf,
  countsOf,
  type FoundWarning,
  isEmptyBackend,
  MAX_NEW_WARNINGS,
  newWarnings,
  type RecordUpdate,
  remainingWarnings,
  type ShownWarning,
  type WarningCounts,
} from '../model/index.ts';
import type { Batch } from './batch.ts';
import type { Checker } from './commands/checker.ts';
import { firstPosition } from './commands/diagnostics.ts';
import { distinctWarnings } from './commands/warnings.ts';
import type { GroupFiles } from './group-files.ts';
import type { GroupRecords } from './group-records.ts';
import type { GroupService } from './group-service.ts';
import type { ReconcileListener } from './listener.ts';
import type { FileReport } from './reports.ts';

export interface GroupWarningsDeps {
  readonly managedFiles: GroupFiles;
  readonly records: GroupRecords;
  readonly service: GroupService;
  readonly checker: Pick<Checker, 'readWarningsInPlace' | 'takeWarnings'>;
  readonly sensitivity: Pick<Sensitivity, 'outputRedactor' | 'isSensitive'>;
  readonly listener: Pick<ReconcileListener, 'onServiceWarning'>;
}

/**
 * Attributes the new warnings of a service to the files that have caused them. Each stays in its file's record until the
 * service no longer prints it, or until its cause is replaced. Calls must not overlap, and no method rejects.
 *
 * If confetd is stopped during a change, a new warning passes for an old one afterwards, unless it names the changed
 * file.
 */
export class GroupWarnings {
  readonly #deps: GroupWarningsDeps;
  /** The warnings of the last check, and of the last reload. */
  readonly #previous = new Map<WarningSource, WarningCounts>();
  /** The generation of the service for which the last check holds. */
  #generation: string | undefined;
  readonly #unsaved: RecordUpdate[] = [];

  constructor(deps: GroupWarningsDeps) {
    this.#deps = deps;
  }

  /**
   * Reads the warnings of the configuration in place, with the check of one of the `files`, if others may have changed
   * them: before confetd's start, or with a reload of their own.
   */
  async refresh(files: Iterable<ManagedFile>): Promise<void> {
    const { managedFiles, service, checker } = this.#deps;
    if (this.#generation === service.generation) return;
    this.#generation = service.generation;
    // Unlike a check, a reload can't be repeated to learn its warnings, so they come from the records.
    if (!this.#previous.has('reload')) {
      const last = [...managedFiles].find(
        ({ record }) => record.value.reload?.at === managedFiles.reloadedAt,
      );
      // A record also has none if confetd has never seen the output of a successful reload.
      const saved = last?.record.value.reloadWarnings ?? [];
      if (saved.length > 0) this.#previous.set('reload', countsOf(saved));
    }
    const found = await checker.readWarningsInPlace(files);
    if (found !== undefined) this.#update('check', found, [], undefined);
    await this.#refreshAnalysis();
    await this.#save();
  }

  /** Ends the warnings of the driver whose causes are no longer in the files in place. */
  async #refreshAnalysis(): Promise<void> {
    const { managedFiles, service } = this.#deps;
    const shown = [...managedFiles.warned].flatMap(({ record }) => record.value.warnings);
    if (!shown.some(({ source }) => source === 'analysis')) return;
    const { warnings } = (await service.reloader?.service.configuration?.predict([])) ?? {};
    if (warnings !== undefined) this.#update('analysis', distinctWarnings(warnings), [], undefined);
  }

  async onReconciled(batch: Batch, reports: readonly FileReport[]): Promise<void> {
    const { service, checker } = this.#deps;
    const written = reports.flatMap((report) => {
      if (report.swappedAtMs !== undefined) return report;
      // The process that has swapped a file of a journal has ended before it could attribute the warnings.
      const change = report.result.type === 'written' ? batch.all.get(report.file.dest) : undefined;
      return change === undefined ? [] : { ...report, change, revision: change.desired.revision };
    });
    const unchanged = reports.filter(({ result }) => result.type === 'unchanged');
    const checked = checker.takeWarnings(filesOf(reports), filesOf(written.length > 0 ? written : unchanged));
    const reloaded = batch.reloads.at(-1)?.warnings;
    const analyzed = batch.reloads.at(-1)?.analysisWarnings;
    const printed = [...(checked ?? []), ...(reloaded ?? []), ...(analyzed ?? [])];
    for (const file of filesOf(written)) {
      const { warnings, applied } = file.record.value;
      this.#set(
        file,
        remainingWarnings(warnings, applied?.sha256 ?? '', (name) => digestOf(name, batch.keys), printed),
      );
    }

    if (checked !== undefined) this.#update('check', checked, written, batch.keys);
    if (analyzed !== undefined) this.#update('analysis', analyzed, written, batch.keys);
    // A reload repeats the warnings of the check.
    const logged = reloaded?.filter(({ id }) => !this.#previous.get('check')?.has(id));
    if (logged !== undefined) {
      const before = this.#previous.get('reload');
      this.#update('reload', logged, written, batch.keys);
      // The output was cut off, so a warning that is missing from it may still exist. The earlier ones stay known, or
      // the next change would be blamed for them.
      if (batch.reloads.at(-1)?.mayLackWarnings === true) {
        if (before === undefined) this.#previous.delete('reload');
        else this.#previous.set('reload', new Map([...before, ...countsOf(logged)]));
      }
      const warnings = logged.slice(0, MAX_NEW_WARNINGS).map(({ id, count }) => ({ id, count }));
      for (const { dest, record } of filesOf(written))
        if (!isDeepStrictEqual(record.value.reloadWarnings, warnings))
          this.#write({ dest, type: 'ReloadWarned', warnings });
    }
    // `apply` has refreshed the warnings before staging. The new generation comes from the batch's own reload, whose
    // warnings were just read, so it needs no further check.
    if (batch.stagedAtMs !== undefined) this.#generation = service.generation;
    await this.#save();
  }

  /** `found` are all warnings of a check, a reload or an analysis, which has seen the `written` files. */
  #update(
    source: WarningSource,
    found: readonly FoundWarning[],
    written: readonly FileReport[],
    keys: Batch['keys'],
  ): void {
    const { managedFiles, sensitivity, listener } = this.#deps;
    const redact = ({ resource, dest }: ManagedFile, text: string, content?: Buffer): string =>
      sensitivity.outputRedactor(
        [resource, ...filesOf(written).map((file) => file.resource), ...managedFiles.resources],
        dest,
      )(
        text,
        firstPosition(text, [{ path: dest, dest, content, isPublic: !sensitivity.isSensitive(resource) }]),
      );
    const byId = new Map(found.map((warning) => [warning.id, warning]));
    for (const file of managedFiles.warned) {
      const printed = file.record.value.warnings.flatMap((shown) => {
        if (shown.source !== source) return shown;
        const current = byId.get(shown.id);
        if (current === undefined || current.count < shown.count) return [];
        // The first output after a start renews the text, because only the process that has redacted one can reveal it.
        return this.#previous.has(source) ? shown : { ...shown, text: redact(file, current.text) };
      });
      this.#set(file, printed);
    }

    const changed = written.map((report) => ({
      ...report,
      dest: report.file.dest,
      content: report.change?.desired.content,
    }));
    // An analysis has compared the files with their previous versions itself.
    const previous = source === 'analysis' ? undefined : this.#previous.get(source);
    for (const warning of newWarnings(found, previous, changed))
      for (const report of causesOf(warning, changed)) {
        const { file, revision } = report;
        if (isEmptyBackend(warning) && file.resource.mayBeEmpty) continue;
        const { warnings, applied } = file.record.value;
        const shown: ShownWarning = {
          id: warning.id,
          count: warning.count,
          text: redact(file, warning.text, report.content),
          source,
          service: file.resource.service?.id ?? '',
          revision,
          sha256: applied?.sha256 ?? '',
          keys: changedKeysOf(report).map((name) => ({ name, sha256: digestOf(name, keys) })),
        };
        this.#set(file, [...warnings, shown].slice(-MAX_NEW_WARNINGS));
        listener.onServiceWarning(file, shown);
      }
    this.#previous.set(source, countsOf(found));
  }

  #set({ dest, record }: ManagedFile, warnings: readonly ShownWarning[]): void {
    if (!isDeepStrictEqual(record.value.warnings, warnings)) this.#write({ dest, type: 'Warned', warnings });
  }

  #write(update: RecordUpdate): void {
    this.#deps.records.write([update]);
    this.#unsaved.push(update);
  }

  #save(): Promise<void> {
    return this.#deps.records.writeAhead(this.#unsaved.splice(0));
  }
}

function filesOf(reports: readonly FileReport[]): readonly ManagedFile[] {
  return reports.map(({ file }) => file);
}

/** Empty unless all keys of the change are known. A file that was behind its keys also gets earlier changes. */
function changedKeysOf({ file, dirty }: FileReport): readonly string[] {
  const { keys = [], count = 0 } = dirty?.cause ?? {};
  return count > keys.length || file.reason !== undefined ? [] : keys.map(({ key }) => key);
}

function digestOf(name: string, keys: Batch['keys']): string {
  const pair = keys?.get(name);
  return pair === undefined ? '' : hash('sha256', pair.value);
}
