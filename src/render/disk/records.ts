import { isDeepStrictEqual } from 'node:util';
import { ConfetdError, Mutex, messageOf, refuseNewerFormat, versionOf } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { fieldsOf, isRecord, parseJson } from '../../lib/text/index.ts';
import { type FileRecord, OUTDATED } from '../model/index.ts';
import { EMPTY_RECORD, parseRecord, SAVED_FIELDS, unreadableFields } from './record.ts';
import { isNameOfId, nameOf, type StateDirectory } from './state-directory.ts';

const FORMAT = 5;
/**
 * Version 3 is migrated by `parseRecord`, and lacks optional fields such as `secrecy`, `isCreated`, `unfilteredCount` and
 * `unprovenBackends`. Version 4 lacks `root`, `itemFilter`, `declaration`, `isLeftBehind` and the digest of a kept edit.
 */
const READABLE: readonly unknown[] = [3, 4, FORMAT];
const EXTENSION = '.json';
/** Number of records that are read in one turn of the event loop. */
const SLICE = 256;

export interface RecordDeps {
  readonly directory: StateDirectory;
  readonly clock: Pick<Clock, 'yield'>;
  readonly log: Log;
  /** Called when a record gets another value. */
  readonly onChange?: () => void;
}

/** A record without `set`. Only the reload group of the file may change its record. */
export type ReadonlyRecord = Pick<StoredRecord, 'dest' | 'value' | 'load' | 'save'>;

/** The record of one destination: its current value, and the JSON file in which it is saved. */
export class StoredRecord {
  readonly dest: string;
  readonly #deps: RecordDeps;
  readonly #writing = new Mutex();
  #name: string | undefined;
  #value = EMPTY_RECORD;
  /** The value that is on disk; undefined until the file has been read. */
  #saved: FileRecord | undefined;

  constructor(dest: string, deps: RecordDeps) {
    this.dest = dest;
    this.#deps = deps;
  }

  get value(): FileRecord {
    return this.#value;
  }

  /** Whether {@link save} would write anything. */
  get isUnsaved(): boolean {
    const [saved, value] = [this.#saved, this.#value];
    if (saved === undefined || saved === value) return false;
    // Compare field by field, which is fast because most fields are the same object. A scan does this for every file.
    return SAVED_FIELDS.some((field) => {
      const [before, after] = [durable(saved, field), durable(value, field)];
      return before !== after && !isDeepStrictEqual(before, after);
    });
  }

  /** Changes the value in memory. */
  set(value: FileRecord): void {
    this.#value = value;
    this.#deps.onChange?.();
    // An equal value takes the place of the saved one, so that the next comparison finds the same objects.
    if (this.#saved !== undefined && !this.isUnsaved) this.#saved = value;
  }

  /**
   * Reads the file, unless that has succeeded before. If it is damaged, a reload counts as due. Fails with `data_dir` if
   * it can't be read, or was written by a newer version: the age of the destination is unknown then.
   */
  async load(): Promise<void> {
    if (this.#saved !== undefined) return;
    const { directory } = this.#deps;
    const text = await directory.readText(this.name).catch((cause: unknown) => {
      throw new ConfetdError('data_dir', `can't read the state of ${this.dest}: ${messageOf(cause)}`, {
        cause,
      });
    });
    if (text === undefined) this.#saved ??= this.#value;
    else this.restore(parseJson(text));
  }

  /** Like {@link load}, for the parsed content of the file. */
  restore(json: unknown): void {
    if (this.#saved !== undefined) return;
    const path = this.#deps.directory.pathOf(this.name);
    refuseNewerFormat(path, versionOf(json), FORMAT);
    if (isRecord(json) && READABLE.includes(json.version)) {
      this.#value = parseRecord(json);
      this.#saved = this.#value;
      const fields = unreadableFields(json, this.#value);
      if (fields.length > 0)
        this.#deps.log.warn(
          { path, dest: this.dest },
          `parts of the state of ${this.dest} are ignored, because they are damaged, or of another version of confetd: ${fields.join(', ')}`,
        );
      return;
    }
    this.#deps.log.warn({ path, dest: this.dest }, 'render state is damaged: reloading once more');
    this.#saved = EMPTY_RECORD;
    this.#value = { ...EMPTY_RECORD, loaded: OUTDATED };
  }

  /** Makes the value durable. A record that couldn't be loaded is never overwritten. Fails with `data_dir`. */
  save(): Promise<void> {
    return this.#writing.run(async () => {
      const value = this.#value;
      if (!this.isUnsaved) return;
      const { dest } = this;
      const json = JSON.stringify({ version: FORMAT, dest, ...value });
      await this.#deps.directory.saveText(this.name, `${json}\n`).catch((cause: unknown) => {
        throw new ConfetdError('data_dir', `can't save the state of ${dest}: ${messageOf(cause)}`, { cause });
      });
      this.#saved = value;
    });
  }

  delete(): Promise<void> {
    this.set(EMPTY_RECORD);
    this.#saved = EMPTY_RECORD;
    return this.#writing.run(() => this.#deps.directory.remove(this.name));
  }

  /** The name of its file in the state directory. */
  get name(): string {
    this.#name ??= nameOf(this.dest, EXTENSION);
    return this.#name;
  }
}

/**
 * The part of a field that is worth a write. An older generation costs at most a reload, and what is known about a file
 * that confetd has never applied is found again.
 */
function durable(record: FileRecord, field: keyof FileRecord): unknown {
  const { applied, loaded } = record;
  return field === 'loaded' && loaded?.is === 'Known' ? applied && loaded.stat : record[field];
}

/** The records of all destinations. */
export class Records {
  readonly #deps: RecordDeps;
  readonly #byDest = new Map<string, StoredRecord>();

  constructor(deps: RecordDeps) {
    this.#deps = deps;
  }

  /** Always returns the same object for a destination, until it is released. The caller must load it. */
  of(dest: string): StoredRecord {
    return this.#byDest.getOrInsertComputed(dest, () => new StoredRecord(dest, this.#deps));
  }

  /** Without a state directory, the record of an applied file stays in memory, in case the file is declared again. */
  release(dest: string): void {
    if (this.#deps.directory.path !== undefined || this.#byDest.get(dest)?.value.applied === undefined)
      this.#byDest.delete(dest);
  }

  /** Loads the records of all files that were created for items, in no particular order. Unreadable ones are omitted. */
  ofItems(): Promise<readonly StoredRecord[]> {
    return this.#loadEach((name) => this.#loadItem(name));
  }

  /** The records of all destinations. Those of the `declared` ones aren't loaded yet. Unreadable ones are omitted. */
  async all(declared: Iterable<string>): Promise<readonly StoredRecord[]> {
    for (const dest of declared) this.of(dest);
    const known = new Set([...this.#byDest.values()].map(({ name }) => name));
    await this.#loadEach(async (name) => (known.has(name) ? undefined : await this.#loadOther(name)));
    return [...this.#byDest.values()];
  }

  async #loadEach(
    load: (name: string) => Promise<StoredRecord | undefined>,
  ): Promise<readonly StoredRecord[]> {
    const { directory, clock } = this.#deps;
    const found: StoredRecord[] = [];
    const names = (await directory.list(EXTENSION)).filter(isNameOfId);
    for (let start = 0; start < names.length; start += SLICE) {
      if (start > 0) await clock.yield();
      // Files that are read together share the checks of their directory.
      const records = await Promise.all(names.slice(start, start + SLICE).map(load));
      found.push(...records.filter((record) => record !== undefined));
    }
    return found;
  }

  /** A record that can't be read gets no warning, since most of these belong to resources that were removed. */
  async #loadOther(name: string): Promise<StoredRecord | undefined> {
    const text = await this.#deps.directory.readText(name).catch(() => undefined);
    const json = fieldsOf(parseJson(text ?? ''));
    if (!READABLE.includes(json.version) || typeof json.dest !== 'string') return undefined;
    const record = this.of(json.dest);
    record.restore(json);
    return record;
  }

  /**
   * Loads a record if it belongs to an item. Only warns if that fails, so that one unreadable record doesn't keep the other
   * items from being rendered.
   */
  async #loadItem(name: string): Promise<StoredRecord | undefined> {
    const { directory, log } = this.#deps;
    try {
      const text = await directory.readText(name);
      if (text === undefined) return undefined;
      const json = fieldsOf(parseJson(text));
      refuseNewerFormat('it', versionOf(json), FORMAT);
      const isReadable = READABLE.includes(json.version);
      if (isReadable && json.item === undefined) return undefined;
      // No file is removed on the basis of a damaged record.
      if (!isReadable || !isRecord(json.item) || typeof json.dest !== 'string')
        throw new Error('it is damaged');
      const record = this.of(json.dest);
      record.restore(json);
      return record;
    } catch (error) {
      const path = directory.pathOf(name);
      log.warn(
        { path },
        `can't read ${path}: ${messageOf(error)}: if it belongs to a deleted item of a for_each, remove it and that item's file by hand`,
      );
      return undefined;
    }
  }
}
