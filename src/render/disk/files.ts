import { systemCode } from '../../lib/index.ts';

/** The current state of a file. */
export interface FileNow {
  readonly content: Buffer;
  /** Permission bits. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Unix milliseconds of its last change (ctime). Unlike the modification time, a copy doesn't keep it. */
  readonly changedAtMs: number;
  /** Unix milliseconds of its modification time, which an image or a package keeps. */
  readonly modifiedAtMs: number;
  /** Set if this process is root, and the file is another account's in a directory like /tmp, where anyone creates files. */
  readonly mayBePlanted?: true;
}

/** The mode and owner that a file is to have. An undefined owner is that of the process. */
export interface Attributes {
  readonly mode: number;
  readonly uid: number | undefined;
  readonly gid: number | undefined;
  /** Makes `create` mark the file as rendered by confetd, if its file system has extended attributes. */
  readonly isMarked?: boolean;
}

/** The mode of a file for another owner. With its set-user-ID or set-group-ID bit, it would run as that owner. */
export function withoutSetId(mode: number): number {
  return mode & ~0o6000;
}

/** A file that no other account can change or exchange. */
export interface CheckCopy {
  readonly path: string;
  remove(): Promise<void>;
}

/**
 * The renderer's file system operations, in steps between which a crash leaves a known state. Errors are Node.js
 * system errors. Content is durable once `create` or `overwrite` has resolved, names after `syncDirectory`.
 *
 * Each operation refuses, with a `config` error, a symbolic or hard link by which another account could redirect it to
 * a file that this account doesn't own. `create`, `rename` and `remove` act on a link in the last component itself.
 *
 * Each operation fails with ETIMEDOUT if its mount doesn't respond. It may then still take effect, but not after a later
 * operation on that mount: those fail in the same way until it has returned.
 */
export interface RenderFiles {
  /**
   * Resolves all symbolic links in a path, including a final one to a file that doesn't exist yet. ENOENT if the
   * directory is missing.
   */
  resolve(path: string): Promise<string>;
  /**
   * Returns undefined if there is no file. Fails with `EISDIR` if it isn't a regular file, and with `EFBIG` if it is
   * larger than MAX_FILE_BYTES.
   */
  read(path: string): Promise<FileNow | undefined>;
  /** Whether the file, or one that it has replaced, was written with `isMarked`. */
  isMarked(path: string): Promise<boolean>;
  /**
   * Creates a file that has its mode and owner before its first byte, and the ACL and extended attributes of the file
   * `like`. EEXIST if the name is taken. On failure, no file is left.
   */
  create(path: string, attributes: Attributes, content: Buffer, like?: string): Promise<void>;
  /**
   * Takes the arguments with which `create` would stage a file. Creates a copy for the check if the directory is
   * read-only, or if this process is root and another account could edit or exchange that file. The same accounts can
   * read a copy of root's. Otherwise returns undefined.
   */
  createCheckCopy(
    staged: string,
    attributes: Attributes,
    content: Buffer,
    like?: string,
  ): Promise<CheckCopy | undefined>;
  /**
   * Writes into an existing file, for bind mounts, which can't be replaced. Not atomic. After a failure, the previous
   * content is written back if possible. `isLater` is as for {@link rename}.
   */
  overwrite(path: string, attributes: Attributes, content: Buffer, isLater?: boolean): Promise<void>;
  /** With `isLater`, the file gets a later second as its modification time than the one that it replaces. */
  rename(from: string, to: string, isLater?: boolean): Promise<void>;
  /** Whether files can be renamed from one directory into the other, which requires one mount of one file system. */
  canRename(from: string, to: string): Promise<boolean>;
  syncDirectory(directory: string): Promise<void>;
  /** A missing file is not an error. */
  remove(path: string): Promise<void>;
  /** Removes a directory. Returns false if it is missing or isn't empty. */
  removeIfEmpty(directory: string): Promise<boolean>;
  /** Names in a directory; empty if it is missing. */
  list(directory: string): Promise<readonly string[]>;
  /** A text that changes whenever the file may have changed; 'missing' if there is no file, 'unknown' after any other error. */
  version(path: string): Promise<string>;
  /** Creates a directory and its missing parents durably. An existing one is not an error. */
  makeDirectory(directory: string, mode: number): Promise<void>;
  /** Process ID, from 1 to 2 ** 32 - 1. It is part of the names of staged files. */
  readonly process: number;
  /** Whether this process runs as root. */
  readonly isRoot: boolean;
  /** Whether a process is running on this host. If so, its staged files are still needed. */
  isRunning(process: number): boolean;
}

/** For `catch`: a file or directory that is missing gives undefined. */
export function unlessMissing(error: unknown): undefined {
  if (systemCode(error) !== 'ENOENT') throw error;
}

/** Maximum size of a configuration file. */
export const MAX_FILE_BYTES = 256 * 1024 * 1024;
