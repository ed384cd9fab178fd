import type { Exit } from './exit.ts';

/** A string for /bin/sh, or an array that runs without a shell. */
export type CommandSpec = string | readonly string[];

/** An account with all that decides what it may do. */
export interface Credentials {
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
  /** Such as `net_bind_service`. */
  readonly capabilities: readonly string[];
}

/** What a command gets instead of this process's account, variables and working directory. */
export interface CommandContext {
  /** Only root can set these. */
  readonly credentials: Credentials | undefined;
  /** PATH is always that of this process. */
  readonly variables: Readonly<Record<string, string>>;
  /** Whether the variables are added to those of this process. */
  readonly inheritsVariables: boolean;
  /** If the command can't enter it, it runs in `/`. */
  readonly directory: string | undefined;
  /** What a shell command sees as "$@". */
  readonly args: readonly string[];
}

export interface CommandOptions {
  /** Time limit for the whole run. After it, the process group gets SIGTERM, and SIGKILL `killGraceMs` later. */
  readonly timeoutMs: number;
  readonly killGraceMs?: number;
  /** Variables added to this process's environment; undefined removes one. PATH also gets the directories of daemons, such as /usr/sbin. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /**
   * Text for standard input, a pipe that is then closed; without it, standard input is /dev/null. The pieces of an iterable
   * are requested only as fast as the command reads them.
   */
  readonly input?: string | Iterable<string>;
  /** The account and its only group. Only root can set these. */
  readonly uid?: number;
  readonly gid?: number;
  readonly context?: CommandContext | undefined;
  /** Called with each piece of output as it arrives, untruncated, for live display. */
  readonly onOutput?: (chunk: Buffer) => void;
  /** Receives standard output, which is then kept apart: `onOutput` and the result have only standard error. */
  readonly onStdout?: (chunk: Buffer) => void;
  /** Also ends the command's background processes when it exits, and all of its processes if this one is killed. */
  readonly leavesNoProcesses?: boolean;
  /** Ends the run early, as a timeout does. */
  readonly signal?: AbortSignal;
}

export interface CommandResult {
  /** Whether it exited with 0. */
  readonly ok: boolean;
  readonly exit: Exit;
  /** Interleaved standard output and standard error, truncated to the last 64 KiB. */
  readonly output: string;
  readonly durationMs: number;
}

/** Runs a command until it exits; never rejects. Tests replace it with a fake. */
export type RunCommand = (spec: CommandSpec, options: CommandOptions) => Promise<CommandResult>;
