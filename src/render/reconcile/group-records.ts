import type { Clock, Log } from '../../lib/io/index.ts';
import { reloaderOf } from '../desired/index.ts';
import type { Records } from '../disk/index.ts';
import {
  describeReason,
  destsOf,
  type Reason,
  type RecordUpdate,
  reasonOf,
  updated,
} from '../model/index.ts';
import type { GroupFiles } from './group-files.ts';

export interface GroupRecordsDeps {
  readonly records: Pick<Records, 'of'>;
  readonly clock: Clock;
  readonly log: Log;
}

/** The only writer of the records of a reload group's files. */
export class GroupRecords {
  readonly #managedFiles: GroupFiles;
  readonly #deps: GroupRecordsDeps;
  /** The destinations whose records have changed since they were last saved. */
  readonly #unsaved = new Set<string>();

  constructor(managedFiles: GroupFiles, deps: GroupRecordsDeps) {
    this.#managedFiles = managedFiles;
    this.#deps = deps;
  }

  /** Reads the records of files that a journal names, which may no longer be declared. */
  async load(dests: readonly string[]): Promise<void> {
    await Promise.all(dests.map((dest) => this.#deps.records.of(dest).load()));
  }

  /** Changes records in memory. {@link saveAll} makes them durable at the end of a reconcile. */
  write(updates: readonly RecordUpdate[]): void {
    const { records, clock } = this.#deps;
    for (const update of updates) {
      const file = this.#managedFiles.get(update.dest);
      const record = records.of(update.dest);
      // A file of a journal that is no longer declared keeps its due reload, in case it comes back.
      record.set(updated(record.value, update, file === undefined ? '' : reloaderOf(file.resource)));
      if (file !== undefined) this.#managedFiles.refresh(file, clock.wallMs());
      if (record.isUnsaved) this.#unsaved.add(update.dest);
    }
  }

  /** Changes records and saves them at once, before a step that may end confetd. A failure is only logged. */
  async writeAhead(updates: readonly RecordUpdate[], journaled: Journaled = NONE): Promise<void> {
    this.write(updates);
    this.#warn(await this.#save(destsOf(updates), journaled));
  }

  /** Saves the records that a look has changed after a reconcile has saved its own. A failure is only logged. */
  async saveChanged(files: Iterable<{ readonly dest: string }>): Promise<void> {
    const dests =
      this.#unsaved.size === 0 ? [] : destsOf([...files]).filter((dest) => this.#unsaved.has(dest));
    if (dests.length > 0) this.#warn(await this.#save(dests, NONE));
  }

  /** Saves all records that have changed, and returns the failures. The next call tries those again. */
  saveAll(journaled: Journaled): Promise<ReadonlyMap<string, Reason>> {
    return this.#save([...this.#unsaved], journaled);
  }

  #warn(failures: ReadonlyMap<string, Reason>): void {
    for (const [dest, reason] of failures)
      this.#deps.log.warn({ dest }, `${describeReason(reason, dest)}: going on anyway`);
  }

  async #save(dests: readonly string[], journaled: Journaled): Promise<ReadonlyMap<string, Reason>> {
    const failures = new Map<string, Reason>();
    const save = async (dest: string): Promise<void> => {
      this.#unsaved.delete(dest);
      // The record of a file that has left the group belongs to another group, or has been released.
      if (this.#managedFiles.get(dest) === undefined && !journaled.has(dest)) return;
      try {
        await this.#deps.records.of(dest).save();
      } catch (error) {
        this.#unsaved.add(dest);
        failures.set(dest, reasonOf(error));
      }
    };
    await Promise.all(dests.map(save));
    return failures;
  }
}

/** The destinations in the group's journal. Their records are saved even if conf.d no longer declares them. */
type Journaled = Pick<ReadonlySet<string>, 'has'>;
const NONE: Journaled = new Set();
