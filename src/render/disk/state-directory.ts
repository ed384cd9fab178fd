import { hash } from 'node:crypto';
import { join } from 'node:path';
import {
  ConfetdError,
  messageOf,
  refuseNewerFormat,
  STATE_FILE_VERSIONS,
  systemCode,
  versionOf,
} from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { parseJson } from '../../lib/text/index.ts';
import { type FileNow, type RenderFiles, unlessMissing } from './files.ts';
import type { Locks } from './locks.ts';

/** The files that outlive the process: records, journals, pauses and the like. Each is replaced atomically and durably. */
export class StateDirectory {
  /** Undefined if no state outlives the process. Nothing is written or found then. */
  readonly path: string | undefined;
  readonly #files: RenderFiles;
  readonly #log: Log;
  readonly #prepare: (() => Promise<void>) | undefined;
  /** Shared by all writes that found the directory missing. */
  #recreating: Promise<void> | undefined;

  /** `prepare` runs at the end of {@link open}, before anybody else reads the directory. */
  constructor(files: RenderFiles, path: string | undefined, log: Log, prepare?: () => Promise<void>) {
    this.#prepare = prepare;
    this.#files = files;
    this.path = path;
    this.#log = log;
  }

  /** Creates and locks the directory, and removes incomplete files left by a crash. Fails with `data_dir` or `data_dir_in_use`. */
  async open(locks: Pick<Locks, 'lockStateDirectory'>): Promise<void> {
    const { path } = this;
    if (path === undefined) return;
    try {
      await this.#files.makeDirectory(path, 0o700);
    } catch (error) {
      throw new ConfetdError(
        'data_dir',
        `the state directory ${path} can't be used: ${messageOf(error)}: check its owner, mode and free space`,
        { cause: error },
      );
    }
    await locks.lockStateDirectory(path);
    await this.refuseNewerFiles();
    for (const name of await this.list('.tmp')) await this.remove(name);
    await this.#prepare?.();
  }

  /** Fails with `data_dir` if a newer release has written one of the files with a fixed name. */
  async refuseNewerFiles(): Promise<void> {
    if (this.path === undefined) return;
    for (const [name, supported] of Object.entries(STATE_FILE_VERSIONS)) {
      const path = this.pathOf(name);
      // The code that loads a file reports why it can't be read.
      const file = await this.#files.read(path).catch(() => undefined);
      refuseNewerFormat(path, versionOf(parseJson(file?.content.toString('utf8') ?? '')), supported);
    }
  }

  pathOf(name: string): string {
    return join(this.path ?? '', name);
  }

  async list(extension: string): Promise<readonly string[]> {
    return this.path === undefined
      ? []
      : (await this.#files.list(this.path)).filter((name) => name.endsWith(extension));
  }

  /** The state names files to replace and commands to run, so root takes it from no other account. */
  async read(name: string, ifForeign: 'ignore' | 'fail' = 'ignore'): Promise<FileNow | undefined> {
    if (this.path === undefined) return undefined;
    const path = this.pathOf(name);
    const file = await this.#files.read(path);
    if (file === undefined || !this.#files.isRoot || file.uid === 0) return file;
    const why = `it belongs to user ${file.uid}: if you trust it, give it to root with chown`;
    if (ifForeign === 'fail') throw new ConfetdError('data_dir', why);
    this.#log.warn({ path }, `${path} is ignored, because ${why}`);
    return undefined;
  }

  /** Reads a text; undefined if there is none. */
  async readText(name: string, ifForeign?: 'ignore' | 'fail'): Promise<string | undefined> {
    return (await this.read(name, ifForeign))?.content.toString('utf8');
  }

  saveText(name: string, text: string): Promise<void> {
    return this.replace(name, Buffer.from(text));
  }

  /** Must not be called concurrently for the same name. */
  async replace(name: string, content: Buffer): Promise<void> {
    const { path: directory } = this;
    if (directory === undefined) return;
    const path = this.pathOf(name);
    const temporary = `${path}.tmp`;
    const attributes = { mode: 0o600, uid: undefined, gid: undefined };
    try {
      await this.#files.create(temporary, attributes, content);
    } catch (error) {
      const code = systemCode(error);
      if (code === 'ENOENT') {
        this.#recreating ??= this.#recreate(directory).finally(() => {
          this.#recreating = undefined;
        });
        await this.#recreating;
      }
      // A failed write may have left it behind.
      else if (code === 'EEXIST') await this.#files.remove(temporary);
      else throw error;
      await this.#files.create(temporary, attributes, content);
    }
    await this.#files.rename(temporary, path);
    await this.sync();
  }

  /** The removal is durable after the next {@link sync}. */
  async remove(name: string): Promise<void> {
    if (this.path !== undefined) await this.#files.remove(this.pathOf(name));
  }

  async sync(): Promise<void> {
    // The next write creates a missing directory again.
    if (this.path !== undefined) await this.#files.syncDirectory(this.path).catch(unlessMissing);
  }

  /**
   * The directory was removed while confetd ran. Fails if its parent is missing too, since then more than this
   * directory is lost.
   */
  async #recreate(directory: string): Promise<void> {
    await this.#files.resolve(directory);
    await this.#files.makeDirectory(directory, 0o700);
    this.#log.warn(
      { directory },
      `the state directory ${directory} was removed while confetd ran: it is created again`,
    );
  }
}

/** A file name for an identifier of any length and with any characters. */
export function nameOf(id: string, extension: string): string {
  return `${hash('sha256', id).slice(0, 32)}${extension}`;
}

/** Whether a file name comes from {@link nameOf}, unlike a fixed name such as `hooks.json`. */
export function isNameOfId(name: string): boolean {
  return /^[\da-f]{32}\./.test(name);
}
