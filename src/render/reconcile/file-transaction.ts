import pLimit, { type LimitFunction } from 'p-limit';
import { messageOf } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { hasNewService, hasSameWords, type ManagedFile, reloaderOf } from '../desired/index.ts';
import {
  type Backups,
  type FileNow,
  type FileWriter,
  fingerprintOf,
  type Journal,
  type JournalEntry,
  type Journals,
  type Locks,
  type RenderFiles,
  type Staged,
  sha256,
} from '../disk/index.ts';
import { type CommandRecord, type Reason, ReasonError, reasonOf } from '../model/index.ts';
import type { Change } from './change.ts';
import type { Checker } from './commands/checker.ts';
import { type ReconcileListener, setWarning } from './listener.ts';

/** Checks of one group that run at the same time. Thousands of them must leave room for those of other groups. */
const MAX_CHECKS = 16;

type OnChecked = (command: CommandRecord | undefined) => void;

export interface FileTransactionDeps {
  readonly files: RenderFiles;
  readonly locks: Locks;
  readonly writer: FileWriter;
  readonly backups: Backups;
  readonly journals: Journals;
  readonly checker: Pick<Checker, 'check'>;
  readonly listener: Pick<ReconcileListener, 'onTakeover' | 'onWarning'>;
  readonly log: Log;
  /** With --keep-stage-file, a staged file that fails its check is kept for inspection. */
  readonly keepsStage: boolean;
  /** Whether an edit is copied only if it was made during the change, or is an emergency edit. */
  readonly dropsEarlierEdits?: boolean | undefined;
}

/**
 * One change of a group's files on disk: stage, begin, swap, perhaps roll back, and end. After `begin`
 * it lasts until `end` succeeds, if necessary in the next process.
 */
export class FileTransaction {
  readonly #deps: FileTransactionDeps;
  readonly #group: string;
  readonly #staged = new Map<string, Staged>();
  /** By destination: the copies of the edits that the swap overwrites. */
  readonly #edits = new Map<string, string>();
  /** By destination: the copies of previous versions, until the journal has them. */
  readonly #copies = new Map<string, string>();
  #limit: LimitFunction | undefined;
  readonly #entries: Map<string, JournalEntry>;
  /** Set while the journal may exist on disk. */
  #journal: Journal | undefined;

  /** `journal`: one that an earlier process has left. */
  constructor(group: string, journal: Journal | undefined, deps: FileTransactionDeps) {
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

  /** Writes a temporary file, checks it if there is an `onChecked` for the result, backs up the destination, and secures the way back. */
  async stage(change: Change, onChecked: OnChecked | undefined): Promise<void> {
    const { locks, writer } = this.#deps;
    const { file, resource, desired, observed } = change;
    const { dest } = file;
    const { content } = desired;
    // Lock the destination again, because its directory may have been created since the first attempt.
    await locks.lock(dest);
    if (content !== undefined) {
      const checked =
        onChecked !== undefined && resource.checkCmd !== undefined
          ? await this.#limited(() => this.#check(change, content, onChecked))
          : undefined;
      this.#staged.set(dest, checked ?? (await writer.stage(resource, observed, content)));
    }
    await this.#backUp(change);
    if (!mayBeRejected(change)) return;
    const { stageDir, inPlace } = resource;
    const next = content && { content, mode: observed.wanted.mode };
    const copy = await writer.secure({ path: observed.path, stageDir, inPlace }, previousOf(change), next);
    if (copy !== undefined) this.#copies.set(dest, copy);
  }

  /** Copies the edit that the swap would overwrite. Looks at the file again, since it may have been edited during the checks. */
  async keepEdit({ file, observed, desired }: Change): Promise<void> {
    const { files, backups } = this.#deps;
    const isAsObserved =
      observed.version !== 'unknown' && (await files.version(file.dest)) === observed.version;
    const found = isAsObserved ? observed.file : await files.read(observed.path);
    // Without a record, the file that the evaluation has found isn't an edit. `#backUp` has kept it as the original.
    const { keptEdit } = file.record.value;
    const applied = this.#deps.dropsEarlierEdits && !keptEdit ? undefined : file.record.value.applied;
    const expected = applied?.sha256 ?? sha256(observed.file?.content);
    if (found === undefined || sha256(found.content) === expected) return;
    const path = await backups.keepEdit(file.dest, found);
    // Nothing is lost if the keys have got the same change as an emergency edit.
    const isInKeys =
      file.record.value.endedEdit !== '' &&
      desired.content !== undefined &&
      hasSameWords(found.content, desired.content);
    const isPackaged = file.emergencyEdit.isPackaged(sha256(found.content), found.modifiedAtMs);
    if (path !== undefined && !isInKeys && !isPackaged) this.#edits.set(file.dest, path);
  }

  /** Makes the journal durable, unless nothing follows the swap that a crash could prevent. */
  async begin(changes: readonly Change[]): Promise<void> {
    for (const change of changes) {
      const { dest } = change.file;
      this.#entries.set(dest, entryOf(change, this.#copies.get(dest)));
      this.#copies.delete(dest);
    }
    // After a crash, the next daemon would keep this write as an emergency edit, because the file differs from its record.
    const mayPassForEdit = changes.some(({ file }) => file.record.value.applied);
    if (!mayPassForEdit && !changes.some(needsJournal)) return;
    this.#journal = { group: this.#group, entries: [...this.#entries.values()] };
    await this.#deps.journals.save(this.#journal);
  }

  /** Swaps all files at once, so that they differ in age as briefly as possible. Returns the failures. */
  async swap(
    changes: readonly Change[],
    onSwapped: (change: Change) => void,
  ): Promise<ReadonlyMap<string, Reason>> {
    const { writer, listener } = this.#deps;
    return failuresOf(changes, async (change) => {
      const { file, observed } = change;
      const staged = this.#staged.get(file.dest);
      await (staged === undefined ? writer.remove(observed.path) : writer.swap(staged)).finally(() =>
        file.destination.invalidate(),
      );
      this.#staged.delete(file.dest);
      const path = this.#edits.get(file.dest);
      setWarning(file, 'edit', path === undefined ? undefined : { code: 'EditOverwritten', path }, listener);
      onSwapped(change);
      await writer.sync(observed.path);
    });
  }

  /**
   * Locks the files of the journal that an earlier process has left, and removes what it has staged for them. If the
   * journal is damaged, restores those of `managedFiles` that have a copy.
   */
  async takeOver(managedFiles: Iterable<ManagedFile>): Promise<void> {
    const { locks, writer } = this.#deps;
    for (const entry of this.#entries.values()) {
      await locks.lock(entry.dest);
      await writer.removeStale(entry);
    }
    if (this.#entries.size > 0) return;
    for (const { dest, resource, record, destination } of managedFiles) {
      await locks.lock(dest);
      await writer.recover(resource, record.value.applied?.sha256);
      destination.invalidate();
    }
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

  /** Restores as many of the files as possible, and fails unless that is all. An edit of a paused file stays. */
  async rollBack(entries: readonly JournalEntry[], isPaused: (dest: string) => boolean): Promise<void> {
    const { writer, log } = this.#deps;
    const restore = (entry: JournalEntry): Promise<void> =>
      writer.restore(entry, isPaused(entry.dest)).catch((error: unknown) => {
        log.error(
          { dest: entry.dest, error: messageOf(error) },
          `the previous ${entry.dest} can't be restored`,
        );
        throw error;
      });
    await allEnded(entries.map(restore));
  }

  /** Removes the temporary files that weren't swapped in, and their copies, except for the destinations in `kept`. */
  async discard(kept: ReadonlySet<string> = new Set()): Promise<void> {
    const { writer } = this.#deps;
    await Promise.all([
      ...takeExcept(this.#staged, kept).map((staged) => writer.discard(staged)),
      ...takeExcept(this.#copies, kept).map((copy) => writer.release(copy)),
    ]);
  }

  /** Deletes the journal, unless a record of its files is among the `unsaved` ones. Fails then, and can be repeated. */
  async end(unsaved: ReadonlyMap<string, Reason>): Promise<void> {
    if (this.#journal === undefined) return;
    const [failure] = this.#journal.entries.flatMap(({ dest }) => unsaved.get(dest) ?? []);
    if (failure !== undefined) throw new ReasonError(failure);
    await this.#deps.journals.delete(this.#journal);
    this.#journal = undefined;
  }

  async #backUp({ file, resource, observed, desired }: Change): Promise<void> {
    const { backups, listener } = this.#deps;
    const { dest } = file;
    if (observed.file === undefined) return;
    // No backup of a private file is more open than the file that replaces it.
    const allowed = desired.version.secrecy === 'private' ? observed.wanted.mode | 0o700 : 0o7777;
    const copy = { ...observed.file, mode: observed.file.mode & allowed };
    const original =
      file.record.value.applied === undefined ? await backups.keepOriginal(dest, copy) : undefined;
    if (original !== undefined) listener.onTakeover(resource, original);
    await backups.rotate(dest, copy, resource.backup);
  }

  #limited<T>(check: () => Promise<T>): Promise<T> {
    this.#limit ??= pLimit(MAX_CHECKS);
    return this.#limit(check);
  }

  /** Returns the staged file if the check has seen that itself, and undefined if it has seen a copy. */
  async #check(change: Change, content: Buffer, onChecked: OnChecked): Promise<Staged | undefined> {
    const { file, resource, desired, observed, isForced } = change;
    const { writer, checker, log, keepsStage } = this.#deps;
    const copy = await writer.copyForCheck(file.resource, observed, content);
    const staged = copy === undefined ? await writer.stageFile(file.resource, observed, content) : undefined;
    const path = copy?.path ?? staged?.temporary ?? '';
    try {
      const checked = await checker.check(file, path, content, desired.revision, resource);
      const failure = checked.result === 'failed' ? checked.reason : undefined;
      // A check that doesn't name the staged file sees the previous one. If that is broken, the check would keep its
      // correction out for ever. So if the failure names the destination, or an operator insists, the check is repeated
      // after the swap instead. Any other failure keeps the new file out.
      change.recheckCmd = failure && (checked.namesPrevious || isForced) ? resource.blindCheckCmd : undefined;
      onChecked(change.recheckCmd === undefined ? checked.command : undefined);
      if (failure !== undefined && change.recheckCmd === undefined) throw new ReasonError(failure);
    } catch (error) {
      if (keepsStage) log.info({}, `Keeping staged file: ${path}`);
      else await (staged === undefined ? copy?.remove().catch(() => undefined) : writer.discard(staged));
      throw error;
    }
    await copy?.remove().catch(() => undefined);
    return staged;
  }
}

/** Deletes and returns the values of all other keys than the `kept` ones. */
function takeExcept<T>(map: Map<string, T>, kept: ReadonlySet<string>): T[] {
  const taken = [...map].filter(([key]) => !kept.has(key));
  for (const [key] of taken) map.delete(key);
  return taken.map(([, value]) => value);
}

/** Like `Promise.all`, but fails only when all have ended, so that no write outlasts its step. */
async function allEnded<T>(tasks: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(tasks);
  return Promise.all(tasks);
}

/** Runs a task for all changes at once, and returns the reasons of those for which it has failed. */
export async function failuresOf(
  changes: readonly Change[],
  task: (change: Change) => Promise<void>,
): Promise<ReadonlyMap<string, Reason>> {
  const failures = new Map<string, Reason>();
  await Promise.all(
    changes.map((change) =>
      task(change).catch((error: unknown) => failures.set(change.file.dest, reasonOf(error))),
    ),
  );
  return failures;
}

/** The content of the applied version; undefined if somebody has replaced it, and this process hasn't written it. */
export function appliedContent(
  { record, appliedContent: last }: ManagedFile,
  inPlace: FileNow | undefined,
): Buffer | undefined {
  const { applied } = record.value;
  // Before the first swap, whatever is at the destination counts as applied.
  if (applied === undefined) return inPlace?.content;
  return [inPlace?.content, last].find(
    (content) => content !== undefined && sha256(content) === applied.sha256,
  );
}

/**
 * Whether nothing shows that the service runs with the applied content, so that no runtime update can start from it.
 * A file that has been written to counts too: a reload that is still in progress may have read other content.
 */
export function isLoadAssumed({ file, observed }: Pick<Change, 'file' | 'observed'>): boolean {
  const { applied, loaded, service, notInEffect } = file.record.value;
  const isProven =
    service !== undefined && (service.restored ?? service).status !== 'unverified' && !notInEffect;
  const isKnown = loaded?.is === 'Known' && loaded.stat === observed.version;
  return applied === undefined || !isKnown || !isProven || hasNewService(file.resource, applied);
}

/**
 * What a rollback puts back. If the file was edited by hand, that is the applied content, provided that this process
 * still has it: the edit has passed no check, and the service would be reloaded with it. That content may
 * be secret, so it gets the wanted mode and owner instead of the edit's.
 */
function previousOf({ file, observed: { file: found, wanted } }: Change): JournalEntry['previous'] {
  if (found === undefined) return undefined;
  const content = (file.appliedContent && appliedContent(file, found)) ?? found.content;
  const { mode, uid = found.uid, gid = found.gid } = content === found.content ? found : wanted;
  return { content, mode, uid, gid };
}

function entryOf(change: Change, copy: string | undefined): JournalEntry {
  const { file, desired, observed } = change;
  const { dest, stageDir, inPlace, item } = file.resource;
  return {
    dest,
    path: observed.path,
    stageDir,
    inPlace,
    found: fingerprintOf(observed.file),
    previous: previousOf(change),
    copy,
    before: file.record.value.applied,
    after: desired.version,
    item,
    digest: change.digest,
    restoreOnFailure: change.restoreOnFailure,
  };
}

/** Whether something after the swap can ask for a rollback: a reload, a verification, or another file of its group. */
function mayBeRejected(change: Change): boolean {
  const { resource, restoreOnFailure, recheckCmd } = change;
  return (
    needsJournal(change) &&
    (restoreOnFailure || (recheckCmd ?? resource.verifyCmd ?? resource.groupName) !== undefined)
  );
}

/**
 * Whether a crash after the swap could leave something undone: a reload, a verification, the rest of a `[[group]]`, or
 * the record of an item, without which its file would never be removed.
 */
function needsJournal({ file: { resource }, recheckCmd }: Change): boolean {
  const { verifyCmd, groupName, item } = resource;
  return (reloaderOf(resource) ?? recheckCmd ?? verifyCmd ?? groupName ?? item) !== undefined;
}
