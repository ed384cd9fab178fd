import type { ServerAddress } from '../../lib/index.ts';
import type { Clock, SendHttp } from '../../lib/io/index.ts';
import type { CommandContext, CommandSpec, Credentials, RunCommand } from '../../lib/subprocess/index.ts';
import type { SupervisedProgram } from './supervised-program.ts';

/**
 * The operating system as services need it: processes, sockets, files and commands. Tests substitute a simulated host.
 */
export interface OperatingSystem {
  readonly clock: Clock;
  readonly run: RunCommand;
  readonly launch: Launch;
  readonly http: SendHttp;
  readonly processes: Processes;
  readonly sockets: Sockets;
  readonly files: OsFiles;
  readonly accounts: OsAccounts;
  /** Whether confetd runs a command once the files are there, which may be any of the services. */
  readonly startsCommand?: boolean;
  /** The command that {@link startsCommand} refers to. */
  readonly command?: CommandSpec | undefined;
  /** The same command, if confetd stays to supervise it. */
  readonly supervised?: SupervisedProgram;
  /** Whether systemd manages the services of this host. */
  hasSystemd(): Promise<boolean>;
}

/** A running process. A zombie counts as exited. */
export interface ProcessInfo {
  readonly pid: number;
  readonly parent: number;
  /** The ID of its process group, which is the PID of the group's leader. */
  readonly group: number;
  /** The name in /proc/PID/comm, which has at most 15 bytes. */
  readonly program: string;
  /**
   * Start time in clock ticks since boot. Together with the PID, it identifies a process even after the PID is reused.
   */
  readonly started: number;
}

/** With what a process was started, as far as it still shows that. */
export interface ProcessStart {
  /** Its real IDs now. */
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
  /** Whether it was started by another user than `uid`, and has dropped its privileges since. */
  readonly hasChangedUser: boolean;
  readonly mayBindLowPorts: boolean;
  /** Mostly `NAME=VALUE`. A process that sets its title overwrites some. */
  readonly environment: readonly string[];
  readonly commandLine: string;
  /** The words of `commandLine`, unless the process has overwritten them with a title. */
  readonly argv: readonly string[];
  readonly directory: string;
}

export interface User {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
  readonly home: string;
}

/** Looks up users and groups by name or number; undefined if there is none. */
export interface OsAccounts {
  /** The user that confetd runs as. */
  readonly ownUid: number;
  user(name: string): Promise<User | undefined>;
  group(name: string): Promise<number | undefined>;
}

/** What a process sleeps in: sigsuspend(2), nanosleep(2) or epoll_wait(2). */
export type Wait = 'signal' | 'timer' | 'events';

/** Any call fails if confetd lacks descriptors or memory: see `isShortage`. */
export interface Processes {
  /** Whether processes can be seen at all: false without /proc. */
  visible(): Promise<boolean>;
  /** Whether any process has this ID. Like `uptimeMs`, it works without /proc. */
  exists(pid: number): boolean;
  /** Resolves with undefined if the process has exited. */
  find(pid: number): Promise<ProcessInfo | undefined>;
  all(): Promise<readonly ProcessInfo[]>;
  children(pid: number): Promise<readonly ProcessInfo[]>;
  /** The arguments, joined by spaces; '' if the process has exited. */
  commandLine(pid: number): Promise<string>;
  /** Like `commandLine`, for so many processes that reading them at once would block the event loop. */
  commandLines(pids: readonly number[]): Promise<readonly string[]>;
  /** The real user ID of a process. Undefined if that is root or confetd's own user, or if the process has exited. */
  untrustedUid(pid: number): Promise<number | undefined>;
  /** The directory that the relative paths in its command line refer to; `/` for most daemons, or if it is unknown. */
  workingDirectory(pid: number): Promise<string>;
  /**
   * Undefined if that can't be read, or if it may come from somebody with fewer privileges than the process has here:
   * in a container, or in a set-user-ID program.
   */
  start(pid: number): Promise<ProcessStart | undefined>;
  /** The file to which a process writes its standard error, which is the log of some daemons. */
  errorFile(pid: number): Promise<string | undefined>;
  /** Whether a process has a file open for writing. */
  hasOpen(pid: number, path: string): Promise<boolean>;
  /** The PIDs of a process in each of its PID namespaces, from confetd's to its own. */
  namespacePids(pid: number): Promise<readonly number[]>;
  /** Whether confetd has a PID namespace of its own, as in a container, so that there are processes that it can't see. */
  isContained(): Promise<boolean>;
  /** Whether a process is known to have another mount namespace than confetd. */
  hasOtherMounts(pid: number): Promise<boolean>;
  /** How long a process has been running. */
  ageMs(process: ProcessInfo): Promise<number>;
  /** The resident memory of these processes together, without files and shared memory. */
  memoryBytes(pids: readonly number[]): Promise<number>;
  /** How many files a process may open, and how many it has open. `open` is undefined if confetd may not count them. */
  descriptors(pid: number): Promise<{ readonly limit: number; readonly open: number | undefined }>;
  /** The number of the host's online CPUs, whichever of them a process may use. */
  onlineCpus(): Promise<number>;
  /** The host's RAM, or the limit of a process's control group if that is lower. */
  memoryLimitBytes(pid: number): Promise<number>;
  /** How long the host or container has been running. */
  uptimeMs(): Promise<number>;
  /**
   * Whether a process catches, ignores or blocks a signal; most signals terminate it otherwise. True if it has exited.
   */
  handles(pid: number, signal: NodeJS.Signals): Promise<boolean>;
  /** Whether a signal would reach a handler of the process at once: it is caught, and not blocked. */
  catches(pid: number, signal: NodeJS.Signals): Promise<boolean>;
  /** Whether a process has a handler for a signal, but blocks it for now. */
  defers(pid: number, signal: NodeJS.Signals): Promise<boolean>;
  /** Whether a thread of a process is running, or waits for a processor or a disk. */
  isBusy(pid: number): Promise<boolean>;
  /** Undefined if the main thread of a process is running, waits for something else, or confetd may not see that. */
  waitsFor(pid: number): Promise<Wait | undefined>;
  /** The file names of the shared libraries that a process has loaded. Undefined if confetd may not see them. */
  libraries(pid: number): Promise<readonly string[] | undefined>;
  /** @throws a system error such as EPERM, or ESRCH if the process has exited, even if its PID has been reused. */
  signal(process: ProcessInfo, signal: NodeJS.Signals): void;
}

/** A socket that accepts connections or datagrams. */
export interface ListeningSocket {
  readonly protocol: 'tcp' | 'udp';
  /** Such as `127.0.0.1` or `::`. */
  readonly address: string;
  readonly port: number;
  /** Identifies the socket. Processes that inherited it have the same one. */
  readonly inode: number;
  /** For `::`: whether it leaves IPv4 to others. Undefined if that isn't known, as for UDP or in another network. */
  readonly isIpv6Only?: boolean | undefined;
}

/** A TCP connection that a process holds. */
export interface TcpConnection {
  /** As `formatServerAddress` writes it. */
  readonly peer: string;
  readonly localPort: number;
  readonly inode: number;
  /** The user that has created the socket. */
  readonly uid: number;
}

/** What the kernel knows about the data of a TCP connection. */
export interface Traffic {
  /** Whether it was accepted from a client. */
  readonly isInbound: boolean;
  readonly unsentBytes: number;
  readonly unreadBytes: number;
  /** When data was last sent and received, or else the connection opened. Not known in another network namespace. */
  readonly last?: { readonly sentMs: number; readonly receivedMs: number } | undefined;
}

export interface Sockets {
  /** The connections to these IP addresses in the network namespaces of some processes, whoever holds them. */
  connections(pids: readonly number[], peers: readonly ServerAddress[]): Promise<readonly TcpConnection[]>;
  /**
   * Those of the inodes that are TCP connections in the network namespaces of some processes, except accepted ones that
   * have been shut down. Times are those of `clock.monotonicMs`.
   */
  traffic(
    pids: readonly number[],
    inodes: ReadonlySet<number>,
    clock: Clock,
  ): Promise<ReadonlyMap<number, Traffic>>;
  /** Like `openedBy`, but rejects if even one descriptor can't be examined, and suits a process that has very many. */
  heldBy(pid: number): Promise<ReadonlySet<number>>;
  /** The IP addresses of this host's interfaces. */
  ownAddresses(): readonly string[];
  /** The IP addresses of a host name; empty if they can't be found. */
  resolve(name: string): Promise<readonly string[]>;
  /** The listeners in the network namespace of a process, by default confetd's. Asking for one protocol is faster. */
  listeners(pid?: number, only?: 'tcp'): Promise<readonly ListeningSocket[]>;
  /** Whether no socket can be bound to an IP address. False if that can't be tried in the network of the process. */
  lacksAddress(address: string, pid?: number): Promise<boolean>;
  /** Whether a listener on `::` leaves its port free for IPv4. False if that can't be tried in the network of the process. */
  isIpv6Only(listener: ListeningSocket, pid?: number): Promise<boolean>;
  /** Inodes of the sockets that a process has open. Rejects with EACCES if that is another user's process. */
  openedBy(pid: number): Promise<ReadonlySet<number>>;
  /**
   * Sends text to a Unix socket, half-closes the connection and resolves with the whole response. If `owner` is given,
   * rejects with EACCES unless the socket belongs to that user.
   */
  request(path: string, text: string, signal: AbortSignal, owner?: number): Promise<string>;
  /** The user ID of the owner of a Unix socket. */
  owner(path: string): Promise<number>;
  /** Resolves when a TCP connection is accepted, and closes it. */
  connect(host: string, port: number, signal: AbortSignal): Promise<void>;
}

export interface FileIdentity {
  readonly id: string;
  readonly uid: number;
  readonly gid: number;
  /** Without the type of the file. */
  readonly mode: number;
  readonly isDirectory: boolean;
  /** Differs after the file was written or replaced. */
  readonly version: string;
}

interface OsFile {
  readonly text: string;
  /** Modification time in milliseconds since the Unix epoch. */
  readonly changedMs: number;
  /** The user ID of its owner. Undefined if that is root or confetd's own user. */
  readonly untrustedUid: number | undefined;
}

/** A file or a directory, after links are followed. */
export interface FileStatus {
  /** The same for all paths that lead to it. It has no slash. */
  readonly id: string;
  /** Differs after the file was written or replaced. */
  readonly version: string;
  /** When that last happened, in milliseconds since the Unix epoch. */
  readonly changedMs: number;
  readonly size: number;
}

/**
 * Files in the directories of services. Links by which a service's user could reach another user's file aren't
 * followed.
 */
export interface OsFiles {
  /**
   * Reads a small file, such as a PID file. Resolves with undefined if there is none, and rejects if it is longer than
   * 4 KiB or `maxBytes`.
   */
  read(path: string, maxBytes?: number): Promise<OsFile | undefined>;
  /**
   * Overwrites a file in place, or creates it with the mode 0600 for `owner`, by default confetd's own user. With
   * `onBehalfOf`, the ID of a user who may have chosen the path or the text, rejects unless that user owns the file, or
   * the directory of a file that is new or belongs to `owner`.
   */
  write(
    path: string,
    text: string,
    users: Readonly<Record<'owner' | 'onBehalfOf', number | undefined>>,
  ): Promise<void>;
  /** The paths that match wildcards in the last part of a path, in order. A path without any stands for itself. */
  expand(pattern: string): Promise<readonly string[]>;
  /** The owner of a file, and an ID that is the same for all paths that lead to it. Undefined if it can't be found. */
  identify(path: string): Promise<FileIdentity | undefined>;
  /**
   * Resolves with undefined if there is no such file. Like `list` and `linkTarget`, it rejects if that isn't known, and
   * for a path on a network mount, which may hang.
   */
  status(path: string): Promise<FileStatus | undefined>;
  /** The names in a directory; none if there is no such directory. */
  list(directory: string): Promise<readonly string[]>;
  /** Resolves with undefined if the path isn't a symbolic link. */
  linkTarget(path: string): Promise<string | undefined>;
  /** When a symbolic link was made or renamed, in milliseconds since the Unix epoch. Undefined for any other path. */
  linkChangedMs(path: string): Promise<number | undefined>;
  /** Size in bytes, or 0 if there is no such file. */
  size(path: string): Promise<number>;
  /** The last 16 KiB, at most, of what follows the byte offset `from`; '' if the file can't be read. */
  tail(path: string, from: number): Promise<string>;
  /**
   * The complete lines of a log after the byte offset `from`, at most 1 MiB, and the offset after them. A missing file
   * has no lines. Rejects if the file can't be read.
   */
  lines(path: string, from: number): Promise<{ readonly text: string; readonly end: number }>;
  /** Calls `use` with the path of a temporary file that only `owner`, or else confetd's user, can read. Then removes the file. */
  withPrivateCopy<T>(
    content: Buffer,
    owner: Pick<Credentials, 'uid' | 'gid'> | undefined,
    use: (path: string) => Promise<T>,
  ): Promise<T>;
  /** Whether a program exists at its path, or else in the search path of commands. */
  hasProgram(name: string): Promise<boolean>;
}

/** Runs a start command. The service keeps running after confetd exits, even if it stays in the foreground. */
export type Launch = (command: CommandSpec, context?: CommandContext) => Promise<LaunchedCommand>;

export interface LaunchedCommand {
  /** The exit code is undefined while the command is running. */
  poll(): Promise<{ readonly exitCode: number | undefined; readonly output: string }>;
  /** Terminates the command's process group. A daemon that has left the group keeps running. */
  terminate(): Promise<void>;
  /** Releases the file descriptors, and must always be called. The service keeps running. */
  close(): Promise<void>;
}
