import type { CommandResult, CommandSpec } from '../../../lib/subprocess/index.ts';
import type { CheckContext } from '../../../services/index.ts';

/** A file as the checks see it. */
export interface SandboxFile {
  readonly dest: string;
  /** Undefined if the file would be removed. */
  readonly content: Buffer | undefined;
  /** Where these are undefined, those of the existing file apply. */
  readonly mode: number | undefined;
  readonly uid: number | undefined;
  readonly gid: number | undefined;
  readonly isSensitive: boolean;
}

/** A `check_cmd`, which examines one file, or a `verify_cmd`, which examines the files that are in place. */
export interface SandboxCommand {
  readonly kind: 'check' | 'verify';
  readonly command: CommandSpec;
  readonly dests: readonly string[];
  readonly revision: number;
  readonly timeoutMs: number;
  /** For the check of a recipe. It isn't used on copies, where other processes could read its secrets. */
  readonly context?: CheckContext | undefined;
}

export type SandboxResult =
  /**
   * The output names each file by its destination, and isn't redacted. `unread` are those of its destinations that the
   * command is known not to have read. With `isOnCopies`, it could also read the host's own versions of the files.
   */
  | ({
      readonly type: 'ran';
      readonly unread?: readonly string[];
      readonly isOnCopies?: true;
    } & CommandResult)
  /** It has failed for lack of privileges, which says nothing about the files. With `lacksSandbox`, namespaces may have helped. */
  | ({ readonly type: 'denied'; readonly lacksSandbox?: true } & CommandResult)
  | { readonly type: 'skipped'; readonly reason: string; readonly lacksSandbox?: true }
  /** It should have run, but didn't get to its end. The files may be the cause. */
  | { readonly type: 'unfinished'; readonly reason: string };

export interface SandboxOptions {
  /** Whether an ordinary account checks for a daemon that runs as root, and so may bind any port. */
  readonly emulatesRoot: boolean;
}

/**
 * Runs commands, one at a time, on files that aren't written to their destinations. Returns a result for each.
 * `readUntouched` returns the other files of the services, for a sandbox that can't show them in place.
 */
export type Sandbox = (
  files: readonly SandboxFile[],
  commands: readonly SandboxCommand[],
  signal: AbortSignal,
  readUntouched?: () => Promise<readonly SandboxFile[]>,
) => Promise<readonly SandboxResult[]>;

/** The standard input of the helper process, as JSON. */
export interface HelperJob extends SandboxOptions {
  readonly files: readonly HelperFile[];
  readonly commands: readonly SandboxCommand[];
}

export interface HelperFile extends Pick<SandboxFile, 'mode' | 'uid' | 'gid'> {
  /** The destination, without symbolic links. */
  readonly path: string;
  readonly base64: string | undefined;
}

/** The helper prints this line once the files are in place, and then each {@link SandboxResult} as a line of JSON. Empty lines mean nothing. */
export const READY = 'ready';

/** Checks open these files for writing. Where the host's can't be written, another file takes its place. */
export const PID_OR_LOG = /\.(?:pid|log)$/;

export const OUT_OF_TIME = 'the time for all checks has run out';
