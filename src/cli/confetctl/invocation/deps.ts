import type { KeyFiles } from '../../../backends/index.ts';
import type { HealthCheck, ProcessIdentity } from '../../../fleet/index.ts';
import type { Credential } from '../../../lib/credentials/index.ts';
import type { Clock, Dns, Random } from '../../../lib/io/index.ts';
import type { LocalSocket } from '../../../lib/local-socket/index.ts';
import type { RunCommand, StartChild } from '../../../lib/subprocess/index.ts';
import type { Member } from '../../../proto/generated/etcd_rpc.ts';
import type { OperatingSystem, Probe } from '../../../services/index.ts';
import type { Output } from '../../output/printer.ts';
import type { StatusStream } from '../../progress.ts';

/** The exit code of a child process, the signal that killed it, or the reason why it couldn't start. */
export type CommandExit =
  { readonly exitCode: number } | { readonly signal: string } | { readonly failure: string };

/** Describes a failed command as Go's os/exec does. */
export function describeExit(exit: CommandExit): string {
  if ('failure' in exit) return exit.failure;
  return 'signal' in exit ? `signal: ${exit.signal}` : `exit status ${exit.exitCode}`;
}

/** The data that `snapshot status` prints. */
export interface SnapshotStatus {
  readonly hash: number;
  readonly revision: number;
  readonly totalKey: number;
  /** In bytes. */
  readonly totalSize: number;
  readonly version: string;
}

/** The flags that identify a member of a new cluster. */
export interface MemberIdentity {
  readonly name: string;
  /** Empty if this is the only member. */
  readonly initialCluster: string;
  readonly clusterToken: string;
  readonly advertisePeerUrls: readonly string[];
}

export interface SnapshotRestore extends MemberIdentity {
  readonly dataDir: string;
  readonly skipHashCheck: boolean;
  readonly bumpRevision: number;
  readonly dropAuth: boolean;
  readonly moveOldData: boolean;
  /** Gets the members of the cluster when the snapshot was saved, and throws to prevent the restore. */
  readonly checkMembers: ((members: readonly Pick<Member, 'name' | 'peerURLs'>[]) => void) | undefined;
  /** Called when the keys begin to be written, with a function that returns the share that is done. */
  readonly onImport?: (fraction: () => number) => void;
}

/** Access to snapshot files on this machine. Errors name the file. */
export interface SnapshotFiles {
  /** False if the path is a link, a device or anything else but a regular file. `save` would replace that itself. */
  canReplace(path: string): Promise<boolean>;
  /** Passes a snapshot on, and throws at its end if its SHA-256 is wrong. */
  verified(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer>;
  save(path: string, chunks: AsyncIterable<Buffer>): Promise<void>;
  status(path: string): Promise<SnapshotStatus>;
  /** Restores a snapshot or a stopped member's database. Returns the new member's data directory and revision. */
  restore(
    path: string,
    options: SnapshotRestore,
  ): Promise<{
    directory: string;
    revision: number;
    oldMemberPath?: string | undefined;
    isFromDatabase: boolean;
  }>;
  /** Reads the identity from the daemon's settings file, such as /etc/default/confetd or confetd.yml. */
  identity(settings: string): MemberIdentity;
}

/** The dependencies of `register`, which runs a service and checks its health, and of an `apply` that runs a command. */
export interface RegisterDeps {
  /** Starts a command that is killed when this process exits. */
  readonly start: StartChild;
  readonly run: RunCommand;
  readonly check: (probe: Probe) => HealthCheck;
  readonly hostname: string;
  readonly process: ProcessIdentity;
  /** Calls the listener for each signal that this process receives, instead of the signal's default action. */
  onSignal(listener: (signal: NodeJS.Signals) => void): void;
}

/** All input and output of confetctl, so that tests can replace it. */
export interface CliDeps {
  /** The name by which the program was called: `confetctl`, or `etcdctl` if it is installed under that name. */
  readonly program: 'confetctl' | 'etcdctl';
  readonly clock: Clock;
  readonly random: Random;
  readonly dns: Dns;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The name of the account that runs this process, or its ID if it has no name. */
  account(): Promise<string>;
  /** Standard input, in chunks as they arrive. */
  readonly stdin: AsyncIterable<Buffer | string>;
  /** Prompts on the terminal without echoing the input; undefined if standard input isn't a terminal. */
  readonly promptSecret?: ((question: string) => Promise<string>) | undefined;
  /** `stdout` and `stderr` apply backpressure: they resolve when more data may be written. */
  stdout(output: Output): Promise<void>;
  stderr(text: string): Promise<void>;
  /**
   * If the reader of standard output closes it early, a command goes on without output, and keeps its exit code. One that
   * prints endlessly chooses `end`, which exits with 0. One whose output is useless in part chooses `fail`.
   */
  onClosedOutput?(action: 'end' | 'fail'): void;
  /** Whether standard output is a terminal. */
  readonly isTerminal: boolean;
  /** The terminal for status lines while a command waits; without it none is shown. */
  readonly status?: StatusStream;
  /** Reads a small file (certificates). */
  readFile(path: string): Promise<Buffer>;
  /** Reads a file of any size in chunks. */
  streamFile(path: string): AsyncIterable<Buffer>;
  /** The file itself, or the files of keys in a directory, in the order of their names. */
  listKeyFiles(path: string): Promise<KeyFiles>;
  /** The sockets of the daemons on this host. */
  localSockets(): Promise<readonly LocalSocket[]>;
  isListening(address: { readonly host: string; readonly port: number }, timeoutMs: number): Promise<boolean>;
  /** The account that listens on this port of 127.0.0.1, such as `user alice`, unless it is trusted. */
  foreignPortOwner(port: number): Promise<string | undefined>;
  /** `snapshots`, `services` and `operatingSystem` load their modules on first use. */
  snapshots(): Promise<SnapshotFiles>;
  services(): Promise<RegisterDeps>;
  /** The host on which `service try` looks for a service. */
  operatingSystem(): Promise<OperatingSystem>;
  /** The digest that a host reports if it has this configuration directory. Rejects if it has no conf.d. */
  configDigest(confdir: string, templateSet?: string, onFile?: (line: string) => void): Promise<string>;
  /** The files of CONFDIR/templates, by their paths in it. Rejects if there are none, or if one can't be read. */
  readTemplates(confdir: string): Promise<ReadonlyMap<string, Buffer>>;
  /**
   * Runs a command on this process's terminal with additional environment variables, and waits for it to exit. Never
   * rejects. With `ignore`, its standard input is /dev/null.
   */
  execute(
    command: readonly string[],
    env: Readonly<Record<string, string>>,
    stdin?: 'inherit' | 'ignore',
  ): Promise<CommandExit>;
  /** Keeps these variables, except those that are `passed`, from all programs that this process runs. */
  protectCredentials?(credentials: readonly Credential[], passed: readonly string[]): void;
  /** Returns a signal that aborts on SIGINT or SIGTERM. After this call, they no longer terminate the process. */
  interruptSignal(): AbortSignal;
  /**
   * Runs a task that has to clean up. If SIGINT or SIGTERM would terminate the process meanwhile, `signal` aborts first,
   * and the process terminates when the task has ended, or after a second.
   */
  interruptible<T>(task: (signal: AbortSignal) => Promise<T>): Promise<T>;
}
