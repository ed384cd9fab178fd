import { hash } from 'node:crypto';
import { join } from 'node:path';
import * as v from 'valibot';
import { ConfetdError, messageOf, systemCode } from '../../../lib/index.js';
import type { Clock, Log } from '../../../lib/io/index.js';
import { isRecord, parseJson } from '../../../lib/text/index.js';
import { text } from '../target/json.js';
import { type DestinationState, fromJson, newState } from '../target/record.js';
import type { FileNow, RenderFiles } from './files.js';

/** Stores the state of each destination in a JSON file. Without a directory, no state outlives the process. */
export class StateDirectory {
  readonly #files: RenderFiles;
  /** Undefined if no state outlives the process. */
  readonly directory: string | undefined;
  readonly #log: Log;
  readonly #clock: Clock;
  /** Names of the previous files left behind by earlier processes. */
  readonly #left = new Set<string>();
  /** Shared by all writes that found the directory missing. */
  #restoring: Promise<void> | undefined;

  constructor(files: RenderFiles, directory: string | undefined, log: Log, clock: Clock) {
    this.#files = files;
    this.directory = directory;
    this.#log = log;
    this.#clock = clock;
  }

  /** Creates the directory, and removes incomplete files left by a crash. */
  async open(): Promise<void> {
    const { directory } = this;
    if (directory === undefined) return;
    try {
      await this.#files.makeDirectory(directory, 0o700);
    } catch (error) {
      throw new ConfetdError(
        'data_dir',
        `the state directory ${directory} can't be used: ${messageOf(error)}: check its owner, mode and free space`,
        { cause: error },
      );
    }
    for (const name of await this.#files.list(directory)) {
      if (name.endsWith('.tmp')) await this.#remove(name);
      else if (name.endsWith('.former')) this.#left.add(name);
    }
  }

  /**
   * Returns the state of a destination, or a new one. If the saved state is damaged, a reload counts as pending; if
   * it was written by a newer version, this fails with a `data_dir` error. Removes the previous file if it is no
   * longer needed.
   */
  async load(dest: string): Promise<DestinationState> {
    const state = await this.#load(dest);
    const former = nameOf(dest, 'former');
    if (this.#left.delete(former) && typeof state.swap?.former !== 'object') await this.#remove(former);
    return state;
  }

  async #load(dest: string): Promise<DestinationState> {
    if (this.directory === undefined) return newState(dest);
    const path = join(this.directory, nameOf(dest, 'json'));
    const file = await this.#read(nameOf(dest, 'json'));
    if (file === undefined) return newState(dest);
    let parsed: unknown;
    try {
      parsed = JSON.parse(file.content.toString('utf8'));
    } catch (error) {
      this.#log.warn({ path, dest, error: messageOf(error) }, 'render state is damaged: reloading once more');
    }
    if (!isRecord(parsed)) return { ...newState(dest), reload: 'pending' };
    if (parsed.version !== 1) {
      throw new ConfetdError(
        'data_dir',
        `${path} has version ${String(parsed.version)}, but this confetd supports version 1: run a newer confetd, or remove the file`,
      );
    }
    return fromJson(dest, parsed);
  }

  /** Whether a copy of the state was put back that had been saved before the last change of the destination. */
  async isOldCopy({ dest, savedAtMs }: DestinationState, { changedAtMs }: FileNow): Promise<boolean> {
    const file = await this.#read(nameOf(dest, 'json'));
    return file !== undefined && savedAtMs < changedAtMs && changedAtMs < file.changedAtMs;
  }

  /** Replaces the state durably. Must not be called concurrently for the same destination. */
  async save(state: DestinationState): Promise<void> {
    if (this.directory === undefined) return;
    state.savedAtMs = this.#clock.wallMs();
    await this.#replace(nameOf(state.dest, 'json'), Buffer.from(`${JSON.stringify(state)}\n`));
  }

  /** Saves the previous file next to the state, in case a verify command fails after a restart. */
  async savePrevious(dest: string, content: Buffer): Promise<void> {
    await this.#replace(nameOf(dest, 'former'), content);
  }

  /** The states of all files that were made for items, in no particular order. Unreadable ones are omitted. */
  async ofItems(): Promise<readonly DestinationState[]> {
    const { directory } = this;
    if (directory === undefined) return [];
    const found: DestinationState[] = [];
    for (const name of await this.#files.list(directory)) {
      if (!name.endsWith('.json')) continue;
      const parsed = parseJson((await this.note(name).catch(() => undefined)) ?? '');
      // Otherwise it may be damaged, which `load` reports. No file is removed on the basis of a damaged state.
      if (isRecord(parsed) && parsed.version === 1 && isRecord(parsed.item))
        found.push(fromJson(v.parse(text, parsed.dest), parsed));
    }
    return found;
  }

  /** Deletes the state of a destination. */
  async forget(dest: string): Promise<void> {
    await this.dropPrevious(dest);
    await this.#remove(nameOf(dest, 'json'));
  }

  /** Reads data that isn't specific to one destination; undefined if there is none. */
  async note(name: string): Promise<string | undefined> {
    return (await this.#read(name))?.content.toString('utf8');
  }

  saveNote(name: string, content: string): Promise<void> {
    return this.#replace(name, Buffer.from(content));
  }

  previous(dest: string): Promise<FileNow | undefined> {
    return this.#read(nameOf(dest, 'former'));
  }

  dropPrevious(dest: string): Promise<void> {
    return this.#remove(nameOf(dest, 'former'));
  }

  /** The state names files to remove and commands to run, so root takes it from no other account. */
  async #read(name: string): Promise<FileNow | undefined> {
    if (this.directory === undefined) return undefined;
    const path = join(this.directory, name);
    const file = await this.#files.read(path);
    if (file === undefined || !this.#files.isRoot || file.uid === 0) return file;
    this.#log.warn(
      { path },
      `${path} is ignored, because it belongs to user ${file.uid}: if you trust it, give it to root with chown`,
    );
    return undefined;
  }

  async #remove(name: string): Promise<void> {
    if (this.directory !== undefined) await this.#files.remove(join(this.directory, name));
  }

  async #replace(name: string, content: Buffer): Promise<void> {
    const { directory } = this;
    if (directory === undefined) return;
    const path = join(directory, name);
    const stage = `${path}.tmp`;
    const attributes = { mode: 0o600, uid: undefined, gid: undefined };
    try {
      await this.#files.create(stage, attributes, content);
    } catch (error) {
      const code = systemCode(error);
      if (code === 'ENOENT') {
        this.#restoring ??= this.#restore(directory).finally(() => {
          this.#restoring = undefined;
        });
        await this.#restoring;
      }
      // A failed write may have left it behind.
      else if (code === 'EEXIST') await this.#files.remove(stage);
      else throw error;
      await this.#files.create(stage, attributes, content);
    }
    await this.#files.rename(stage, path);
    await this.#files.syncDirectory(directory);
  }

  /**
   * The directory was removed while confetd ran. Fails if its parent is missing too, since then more than this
   * directory is lost.
   */
  async #restore(directory: string): Promise<void> {
    await this.#files.resolve(directory);
    await this.#files.makeDirectory(directory, 0o700);
    this.#log.warn(
      { directory },
      `the state directory ${directory} was removed while confetd ran: it is created again`,
    );
  }
}

function nameOf(dest: string, extension: 'json' | 'former'): string {
  return `${hash('sha256', dest).slice(0, 32)}.${extension}`;
}
