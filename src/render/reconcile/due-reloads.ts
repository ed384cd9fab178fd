import { messageOf } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import type { ManagedFile } from '../desired/index.ts';
import { type FileWriter, type JournalEntry, sha256 } from '../disk/index.ts';
import type { StateKind } from '../model/index.ts';
import type { Batch } from './batch.ts';
import type { GroupFiles } from './group-files.ts';

/**
 * Passes due reloads on to the next process, which may have another state directory or none. That process would find the
 * files as desired, and reload nothing. So at the exit, each file gets a mark, which stays until a reload has succeeded.
 * Where no state directory can be written, the file goes back to what its service has last loaded instead, if possible.
 */
export class DueReloads {
  readonly #writer: FileWriter;
  readonly #log: Log;
  readonly #stateKind: StateKind;
  /** The files that wait for a reload, each with its first swap since the last successful one if that is to be undone. */
  readonly #due = new Map<ManagedFile, JournalEntry | undefined>();

  constructor(writer: FileWriter, log: Log, stateKind: StateKind) {
    this.#stateKind = stateKind;
    this.#writer = writer;
    this.#log = log;
  }

  async onReconciled(batch: Batch, managedFiles: GroupFiles, isEvaluated: boolean): Promise<void> {
    const { entries, hasJournal } = batch.transaction;
    // No record shows a reload that the exit has interrupted: only its journal does.
    const interrupted = hasJournal ? [...entries.keys()].flatMap((dest) => managedFiles.get(dest) ?? []) : [];
    const outdated = [...managedFiles.unloaded].filter((file) => file.outdated?.isOnlySignalled === false);
    const due = new Set([...outdated, ...interrupted]);
    for (const file of this.#due.keys())
      if (managedFiles.get(file.dest) === file && !due.has(file)) this.#due.delete(file);
    for (const file of due)
      if (!this.#due.has(file)) this.#due.set(file, this.#restores ? entries.get(file.dest) : undefined);
    // An evaluation that was cut short hasn't recorded what the marks say.
    if (!isEvaluated && !batch.hasReloaded) return;
    for (const dest of this.#writer.reloadMarks.keys()) {
      const file = managedFiles.get(dest);
      if (file?.takeover.isDone && !due.has(file)) await this.#writer.removeReloadMark(dest);
    }
  }

  /** Must be called after the last reconcile. Never rejects. */
  async handOver(): Promise<void> {
    if (this.#stateKind === 'none') return;
    for (const [file, swap] of this.#due) {
      const { dest, resource } = file;
      // The next process doesn't know a deleted item, so its restored file or its mark would stay for ever.
      if (resource.absent) continue;
      try {
        if (!(await this.#restore(file, swap))) await this.#writer.markReloadDue(resource);
      } catch (error) {
        // With a state directory, the record has the due reload too.
        const level = this.#restores ? 'error' : 'debug';
        this.#log[level]({ dest }, `the next run may not repeat the reload for ${dest}: ${messageOf(error)}`);
      }
    }
  }

  get #restores(): boolean {
    return this.#stateKind === 'unavailable';
  }

  /** False if the file is new, has been edited, or has its old content already. */
  async #restore({ record }: ManagedFile, swap: JournalEntry | undefined): Promise<boolean> {
    const after = record.value.applied;
    if (swap?.previous === undefined || after === undefined) return false;
    const entry = { ...swap, after, copy: undefined };
    if (sha256(swap.previous.content) === after.sha256 || !(await this.#writer.isSwapped(entry)))
      return false;
    await this.#writer.restore(entry, true);
    return true;
  }
}
