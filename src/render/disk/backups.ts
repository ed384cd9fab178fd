import { dirname, join } from 'node:path';
import { ConfetdError, Mutex, messageOf, systemCode } from '../../lib/index.ts';
import { type Attributes, type FileNow, type RenderFiles, unlessMissing, withoutSetId } from './files.ts';

/** Edits by hand that are kept for each destination. */
const MAX_EDITS = 5;

type BackupContent = Attributes & Pick<FileNow, 'content'>;

/**
 * Copies of replaced files, under the path of their destination in the state directory. They aren't kept next to it,
 * because services that read a whole directory, such as logrotate, would read them too. Saving a copy fails with
 * `disk`.
 */
export class Backups {
  readonly #files: RenderFiles;
  readonly #directory: string | undefined;
  readonly #makeTemporaryDirectory: ((prefix: string) => Promise<string>) | undefined;
  /** Where edits are kept without a state directory; undefined until there is one. */
  #temporary: string | undefined;
  readonly #creating = new Mutex();

  /** Without a state directory, only edits are kept, in a temporary directory. */
  constructor(
    files: RenderFiles,
    stateDirectory: string | undefined,
    makeTemporaryDirectory?: (prefix: string) => Promise<string>,
  ) {
    this.#files = files;
    this.#directory = stateDirectory && join(stateDirectory, 'backup');
    this.#makeTemporaryDirectory = makeTemporaryDirectory;
  }

  /**
   * Saves a file as backup 1, after renumbering the older ones, of which `count` are kept in all. If backup 1 is
   * identical, nothing changes, so retries of a change that was rolled back don't displace older backups.
   */
  async rotate(dest: string, file: FileNow, count: number): Promise<void> {
    const directory = this.#directory;
    if (count === 0 || directory === undefined) return;
    await this.#saving(dest, () => this.#rotate(join(directory, dest), file, count));
  }

  /**
   * Saves a file that confetd replaces for the first time. The copy is never replaced: if the record of the file is
   * lost, confetd's own version would pass for the original. Returns its path if it is new.
   */
  async keepOriginal(dest: string, file: FileNow): Promise<string | undefined> {
    if (this.#directory === undefined) return undefined;
    const path = join(this.#directory, `${dest}.orig`);
    return this.#saving(dest, async () => {
      if ((await this.#files.read(path)) !== undefined) return undefined;
      await this.#files.rename(await this.#write(`${path}.tmp`, file), path);
      await this.#files.syncDirectory(dirname(path));
      return path;
    });
  }

  /**
   * Saves an edit by hand that is about to be overwritten, whatever `backup` says, and returns the path. The copies of
   * earlier edits are renumbered. Only this user can read them: whoever made the edit has also chosen its mode and owner.
   */
  keepEdit(dest: string, { content }: FileNow): Promise<string | undefined> {
    return this.#saving(dest, async () => {
      const directory = this.#directory ?? (await this.#creating.run(() => this.#temporaryDirectory()));
      if (directory === undefined) return undefined;
      const copy = { content, mode: 0o600, uid: undefined, gid: undefined };
      return this.#rotate(join(directory, `${dest}.edit`), copy, MAX_EDITS);
    });
  }

  /** Removes the backups and edits of a file that is gone for good. The original stays, since it wasn't confetd's. */
  async remove(dest: string): Promise<void> {
    const files = this.#files;
    const directory = this.#directory ?? this.#temporary;
    if (directory === undefined) return;
    const base = join(directory, dest);
    for (const series of [base, `${base}.edit`]) {
      // An interrupted rotation leaves a gap of one.
      for (let number = 1, missing = 0; missing < 2; number++) {
        const path = `${series}.${number}`;
        missing = ['missing', 'unknown'].includes(await files.version(path)) ? missing + 1 : 0;
        if (missing === 0) await files.remove(path);
      }
    }
    // Each item may have a directory of its own.
    let parent = dirname(base);
    while (parent !== directory && (await files.removeIfEmpty(parent))) parent = dirname(parent);
  }

  async #saving<T>(dest: string, save: () => Promise<T>): Promise<T> {
    try {
      // `remove` may have taken away the directory that was just created.
      return await save().catch((error: unknown) =>
        systemCode(error) === 'ENOENT' ? save() : Promise.reject(error),
      );
    } catch (cause) {
      const place = this.#directory === undefined ? '' : ` to ${this.#directory}`;
      throw new ConfetdError('disk', `can't back up ${dest}${place}: ${messageOf(cause)}`, { cause });
    }
  }

  async #temporaryDirectory(): Promise<string | undefined> {
    // After a cleanup of temporary files, any account could take the old name.
    if (this.#temporary === undefined || (await this.#files.version(this.#temporary)) === 'missing')
      this.#temporary = await this.#makeTemporaryDirectory?.('confetd-edits-');
    return this.#temporary;
  }

  /** Returns the path of number 1. */
  async #rotate(series: string, file: BackupContent, count: number): Promise<string> {
    const path = `${series}.1`;
    if ((await this.#files.read(path))?.content.equals(file.content) === true) return path;
    const temporary = await this.#write(`${path}.tmp`, file);
    for (let number = count - 1; number >= 1; number--)
      await this.#files.rename(`${series}.${number}`, `${series}.${number + 1}`).catch(unlessMissing);
    await this.#files.rename(temporary, path);
    await this.#files.syncDirectory(dirname(path));
    return path;
  }

  async #write(path: string, { content, mode, uid, gid }: BackupContent): Promise<string> {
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
}
