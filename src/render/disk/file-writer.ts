import { hash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { ConfetdError, isOutOfSpace, messageOf, systemCode } from '../../lib/index.ts';
import type { Log, Random } from '../../lib/io/index.ts';
import type { Resource } from '../confdir/index.ts';
import type { Backups } from './backups.ts';
import { decodeCopy, encodeCopy } from './commented-copy.ts';
import {
  type Attributes,
  type CheckCopy,
  type FileNow,
  type RenderFiles,
  unlessMissing,
  withoutSetId,
} from './files.ts';
import { isPem } from './is-pem.ts';
import { fingerprintOf, isDiskFault, type Observed, sha256 } from './observe.ts';
import { type StagingPlace, StaleFiles } from './stale-files.ts';

/** Where a file is, and how it is replaced. */
interface WriteTarget extends Pick<Resource, 'stageDir' | 'inPlace'> {
  /** The real path. */
  readonly path: string;
}

/** New content that is ready to replace a destination. */
export interface Staged extends WriteTarget {
  /** Undefined if the directory takes no new file: the destination is overwritten then. */
  readonly temporary: string | undefined;
  readonly attributes: Attributes;
  readonly content: Buffer;
}

/** Staged content in a temporary file. The content is synced to disk, but the directory entry isn't. */
interface StagedFile extends Staged {
  readonly temporary: string;
}

type Previous = Pick<FileNow, 'content' | 'mode' | 'uid' | 'gid'>;

/** A copy that has no previous version to hold. It only shows that a change is unfinished, and a service may have to read it. */
const EMPTY_COPY = { content: Buffer.alloc(0), mode: 0o644, uid: undefined, gid: undefined };

/** The mark of a due reload is named like a copy. The content is a comment, for services that load hidden files. */
const MARK_ENDING = '00000000~';
const MARK = Buffer.from('# confetd removes this file when a reload has succeeded.\n');

interface SecuredTarget extends WriteTarget {
  /** The path that {@link FileWriter.secure} has returned. */
  readonly copy: string | undefined;
}

/** All that is needed to undo a swap, whether or not it has happened. */
export interface Restorable extends SecuredTarget, Pick<Resource, 'dest'> {
  /** The fingerprint of the file before the swap. */
  readonly found: string;
  /** The file to restore; undefined if there was none. */
  readonly previous: Previous | undefined;
  readonly after: { readonly sha256: string };
}

export interface FileWriterDeps {
  readonly files: RenderFiles;
  readonly backups: Backups;
  /** Undefined if there are no journals. */
  readonly stateDirectory: string | undefined;
  /**
   * Whether rendered files are marked as such. A supervised command must not start with the file that came with its
   * image, and without a state directory, nothing else tells that file from the one of the last run.
   */
  readonly marksFiles?: boolean;
  readonly random: Random;
  readonly log: Log;
}

/** Stages, swaps and restores destinations. Fails with the errors of the file system. */
export class FileWriter {
  readonly #deps: FileWriterDeps;
  readonly #stale: StaleFiles;
  /** By destination: the marks of due reloads that {@link recover} has found. */
  readonly #reloadMarks = new Map<string, string>();

  constructor(deps: FileWriterDeps) {
    this.#deps = deps;
    this.#stale = new StaleFiles(deps.files);
  }

  /** Like {@link stageFile}, but an existing file in a read-only directory needs no temporary one. */
  stage(resource: Resource, observed: Observed, content: Buffer): Promise<Staged> {
    const { stageDir, inPlace } = resource;
    const { path, file, wanted: attributes } = observed;
    return this.stageFile(resource, observed, content).catch((error: unknown) => {
      if (file === undefined || !isReadOnlyDirectory(error, resource)) throw error;
      return { path, stageDir, inPlace, temporary: undefined, attributes, content };
    });
  }

  /** Writes a temporary file with its final mode and owner. */
  async stageFile(
    resource: Resource,
    { path, file, wanted }: Observed,
    content: Buffer,
  ): Promise<StagedFile> {
    const { stageDir, inPlace, uid, gid, owner, group } = resource;
    if (stageDir !== undefined) await this.#checkStageDir(resource, stageDir, path);
    return this.#stage(
      { path, stageDir, inPlace },
      file && path,
      this.#deps.marksFiles === true ? { ...wanted, isMarked: true } : wanted,
      content,
      (uid ?? gid ?? owner ?? group) !== undefined,
    );
  }

  /** Like {@link stageFile}, but only if the staged file isn't fit for a check: see `createCheckCopy`. */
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

  /**
   * Copies the previous version before a swap that may be undone, so that a restore needs no free space.
   * Without a journal, the copy also tells the next process that the change is unfinished: see {@link recover}. Returns its
   * path. It isn't a hard link, which `RenderFiles` refuses in other accounts' directories and `in_place` would overwrite.
   * There is none if it would be in a read-only directory. Next to the destination, it is encoded: see `commented-copy.ts`.
   */
  async secure(
    destination: WriteTarget,
    previous: Previous | undefined,
    next: Pick<Previous, 'content' | 'mode'> | undefined,
  ): Promise<string | undefined> {
    const { files, random, stateDirectory } = this.#deps;
    if (previous === undefined && stateDirectory !== undefined) return undefined;
    const stageDir = destination.stageDir ?? (await this.#copyDirectoryFor(destination.path));
    const { directory, beginning } = placeOf(destination.path, stageDir);
    const copy = join(directory, `${beginning}${hex(random.uint32()).slice(1)}${endingOf(previous, next)}`);
    const { content, ...attributes } = previous ?? EMPTY_COPY;
    const staged = await this.#stage(
      { ...destination, stageDir },
      previous && destination.path,
      attributes,
      isEncoded(copy, destination) ? encodeCopy(content) : content,
      false,
    ).catch((error: unknown) => {
      if (!isReadOnlyDirectory(error, { stageDir })) throw error;
    });
    if (staged === undefined) return undefined;
    try {
      // Name the copy only once it is complete, so that a recovery never finds a partial one.
      await files.rename(staged.temporary, copy);
      if (stateDirectory === undefined) await files.syncDirectory(directory);
    } catch (error) {
      await Promise.all([this.discard(staged), this.discard({ temporary: copy })]);
      throw error;
    }
    return copy;
  }

  /** Removes the copy of a previous version when its change has ended. Never fails. */
  async release(copy: string): Promise<void> {
    await this.discard({ temporary: copy });
    // Sync the removal if no record says that the change has ended: a copy that survives a power loss would repeat the change.
    if (this.#deps.stateDirectory === undefined) await this.sync(copy).catch(() => undefined);
  }

  /** Removes a temporary file. Never fails: a file that remains is removed at the next start. */
  async discard({ temporary }: Pick<Staged, 'temporary'>): Promise<void> {
    if (temporary !== undefined) await this.#deps.files.remove(temporary).catch(() => undefined);
  }

  /** Replaces the destination. The swap is durable after {@link sync}. */
  async swap(staged: Staged): Promise<void> {
    const { files } = this.#deps;
    const { path, temporary, attributes, content, inPlace, stageDir } = staged;
    // From 1.27.4 on, nginx keeps a certificate or key over a reload if its file has the same inode and mtime in seconds.
    // An inode is reused as soon as it is free.
    const isLater = isPem(content);
    if (temporary === undefined) return await files.overwrite(path, attributes, content, isLater);
    try {
      if (!inPlace) return await files.rename(temporary, path, isLater);
      await files.overwrite(path, attributes, content, isLater);
    } catch (error) {
      const code = systemCode(error);
      // There is no file whose attributes could be kept.
      if (inPlace && code === 'ENOENT') await files.create(path, attributes, content);
      // A bind mount: others have mounted the inode, so it must stay.
      else if (code === 'EBUSY' || (code === 'EXDEV' && stageDir === undefined))
        await files.overwrite(path, attributes, content, isLater);
      else throw error;
    }
    await this.discard(staged);
  }

  /** Removes a destination. The removal is durable after {@link sync}. */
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
    const { files, backups, stateDirectory, log } = this.#deps;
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
      else await this.#restorePrevious(entry, file !== undefined, previous);
      // The service may have loaded the rejected file, so the change is unfinished until it has been reloaded.
      if (entry.copy !== undefined && stateDirectory === undefined)
        await files.create(entry.copy, EMPTY_COPY, encodeCopy(EMPTY_COPY.content)).catch(() => undefined);
      log.warn({ dest }, `Target config ${dest} has been restored`);
    }
    await this.sync(path).catch(unlessMissing);
  }

  /** Leaves a mark that makes the next process reload the file, whatever state directory that process has. */
  async markReloadDue({ dest, stageDir }: Resource): Promise<void> {
    if (this.#reloadMarks.has(dest)) return;
    const { files, random } = this.#deps;
    const { directory, beginning } = placeOf(await files.resolve(dest), stageDir);
    const mark = join(directory, `${beginning}${hex(random.uint32()).slice(1)}${MARK_ENDING}`);
    await files.create(mark, EMPTY_COPY, MARK);
    await this.sync(mark);
  }

  /** The destinations that an earlier process has marked with {@link markReloadDue}. */
  get reloadMarks(): Pick<ReadonlyMap<string, string>, 'has' | 'keys'> {
    return this.#reloadMarks;
  }

  /** Never fails: a mark that remains costs a reload. */
  async removeReloadMark(dest: string): Promise<void> {
    await this.discard({ temporary: this.#reloadMarks.get(dest) });
    this.#reloadMarks.delete(dest);
  }

  /** Whether an earlier process has marked the file as rendered. Never fails. */
  async isMarked(dest: string): Promise<boolean> {
    const { files, marksFiles = false } = this.#deps;
    return marksFiles && (await files.isMarked(dest).catch(() => false));
  }

  /** Whether an earlier process has left a change of a file unfinished, and without a journal. Changes nothing. */
  async isInterrupted({ dest, stageDir }: Resource): Promise<boolean> {
    const { files, stateDirectory } = this.#deps;
    const path = stateDirectory === undefined ? await files.resolve(dest).catch(() => undefined) : undefined;
    return path !== undefined && this.#stale.hasCopy(placeOf(path, stageDir));
  }

  /**
   * Cleans up after interrupted processes: removes their staged files, and undoes a swap that no journal has finished.
   * `applied` is the digest in the file's record. Returns whether the service may have loaded something else than what is
   * in place now. The destination must be locked. Fails only if the file system hangs or is broken, and has to be repeated
   * then: the file in place may belong to an unfinished change.
   */
  async recover(resource: Resource, applied: string | undefined): Promise<boolean> {
    const { files } = this.#deps;
    const { dest, stageDir, inPlace } = resource;
    // Observing the file reports a missing or inaccessible directory.
    const path = await files.resolve(dest).catch(rethrowDiskFault);
    if (path === undefined) return false;
    let wasInterrupted = false;
    const undo = async (copy: string): Promise<void> => {
      if (await this.#undo({ dest, path, stageDir, inPlace, copy }, applied)) wasInterrupted = true;
    };
    for (const directory of new Set([stageDir, this.#copyDirectory ?? stageDir])) {
      await this.removeStale({ dest, path, stageDir: directory });
      await this.#stale.takeCopies(placeOf(path, directory), undo).catch(rethrowDiskFault);
    }
    return wasInterrupted;
  }

  /** Removes the files that interrupted processes have staged for a destination, which must be locked. Never fails. */
  async removeStale({ dest, path, stageDir }: Pick<Restorable, 'dest' | 'path' | 'stageDir'>): Promise<void> {
    for (const stale of await this.#stale.remove(placeOf(path, stageDir)).catch(() => []))
      this.#deps.log.info({ dest, path: stale }, 'removed a stale staged file');
  }

  /** Restores a copy if the file that was to replace it is still in place, and removes it otherwise. It stays after a failure. */
  async #undo(
    entry: WriteTarget & { readonly dest: string; readonly copy: string },
    applied: string | undefined,
  ): Promise<boolean> {
    const { stateDirectory, log } = this.#deps;
    const { dest, path, copy } = entry;
    const giveUp = (error: unknown): void => {
      rethrowDiskFault(error);
      log.warn({ dest, path: copy }, `an interrupted change of ${dest} can't be undone: ${messageOf(error)}`);
    };
    const [found, file] = (await Promise.all([this.#read(copy), this.#read(path)]).catch(giveUp)) ?? [];
    if (found === undefined) return false;
    const saved = isEncoded(copy, entry) ? { ...found, content: decodeCopy(found.content) } : found;
    // In a directory like /tmp, any account can create a file of that name.
    const isGenuine = saved.uid === 0 || saved.uid === file?.uid;
    if (isGenuine && copy.endsWith(MARK_ENDING) && !this.#reloadMarks.has(dest)) {
      this.#reloadMarks.set(dest, copy);
      return false;
    }
    // The record of a deleted item is removed with its file, so having neither also shows that a change has ended.
    const recorded = stateDirectory === undefined ? applied : (applied ?? sha256(undefined));
    const isUnfinished = isGenuine && recorded !== sha256(file?.content);
    const hadFile = copy.endsWith(endingOf(saved, file));
    const isSwapped = isUnfinished && (hadFile || copy.endsWith(endingOf(undefined, file)));
    if (isSwapped) {
      const { content, mode, uid, gid } = saved;
      try {
        if (hadFile) await this.#restorePrevious(entry, file !== undefined, { content, mode, uid, gid });
        else await this.remove(path);
        await this.sync(path);
      } catch (error) {
        giveUp(error);
        return true;
      }
      log.warn({ dest }, `a change of ${dest} was interrupted: the file has been restored`);
    }
    await this.release(copy);
    return isSwapped || (isUnfinished && stateDirectory === undefined);
  }

  async #restorePrevious(entry: SecuredTarget, exists: boolean, previous: Previous): Promise<void> {
    const { files, stateDirectory } = this.#deps;
    const { copy } = entry;
    if (copy !== undefined && isEncoded(copy, entry)) {
      try {
        return await this.#replace(entry, exists, previous);
      } catch (error) {
        if (!isOutOfSpace(error)) throw error;
      }
      // The content fits into the blocks of its copy.
      const { content, ...attributes } = previous;
      await files.overwrite(copy, attributes, content).catch((error: unknown) => {
        // A file system that copies on write needs them back. But without a journal, nothing else has the content.
        if (stateDirectory === undefined) throw error;
        return this.discard({ temporary: copy });
      });
    }
    if (!(await this.#swapCopy(entry, previous))) await this.#replace(entry, exists, previous);
  }

  /** Returns false if the copy is missing, damaged or can't be moved. */
  async #swapCopy(entry: SecuredTarget, { content, ...attributes }: Previous): Promise<boolean> {
    const { copy: temporary, path } = entry;
    if (temporary === undefined) return false;
    try {
      if ((await this.#read(temporary))?.content.equals(content) !== true) return false;
      await this.swap({ ...entry, temporary, attributes, content });
    } catch (error) {
      if (!isOutOfSpace(error)) return false;
      // A file that is overwritten in place needs the space that the copy has reserved.
      await this.discard({ temporary });
      await this.#deps.files.overwrite(path, attributes, content, isPem(content));
    }
    return true;
  }

  get #copyDirectory(): string | undefined {
    const { stateDirectory } = this.#deps;
    return stateDirectory && join(stateDirectory, 'previous');
  }

  /** Chooses the state directory for the copy if a rename from there is possible. No service loads a copy there, so it needs no encoding. */
  async #copyDirectoryFor(path: string): Promise<string | undefined> {
    const { files, stateDirectory } = this.#deps;
    const directory = this.#copyDirectory;
    if (stateDirectory === undefined || directory === undefined) return undefined;
    try {
      if (!(await files.canRename(stateDirectory, dirname(path)))) return undefined;
      await files.makeDirectory(directory, 0o700);
      return directory;
    } catch {
      // Saving the journal reports what is wrong with the state directory.
      return undefined;
    }
  }

  /** Reads a file. Returns undefined if the file or its directory is missing. */
  #read(path: string): Promise<FileNow | undefined> {
    return this.#deps.files.read(path).catch(unlessMissing);
  }

  async #replace(destination: SecuredTarget, exists: boolean, previous: Previous): Promise<void> {
    const { content, ...attributes } = previous;
    const { path, copy } = destination;
    const original = copy !== undefined && (await this.#deps.files.version(copy)) !== 'missing' ? copy : path;
    const staged = await this.#stage(destination, original, attributes, content, false).catch(
      (error: unknown): Staged => {
        if (!exists || !isReadOnlyDirectory(error, destination)) throw error;
        return { ...destination, temporary: undefined, attributes, content };
      },
    );
    await this.swap(staged).catch(async (error: unknown) => {
      await this.discard(staged);
      throw error;
    });
  }

  /** Creates a temporary file, which inherits the ACL and extended attributes of `original`. */
  async #stage(
    { path, stageDir, inPlace }: WriteTarget,
    original: string | undefined,
    attributes: Attributes,
    content: Buffer,
    needsOwner: boolean,
  ): Promise<StagedFile> {
    const { files } = this.#deps;
    const temporary = this.#temporaryPath(path, stageDir);
    // A file that is overwritten in place keeps them anyway.
    const like = inPlace ? undefined : original;
    await files.create(temporary, attributes, content, like).catch((error: unknown) => {
      // The file belongs to another user, and only root can preserve that.
      if (systemCode(error) !== 'EPERM' || needsOwner) throw error;
      return files.create(
        temporary,
        { ...attributes, mode: withoutSetId(attributes.mode), uid: undefined, gid: undefined },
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

  /** Fails if a file can't be renamed from the staging directory, because the service could then read half a file. */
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

function rethrowDiskFault(error: unknown): undefined {
  if (isDiskFault(error)) throw error;
}

/** Where a file is staged: by default next to the destination, so that relative includes work and the swap is a rename. */
function placeOf(path: string, stageDir: string | undefined): StagingPlace {
  const name = basename(path);
  if (stageDir === undefined) return { directory: dirname(path), beginning: `.${name}.` };
  // Destinations with the same file name may share the directory.
  return { directory: stageDir, beginning: `.${name}-${hash('sha256', path).slice(0, 8)}.` };
}

/**
 * The end of the name of a copy: a checksum of the copy and of the file that replaces it. A short secret can be found from
 * its checksum by trying, so of a file that not everybody may read, only the size counts.
 */
function endingOf(...versions: readonly (Pick<Previous, 'content' | 'mode'> | undefined)[]): string {
  const parts = versions.map(
    (file) => file && ((file.mode & 0o004) === 0 ? file.content.length : sha256(file.content)),
  );
  return `${hash('sha256', parts.join()).slice(0, 8)}~`;
}

/** Whether staging has failed because the directory of the destination takes no new file. */
function isReadOnlyDirectory(error: unknown, { stageDir }: Pick<Resource, 'stageDir'>): boolean {
  return stageDir === undefined && ['EROFS', 'EACCES'].includes(systemCode(error) ?? '');
}

function isEncoded(copy: string, { path }: WriteTarget): boolean {
  return dirname(copy) === dirname(path);
}

function hex(word: number): string {
  return word.toString(16).padStart(8, '0');
}
