import { hash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { ConfetdError, systemCode } from '../../../lib/index.js';
import type { Log, Random } from '../../../lib/io/index.js';
import type { Resource } from '../../confdir/index.js';
import type { Backups } from './backups.js';
import { type Attributes, type CheckCopy, type FileNow, type RenderFiles, withoutSetId } from './files.js';
import { fingerprintOf, type Observed, sha256 } from './observe.js';
import { type StagingPlace, StaleFiles } from './stale-files.js';

/** Where a file is, and how it is replaced. */
interface Destination extends Pick<Resource, 'stageDir' | 'inPlace'> {
  /** The real path. */
  readonly path: string;
}

/** A temporary file that is ready to replace a destination. Its content is durable, its name isn't. */
export interface Staged extends Destination {
  readonly temporary: string;
  readonly attributes: Attributes;
  readonly content: Buffer;
}

/** All that is needed to undo a swap, whether or not it has happened. */
export interface Restorable extends Destination, Pick<Resource, 'dest'> {
  /** The fingerprint of the file before the swap. */
  readonly found: string;
  /** The file to restore; undefined if there was none. */
  readonly previous: Pick<FileNow, 'content' | 'mode' | 'uid' | 'gid'> | undefined;
  readonly after: { readonly sha256: string };
}

export interface FileWriterDeps {
  readonly files: RenderFiles;
  readonly backups: Backups;
  readonly random: Random;
  readonly log: Log;
}

/** Stages, swaps and restores destinations. Fails with the errors of the file system. */
export class FileWriter {
  readonly #deps: FileWriterDeps;
  readonly #stale: StaleFiles;

  constructor(deps: FileWriterDeps) {
    this.#deps = deps;
    this.#stale = new StaleFiles(deps.files);
  }

  /** Writes a temporary file with its final mode and owner. */
  async stage(resource: Resource, { path, file, wanted }: Observed, content: Buffer): Promise<Staged> {
    const { stageDir, inPlace, uid, gid, owner, group } = resource;
    if (stageDir !== undefined) await this.#checkStageDir(resource, stageDir, path);
    const destination = { path, stageDir, inPlace };
    return this.#stage(
      destination,
      file !== undefined,
      wanted,
      content,
      (uid ?? gid ?? owner ?? group) !== undefined,
    );
  }

  /** Like {@link stage}, but only if other accounts could change the staged file: see `createCheckCopy`. */
  async copyForCheck(
    resource: Resource,
    { path, file, wanted }: Observed,
    content: Buffer,
  ): Promise<CheckCopy | undefined> {
    const { stageDir, inPlace } = resource;
    if (stageDir !== undefined) await this.#checkStageDir(resource, stageDir, path);
    const like = file === undefined || inPlace ? undefined : path;
    return this.#deps.files.createCheckCopy(this.#temporaryPath(path, stageDir), wanted, content, like);
  }

  /** Never fails: a temporary file that remains is removed at the next start. */
  discard({ temporary }: Staged): Promise<void> {
    return this.#deps.files.remove(temporary).catch(() => undefined);
  }

  /** Replaces the destination. That is durable after {@link sync}. */
  async swap(staged: Staged): Promise<void> {
    const { files } = this.#deps;
    const { path, temporary, attributes, content, inPlace, stageDir } = staged;
    try {
      if (!inPlace) return await files.rename(temporary, path);
      await files.overwrite(path, attributes, content);
    } catch (error) {
      const code = systemCode(error);
      // There is no file whose attributes could be kept.
      if (inPlace && code === 'ENOENT') await files.create(path, attributes, content);
      // A bind mount: others have mounted the inode, so it must stay.
      else if (code === 'EBUSY' || (code === 'EXDEV' && stageDir === undefined))
        await files.overwrite(path, attributes, content);
      else throw error;
    }
    await this.discard(staged);
  }

  /** Removes a destination. That is durable after {@link sync}. */
  remove(path: string): Promise<void> {
    return this.#deps.files.remove(path);
  }

  sync(path: string): Promise<void> {
    return this.#deps.files.syncDirectory(dirname(path));
  }

  /** Whether a swap has taken effect, and nobody has changed the content since. */
  async isSwapped({ path, found, after }: Restorable): Promise<boolean> {
    const file = await this.#read(path);
    return sha256(file?.content) === after.sha256 && fingerprintOf(file) !== found;
  }

  /**
   * Durably undoes a swap. Can be repeated. If somebody has edited the file since, the edit stays if `keepsEdit` is set,
   * and is backed up otherwise, even if the resource wants no backups.
   */
  async restore(entry: Restorable, keepsEdit: boolean): Promise<void> {
    const { backups, log } = this.#deps;
    const { dest, path, found, previous, after } = entry;
    const file = await this.#read(path);
    if (![found, fingerprintOf(previous)].includes(fingerprintOf(file))) {
      if (file !== undefined && ![after.sha256, sha256(previous?.content)].includes(sha256(file.content))) {
        if (keepsEdit) return;
        const copy = await backups.keepEdit(dest, file);
        if (copy !== undefined)
          log.warn({ dest, path: copy }, `${dest} was edited meanwhile: the edit is kept as ${copy}`);
      }
      if (previous === undefined) await this.remove(path);
      else await this.#replace(entry, file !== undefined, previous);
      log.warn({ dest }, `Target config ${dest} has been restored`);
    }
    await this.sync(path).catch(unlessMissing);
  }

  /** Removes the temporary files that interrupted processes have left for a destination. Never fails. */
  async removeStale({ dest, stageDir }: Resource): Promise<void> {
    const { files, log } = this.#deps;
    try {
      for (const path of await this.#stale.remove(placeOf(await files.resolve(dest), stageDir)))
        log.info({ dest, path }, 'removed a stale staged file');
    } catch {
      // Observing the file reports a missing or inaccessible directory.
    }
  }

  /** A file is also missing if its directory is. */
  #read(path: string): Promise<FileNow | undefined> {
    return this.#deps.files.read(path).catch(unlessMissing);
  }

  async #replace(
    destination: Destination,
    exists: boolean,
    previous: NonNullable<Restorable['previous']>,
  ): Promise<void> {
    const { content, ...attributes } = previous;
    const staged = await this.#stage(destination, exists, attributes, content, false);
    await this.swap(staged).catch(async (error: unknown) => {
      await this.discard(staged);
      throw error;
    });
  }

  async #stage(
    { path, stageDir, inPlace }: Destination,
    exists: boolean,
    attributes: Attributes,
    content: Buffer,
    needsOwner: boolean,
  ): Promise<Staged> {
    const { files } = this.#deps;
    const temporary = this.#temporaryPath(path, stageDir);
    // It inherits the ACL and extended attributes, which a file that is overwritten in place keeps anyway.
    const like = exists && !inPlace ? path : undefined;
    await files.create(temporary, attributes, content, like).catch((error: unknown) => {
      // The file belongs to another user, and only root can preserve that.
      if (systemCode(error) !== 'EPERM' || needsOwner) throw error;
      return files.create(
        temporary,
        { mode: withoutSetId(attributes.mode), uid: undefined, gid: undefined },
        content,
        like,
      );
    });
    return { path, stageDir, inPlace, temporary, attributes, content };
  }

  #temporaryPath(path: string, stageDir: string | undefined): string {
    const { files, random } = this.#deps;
    const { directory, beginning } = placeOf(path, stageDir);
    return join(directory, `${beginning}${hex(files.process)}${hex(random.uint32())}`);
  }

  /** Without a rename the service could read half a file, so a directory that doesn't allow one is an error. */
  async #checkStageDir(
    { dest, position, inPlace, createDestDirs }: Resource,
    stageDir: string,
    path: string,
  ): Promise<void> {
    const { files } = this.#deps;
    const invalid = (what: string): ConfetdError =>
      new ConfetdError('config', `${position.file}:${position.line}: stage_dir ${stageDir} ${what}`);
    try {
      if (createDestDirs) await files.makeDirectory(stageDir, 0o755);
      if (inPlace || (await files.canRename(stageDir, dirname(path)))) return;
    } catch (error) {
      if (systemCode(error) !== 'ENOENT') throw error;
      throw invalid("doesn't exist: create it, or write create_dest_dirs = true");
    }
    throw invalid(`is on another file system or mount than ${dest}: choose a directory on the same one`);
  }
}

/** By default next to the destination, so that relative includes work and the swap is a rename. */
function placeOf(path: string, stageDir: string | undefined): StagingPlace {
  const name = basename(path);
  if (stageDir === undefined) return { directory: dirname(path), beginning: `.${name}.` };
  // Destinations with the same file name may share the directory.
  return { directory: stageDir, beginning: `.${name}-${hash('sha256', path).slice(0, 8)}.` };
}

function unlessMissing(error: unknown): undefined {
  if (systemCode(error) !== 'ENOENT') throw error;
}

function hex(word: number): string {
  return word.toString(16).padStart(8, '0');
}
