import type { Clock, SendHttp } from '../../lib/io/index.js';
import type { CommandSpec, RunCommand } from '../../lib/subprocess/index.js';

/** What can be seen and done on the host where the services run. Tests replace it with a simulated one. */
export interface Host {
  readonly clock: Clock;
  readonly run: RunCommand;
  readonly launch: Launch;
  readonly http: SendHttp;
  readonly processes: Processes;
  readonly sockets: Sockets;
  readonly files: HostFiles;
  /** Whether systemd manages the services of this host. */
  hasSystemd(): Promise<boolean>;
}

/** A running process. A zombie has ended. */
export interface ProcessInfo {
  readonly pid: number;
  readonly parent: number;
  /** Its process group, which has the PID of the process that has created it. */
  readonly group: number;
  /** The name in /proc/PID/comm, which has at most 15 bytes. */
  readonly program: string;
  /** Start time in clock ticks since the boot. With the PID, it identifies a process forever. */
  readonly started: number;
}

export interface Processes {
  /** Whether processes can be seen at all: false without /proc. */
  visible(): Promise<boolean>;
  /** Resolves with undefined if the process has ended. */
  find(pid: number): Promise<ProcessInfo | undefined>;
  all(): Promise<readonly ProcessInfo[]>;
  children(pid: number): Promise<readonly ProcessInfo[]>;
  /** The command line with spaces between its words; '' if the process has ended. */
  commandLine(pid: number): Promise<string>;
  /** The real user ID of a process. Undefined if that is root or confetd's own user, or if the process has ended. */
  otherUser(pid: number): Promise<number | undefined>;
  /** The directory that the relative paths in its command line refer to; `/` for most daemons, or if it is unknown. */
  workingDirectory(pid: number): Promise<string>;
  /** The file to which a process writes its standard error output, where some daemons have their log. */
  errorFile(pid: number): Promise<string | undefined>;
  /** Whether a process has a file open. */
  hasOpen(pid: number, path: string): Promise<boolean>;
  /** The PIDs of a process in each of its namespaces, from this one to its own. */
  namespacePids(pid: number): Promise<readonly number[]>;
  /** How long the host or container has been running. */
  uptimeMs(): Promise<number>;
  /** Whether a process is prepared for a signal. Most signals end one that isn't. True if it has ended already. */
  handles(pid: number, signal: NodeJS.Signals): Promise<boolean>;
  /** Throws the system's error, such as EPERM. That is ESRCH if the process has ended, also if its PID is in use again. */
  signal(process: ProcessInfo, signal: NodeJS.Signals): void;
}

/** A socket that accepts connections or datagrams. */
export interface Listener {
  readonly protocol: 'tcp' | 'udp';
  /** Such as `127.0.0.1` or `::`. */
  readonly address: string;
  readonly port: number;
  /** Identifies the socket. Processes that inherited it have the same one. */
  readonly inode: number;
}

export interface Sockets {
  /** All listeners in the network namespace of a process, by default this one's. */
  listeners(pid?: number): Promise<readonly Listener[]>;
  /** Inodes of the sockets that a process has open. Rejects with EACCES if that is another user's process. */
  openedBy(pid: number): Promise<ReadonlySet<number>>;
  /**
   * Sends text to a Unix socket, closes the writing side and resolves with the whole answer. With `owner`, rejects with
   * EACCES if the socket belongs to another user.
   */
  request(path: string, text: string, signal: AbortSignal, owner?: number): Promise<string>;
  /** Resolves when a TCP connection is accepted, and closes it. */
  connect(host: string, port: number, signal: AbortSignal): Promise<void>;
}

export interface HostFile {
  readonly text: string;
  /** When it was last written, in milliseconds since the Unix epoch. */
  readonly changedMs: number;
  /** The user ID of its owner. Undefined if that is root or confetd's own user. */
  readonly otherUser: number | undefined;
}

/** Files in the directories of services. No link is followed by which a service's user could reach another's file. */
export interface HostFiles {
  /**
   * Reads a small file, such as a PID file. Resolves with undefined if there is none, and rejects if it is longer than
   * 4 KiB or `maxBytes`.
   */
  read(path: string, maxBytes?: number): Promise<HostFile | undefined>;
  /** Size in bytes, or 0 if there is no such file. */
  size(path: string): Promise<number>;
  /** The end of a file after a position, at most 16 KiB of it; '' if it can't be read. */
  tail(path: string, from: number): Promise<string>;
  /**
   * The next whole lines of a log after a position, at most 1 MiB of them, and the position after them. There are none if
   * there is no such file. Rejects if it can't be read.
   */
  lines(path: string, from: number): Promise<{ readonly text: string; readonly end: number }>;
  /** Whether a program is installed where commands find it. */
  hasProgram(name: string): Promise<boolean>;
}

/** Starts a service, which goes on running when confetd ends, even if it stays in the foreground. */
export type Launch = (command: CommandSpec) => Promise<Launched>;

export interface Launched {
  /** The exit code is undefined while the command is running. */
  look(): Promise<{ readonly exitCode: number | undefined; readonly output: string }>;
  /** Ends the command and what it has started, except for daemons in the background. */
  end(): Promise<void>;
  /** Must be called at the end; the service goes on running. */
  close(): Promise<void>;
}
