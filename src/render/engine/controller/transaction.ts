import pLimit, { type LimitFunction } from 'p-limit';
import { messageOf } from '../../../lib/index.js';
import type { Clock, Log } from '../../../lib/io/index.js';
import type { Checker } from '../commands/checker.js';
import { type Reason, reasonOf } from '../core/reasons.js';
import type { Backups } from '../disk/backups.js';
import type { FileWriter, Staged } from '../disk/file-writer.js';
import type { FileNow, RenderFiles } from '../disk/files.js';
import type { Journal, JournalEntry, Journals } from '../disk/journal.js';
import { fingerprintOf, sha256 } from '../disk/observe.js';
import { DUE } from '../disk/record.js';
import type { Records } from '../disk/records.js';
import { type ManagedFile, reloaderOf } from '../file/managed-file.js';
import type { Replacement } from '../file/replacement.js';
import type { RenderOptions } from '../options.js';
import type { Reporter } from '../status/reporter.js';

/** Checks of one group that run at the same time. Thousands of them must leave room for those of other groups. */
const MAX_CHECKS = 16;

export interface TransactionDeps {
  readonly files: Pick<RenderFiles, 'version'>;
  readonly writer: FileWriter;
  readonly backups: Backups;
  readonly journals: Journals;
  readonly records: Records;
  readonly checker: Pick<Checker, 'check'>;
  readonly reporter: Reporter;
  readonly clock: Clock;
  readonly log: Log;
  readonly options: Pick<RenderOptions, 'syncOnly' | 'keepStage'>;
}

/**
 * One change of a group's files on disk: stage, begin, swap, then commit or roll back each file, and end. After `begin`
 * it lasts until `end` succeeds, if necessary in the next process.
 */
export class Transaction {
  readonly #deps: TransactionDeps;
  readonly #group: string;
  readonly #staged = new Map<string, Staged>();
  #limit: LimitFunction | undefined;
  #entries = new Map<string, JournalEntry>();
  /** Set while the journal may exist on disk. */
  #journal: Journal | undefined;

  /** `journal`: one that an earlier process has left. */
  constructor(group: string, journal: Journal | undefined, deps: TransactionDeps) {
    this.#deps = deps;
    this.#group = group;
    this.#journal = journal;
    this.#entries = new Map(journal?.entries.map((entry) => [entry.dest, entry]));
  }

  /** By destination. Empty before `begin`. */
  get entries(): ReadonlyMap<string, JournalEntry> {
    return this.#entries;
  }

  get hasJournal(): boolean {
    return this.#journal !== undefined;
  }

  /** Writes a temporary file, checks it unless `isChecked` is false, and backs up the destination. */
  async stage(replacement: Replacement, isChecked: boolean): Promise<void> {
    const { writer, backups, reporter } = this.#deps;
    const { file, resource, desired, observed } = replacement;
    const { dest } = file;
    const { content } = desired;
    if (content !== undefined) {
      const checked =
        isChecked && resource.checkCmd !== undefined
          ? await this.#limited(() => this.#check(replacement, content))
          : undefined;
      this.#staged.set(dest, checked ?? (await writer.stage(resource, observed, content)));
    }
    if (observed.file === undefined) return;
    const original =
      file.record.value.applied === undefined ? await backups.keepOriginal(dest, observed.file) : undefined;
    if (original !== undefined) reporter.onTakeover(resource, original);
    await backups.rotate(dest, observed.file, resource.backup);
  }

  /** Makes the journal durable, unless nothing follows the swap that a crash could prevent. */
  async begin(replacements: readonly Replacement[]): Promise<void> {
    this.#entries = new Map(replacements.map((replacement) => [replacement.file.dest, entryOf(replacement)]));
    if (!replacements.some(({ file }) => needsJournal(file))) return;
    // Otherwise the interruptions of an earlier reload would count against this one.
    const interrupted = replacements
      .map(({ file }) => file)
      .filter(({ record }) => record.value.dueReload?.interruptions);
    for (const file of interrupted) file.resetReload();
    await allEnded(interrupted.map(({ record }) => record.save()));
    this.#journal = { group: this.#group, entries: [...this.#entries.values()] };
    await this.#deps.journals.save(this.#journal);
  }

  /** Swaps all files at once, so that they differ in age as briefly as possible. Returns the failures. */
  async swap(
    replacements: readonly Replacement[],
    onSwapped: (replacement: Replacement) => void,
  ): Promise<ReadonlyMap<string, Reason>> {
    const { files, writer } = this.#deps;
    return failuresOf(replacements, async (replacement) => {
      const { file, observed } = replacement;
      const staged = this.#staged.get(file.dest);
      await (staged === undefined ? writer.remove(observed.path) : writer.swap(staged));
      this.#staged.delete(file.dest);
      onSwapped(replacement);
      const version = files.version(observed.path);
      await allEnded<unknown>([version, writer.sync(observed.path)]);
      file.drift.version = await version;
    });
  }

  /** Whether the earlier process has swapped all files. If so, that is durable now. */
  async isSwapped(): Promise<boolean> {
    const { writer } = this.#deps;
    const entries = [...this.#entries.values()];
    const swapped = await allEnded(entries.map((entry) => writer.isSwapped(entry)));
    if (entries.length === 0 || swapped.includes(false)) return false;
    await allEnded(entries.map(({ path }) => writer.sync(path)));
    return true;
  }

  /** Records the new version of a file as applied. */
  commit(dest: string): void {
    const entry = this.#entries.get(dest);
    if (entry === undefined) return;
    const record = this.#deps.records.of(dest);
    const made = record.value.made || entry.previous === undefined;
    record.update({ applied: entry.after, item: entry.item, made, rejection: undefined });
  }

  /** Restores as many of the files as possible, and fails unless that is all. An edit of a paused file stays. */
  async rollBack(dests: readonly string[], isPaused: (dest: string) => boolean): Promise<void> {
    const { writer, records, log } = this.#deps;
    const restore = async (entry: JournalEntry): Promise<void> => {
      const { dest, previous, found } = entry;
      const record = records.of(dest);
      // After a crash, the record may have been saved although the journal is still there.
      record.update({ applied: entry.before });
      // The next process finds the due reload of a new item only if its record names the item.
      record.update({ item: record.value.item ?? entry.item });
      const wasReplaced = await writer.restore(entry, isPaused(dest)).catch((error: unknown) => {
        log.error({ dest, error: messageOf(error) }, `the previous ${dest} can't be restored`);
        throw error;
      });
      // The rollback has dropped an edit, which the service may have read at the reload of another file.
      if (wasReplaced && fingerprintOf(previous) !== found)
        record.update({ dueReload: record.value.dueReload ?? DUE });
    };
    await allEnded(dests.flatMap((dest) => this.#entries.get(dest) ?? []).map(restore));
  }

  /** Removes the temporary files that weren't swapped in. */
  async discard(): Promise<void> {
    await Promise.all([...this.#staged.values()].map((staged) => this.#deps.writer.discard(staged)));
    this.#staged.clear();
  }

  /** Saves the records of the files, and then deletes the journal. Fails with `data_dir`, and can be repeated. */
  async end(): Promise<void> {
    const { records, journals } = this.#deps;
    if (this.#journal === undefined) return;
    await allEnded(this.#journal.entries.map(({ dest }) => records.of(dest).save()));
    await journals.delete(this.#journal);
    this.#journal = undefined;
  }

  #limited<T>(check: () => Promise<T>): Promise<T> {
    this.#limit ??= pLimit(MAX_CHECKS);
    return this.#limit(check);
  }

  /** Returns the staged file if the check has seen that itself, and undefined if it has seen a copy. */
  async #check(
    { file, resource, desired, observed }: Replacement,
    content: Buffer,
  ): Promise<Staged | undefined> {
    const { writer, checker, log, options } = this.#deps;
    const copy = await writer.copyForCheck(file.resource, observed, content);
    const staged = copy === undefined ? await writer.stage(file.resource, observed, content) : undefined;
    const path = copy?.path ?? staged?.temporary ?? '';
    try {
      await checker.check(file, path, content, desired.revision, resource);
    } catch (error) {
      if (options.keepStage) log.info({}, `Keeping staged file: ${path}`);
      else await (staged === undefined ? copy?.remove().catch(() => undefined) : writer.discard(staged));
      throw error;
    }
    await copy?.remove().catch(() => undefined);
    return staged;
  }
}

/** Like `Promise.all`, but fails only when all have ended, so that no write outlasts its step. */
async function allEnded<T>(tasks: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(tasks);
  return Promise.all(tasks);
}

/** Runs a task for all replacements at once, and returns the reasons of those for which it has failed. */
export async function failuresOf(
  replacements: readonly Replacement[],
  task: (replacement: Replacement) => Promise<void>,
): Promise<ReadonlyMap<string, Reason>> {
  const failures = new Map<string, Reason>();
  await Promise.all(
    replacements.map((replacement) =>
      task(replacement).catch((error: unknown) => failures.set(replacement.file.dest, reasonOf(error))),
    ),
  );
  return failures;
}

/**
 * The content that the service of a file runs with; undefined if that isn't known. It isn't the file in place if
 * somebody has edited that: the service may never have read the edit.
 */
export function loadedContent(
  { record, loadedContent: last }: ManagedFile,
  inPlace: FileNow | undefined,
): Buffer | undefined {
  const { applied } = record.value;
  // Before the first swap, it is whatever was there.
  if (applied === undefined) return inPlace?.content;
  return [inPlace?.content, last].find(
    (content) => content !== undefined && sha256(content) === applied.sha256,
  );
}

/** Whether nothing has shown that the service has read its `loadedContent`. It may have been edited without a reload. */
export function isLoadAssumed({ record }: ManagedFile): boolean {
  const { applied, service } = record.value;
  return (
    applied === undefined || service === undefined || (service.restored ?? service).status === 'unverified'
  );
}

function entryOf({ file, change, desired, observed }: Replacement): JournalEntry {
  const { dest, stageDir, inPlace, backup, item } = file.resource;
  const found = observed.file;
  const content = file.loadedContent === undefined ? undefined : loadedContent(file, found);
  return {
    dest,
    path: observed.path,
    stageDir,
    inPlace,
    backup,
    found: fingerprintOf(found),
    previous: found && {
      content: content ?? found.content,
      mode: found.mode,
      uid: found.uid,
      gid: found.gid,
    },
    before: file.record.value.applied,
    after: desired.version,
    item,
    digest: change.digest,
    restoreOnFailure: change.restoreOnFailure,
  };
}

/** A file that was made for an item must be recorded as such, or it would never be removed. */
function needsJournal({ resource }: ManagedFile): boolean {
  const { verifyCmd, groupName, item } = resource;
  return (reloaderOf(resource) ?? verifyCmd ?? groupName ?? item) !== undefined;
}
