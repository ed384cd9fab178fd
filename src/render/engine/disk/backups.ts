import { dirname, join } from 'node:path';
import { ConfetdError, messageOf, systemCode } from '../../../lib/index.js';
import { type FileNow, type RenderFiles, withoutSetId } from './files.js';

/** Edits by hand that are kept for each destination. */
const MAX_EDITS = 5;

/**
 * Copies of replaced files, under the path of their destination in the state directory. They aren't kept next to it,
 * because services that read a whole directory, such as logrotate, would read them too. Each method returns the path of
 * a new copy, or undefined if it has made none, and fails with `disk`.
 */
export class Backups {
  readonly #files: RenderFiles;
  readonly #directory: string | undefined;

  /** Without a state directory there are no backups. */
  constructor(files: RenderFiles, stateDirectory: string | undefined) {
    this.#files = files;
    this.#directory = stateDirectory && join(stateDirectory, 'backup');
  }

  /**
   * Saves a file as backup 1, after renumbering the older ones, of which `count` are kept in all. If backup 1 is
   * identical, nothing changes, so retries of a change that was rolled back don't displace older backups.
   */
  rotate(dest: string, file: FileNow, count: number): Promise<string | undefined> {
    if (count === 0) return Promise.resolve(undefined);
    return this.#save(dest, 1, async (path) => {
      if ((await this.#files.read(path))?.content.equals(file.content) === true) return false;
      const temporary = await this.#write(`${path}.tmp`, file);
      for (let number = count - 1; number >= 1; number--)
        await this.#renameIfExists(this.#pathOf(dest, number), this.#pathOf(dest, number + 1));
      await this.#files.rename(temporary, path);
      return true;
    });
  }

  /**
   * Saves a file that confetd replaces for the first time. The copy is never replaced: if the record of the file is
   * lost, confetd's own version would pass for the original.
   */
  keepOriginal(dest: string, file: FileNow): Promise<string | undefined> {
    return this.#save(dest, 'orig', async (path) => {
      if ((await this.#files.read(path)) !== undefined) return false;
      await this.#files.rename(await this.#write(`${path}.tmp`, file), path);
      return true;
    });
  }

  /**
   * Saves an edit by hand that is about to be overwritten, whatever `backup` says. The copies of earlier edits are
   * renumbered. Returns the path even if the copy was there already.
   */
  async keepEdit(dest: string, file: FileNow): Promise<string | undefined> {
    await this.rotate(`${dest}.edit`, file, MAX_EDITS);
    return this.#directory && this.#pathOf(`${dest}.edit`, 1);
  }

  async #save(
    dest: string,
    suffix: number | 'orig',
    write: (path: string) => Promise<boolean>,
  ): Promise<string | undefined> {
    if (this.#directory === undefined) return undefined;
    const path = this.#pathOf(dest, suffix);
    try {
      if (!(await write(path))) return undefined;
      await this.#files.syncDirectory(dirname(path));
      return path;
    } catch (cause) {
      throw new ConfetdError('disk', `can't back up ${dest} to ${path}: ${messageOf(cause)}`, { cause });
    }
  }

  #pathOf(dest: string, suffix: number | 'orig'): string {
    return join(this.#directory ?? '', `${dest}.${suffix}`);
  }

  async #write(path: string, { content, mode, uid, gid }: FileNow): Promise<string> {
    const files = this.#files;
    await files.makeDirectory(dirname(path), 0o700);
    // A crash may have left one behind.
    await files.remove(path);
    try {
      await files.create(path, { mode, uid, gid }, content);
    } catch (error) {
      // Only root can preserve another owner.
      if (systemCode(error) !== 'EPERM') throw error;
      await files.create(path, { mode: withoutSetId(mode), uid: undefined, gid: undefined }, content);
    }
    return path;
  }

  async #renameIfExists(from: string, to: string): Promise<void> {
    await this.#files.rename(from, to).catch((error: unknown) => {
      if (systemCode(error) !== 'ENOENT') throw error;
    });
  }
}
