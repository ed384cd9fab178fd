import type { CommandContext, CommandSpec, Exit } from '../lib/subprocess/index.ts';

/**
 * One running service: its recipe with all settings filled in. Commands contain
 * no placeholders except `{{src}}` and `{{dest}}`. Durations are in milliseconds.
 */
export interface ServiceSpec {
  /** Name of the recipe, such as `nginx`. */
  readonly name: string;
  /**
   * Identifies an instance by its recipe and its main file, else its PID file, else its unit. For the recipe's default
   * instance, it is the name.
   */
  readonly id: string;
  /** Undefined for the driver that follows the patterns of the recipe. */
  readonly driver?: 'nginx' | 'haproxy' | undefined;
  /**
   * The command that has the service parse its whole configuration, if the driver knows when that can wait. Undefined
   * if a recipe has replaced it with another one.
   */
  readonly deferrableCheck?: CommandSpec | undefined;
  /** The names of the settings that resources state, such as `pid_file`. A driver may replace the values of the others. */
  readonly givenSettings?: readonly string[];
  /** Whether a setting differs from the recipe's default. */
  readonly isCustomized?: boolean;
  /** The main configuration file. A process whose command line names a different one belongs to another instance. */
  readonly config?: string | undefined;
  /**
   * Possible program names of the main process, as in /proc/PID/comm, or paths that end in one. A PID file that
   * names any other program is ignored.
   */
  readonly programs: readonly string[];
  readonly pidFile: string | undefined;
  /** The systemd unit, if the host uses systemd. */
  readonly unit: string | undefined;
  /**
   * Whether `unit` is only the recipe's default, while the resource sets its own PID file. If that unit has a different
   * PID file, it belongs to another instance.
   */
  readonly isUnitAssumed?: boolean;
  /** Whether the service is the supervised command or its descendant. Only a restart of the command can then start it. */
  readonly isSupervised?: boolean;
  /** The file to which the service writes its errors. */
  readonly logFile: string | undefined;
  /**
   * How to reload the service. A signal is sent to the main process. `restart` is for a service that reads its files
   * only at startup. Undefined if the service detects changed files by itself.
   */
  readonly reload: ReloadCommand | { readonly signal: NodeJS.Signals } | 'restart' | undefined;
  /** Whether `reload` is the `reload_cmd` of a resource, which the unit's reload never replaces. */
  readonly hasOwnReload?: boolean;
  /**
   * Regular expressions for settings that the service reads only at startup. If their matches in a file change, the
   * file isn't in effect until the service is restarted.
   */
  readonly restartFor: readonly string[];
  /** The recipe's `check_user`, whose account all commands have that parse the service's files. Default: `unit`. */
  readonly checkUser?: string;
  /** The recipe's `check_cmd`, by which a check is told from the service. */
  readonly checkCmd?: CommandSpec | undefined;
  /** The options of the service's command line that its checks get too: see `selectArguments`. */
  readonly checkArgs?: readonly string[];
  /** Takes the place of those options while neither a unit nor a process shows them. Set by the driver. */
  readonly expectedOptions?: Pick<CheckContext, 'args' | 'wrongGuessSign'> | undefined;
  /** Undoes what the checks of a refused change have done to the running service. */
  readonly cleanupCmd?: CommandSpec | undefined;
  /** Like `listen`, for the addresses that the service can bind only if the host has them. */
  readonly localAddresses?: readonly string[];
  /** Starts the service where systemd doesn't manage it; undefined if confetd can't. */
  readonly startCmd: CommandSpec | undefined;
  /** Whether `startCmd` comes from the file that names the `driver`, so that `Driver.startCommand` replaces it. */
  readonly hasDriverStart?: boolean | undefined;
  /** The signal with which confetd stops the service, where systemd doesn't. Default: SIGTERM. */
  readonly stopSignal?: NodeJS.Signals | undefined;
  /** The signal at which the service stops accepting connections, and exits after the last one. */
  readonly gracefulStopSignal?: NodeJS.Signals | undefined;
  /** Whether its PID file stays after a clean stop. Without a unit, a stop then looks like a crash. */
  readonly keepsPidFile?: boolean | undefined;
  /**
   * Regular expressions that find the addresses in a file on which the service listens: the first group is `PORT`,
   * `ADDRESS:PORT`, `ADDRESS@PORT` or `*:PORT`, or a list of them separated by commas. A port can be a range such as
   * `8000-8010`.
   */
  readonly listen: readonly string[];
  readonly proof: Proof;
  /**
   * The probe of the recipe, or of the supervised command; a resource may have its own. A probe must succeed after a
   * change, unless it already failed before.
   */
  readonly probe: Probe | undefined;
  /** Timeout of the reload or start command. */
  readonly reloadTimeoutMs: number;
  /**
   * Time within which the service must load a small configuration. It is extended if the check of the files is slow.
   */
  readonly proofTimeoutMs: number;
  /** How long the service must keep running after it has loaded its files. Some exit a moment later. */
  readonly healthyForMs: number;
  /**
   * Asks the running service whether it runs with `{{dest}}`. `{{previous}}` is a copy of the content before. Exits
   * with 0 if it does, with 1 if it doesn't, and otherwise if that can't be determined.
   */
  readonly compareCmd?: CommandSpec | undefined;
  /** See `ReloadCommand.asService`. Default: true. */
  readonly compareAsService?: boolean | undefined;
  /** By name, the roles whose files aren't loaded as the fields above say. */
  readonly roles?: Readonly<Record<string, Loading>> | undefined;
}

export interface ReloadCommand {
  readonly command: CommandSpec;
  /**
   * If true, the command runs with the account and the variables of a check. If false, it runs with confetd's account,
   * and switches to the service's with `$CONFETD_AS_SERVICE` where it parses a file. Undefined for a command that reads
   * none of the service's files.
   */
  readonly asService?: boolean;
  /** Runs first, with the same account: see `control/before-reload.ts`. */
  readonly beforeCmd?: CommandSpec | undefined;
}

/** How a service loads the files of one role, and how that is verified. Its `checkUser` applies to the comparison. */
export type Loading = Pick<
  ServiceSpec,
  | 'reload'
  | 'restartFor'
  | 'listen'
  | 'proof'
  | 'proofTimeoutMs'
  | 'compareCmd'
  | 'compareAsService'
  | 'checkUser'
>;

/** How to verify that a service has loaded its new configuration: the `proof` of a recipe. */
export type Proof = Evidence & {
  /**
   * Set for a service that finishes its work in progress before it reloads. The proof then gets `reloadTimeoutMs`, or
   * this time if it is longer. Every other wait keeps `proofTimeoutMs`.
   */
  readonly slowMs?: number | undefined;
};

type Evidence =
  /** The reload command fails if the service rejects the configuration. */
  | { readonly type: 'exit' }
  /** The main process has started new workers: children whose command lines match the regular expression `title`. */
  | { readonly type: 'workers'; readonly title: string }
  /** The service has reopened its listening sockets. While it keeps an old one, `orLog` decides. */
  | { readonly type: 'sockets'; readonly orLog?: (Proof & { type: 'log' }) | undefined }
  /**
   * The service has logged a line since the reload that matches `loaded`. A line that matches `refused` means that it
   * rejected the configuration.
   */
  | { readonly type: 'log'; readonly loaded: string; readonly refused: string | undefined }
  /**
   * The service is queried. It has loaded the configuration once the text that `changes` matches differs from that
   * before the reload, and has rejected it as soon as `refused` matches.
   */
  | {
      readonly type: 'query';
      readonly query: ProofQuery;
      readonly changes: string;
      readonly refused: string | undefined;
    }
  /** HAProxy has a new worker that has loaded the files, and the old one accepts no more connections. */
  | { readonly type: 'haproxy'; readonly socket: string };

/** How to query a service for the configuration that it has loaded. */
export type ProofQuery =
  | { readonly command: CommandSpec }
  | { readonly http: string }
  /** Sends a line to a Unix socket. */
  | { readonly socket: string; readonly send: string };

/** A health check of a service. All checks that are defined must succeed. */
export interface Probe {
  /** A URL. Redirects aren't followed. */
  readonly http: string | undefined;
  /** The name of the site, for the Host header and for TLS (SNI); by default that in the URL. */
  readonly host?: string | undefined;
  /** The expected status; by default any from 200 to 299. */
  readonly status?: number | undefined;
  /** `HOST:PORT`, which must accept a connection. */
  readonly tcp: string | undefined;
  /** Must exit with 0. */
  readonly command: CommandSpec | undefined;
  /** Timeout for all checks together. A check that fails is retried until then. */
  readonly timeoutMs: number;
}

/** A file that was, or is about to be, replaced. Undefined content means that there is no file. */
export interface FileChange {
  readonly dest: string;
  /** `main`, `fragment`, or another role of the service's recipe. Undefined without a recipe. */
  readonly role?: string | undefined;
  /** Whether the service may be restarted if a reload doesn't put this file into effect. */
  readonly allowsRestart?: boolean | undefined;
  /** Whether the file may belong to another instance, so that this one must be seen to use it. */
  readonly isInstanceAssumed?: boolean | undefined;
  /** The previous content. Also undefined if it isn't known, as after a reload that has failed. */
  readonly before: Buffer | undefined;
  readonly after: Buffer | undefined;
  /** Whether `before` is undefined because there was no file. */
  readonly isNew?: boolean | undefined;
  /** Whether nothing has shown that the service has loaded `before`, as when confetd takes a file over. */
  readonly isBeforeAssumed?: boolean | undefined;
  /** If an earlier process of confetd has replaced the file: when, in Unix milliseconds. */
  readonly earlierSwapAt?: number | undefined;
  /**
   * Files with the same number have to switch at one instant, because one transaction has changed them. A lower number
   * stands for an earlier change. Undefined counts as 0.
   */
  readonly atomicSet?: number | undefined;
  /** Set if the previous version of the file wasn't in effect, because it takes a restart. */
  readonly notInEffect?: NotInEffect | undefined;
}

export type NewContent = Pick<FileChange, 'dest' | 'after'>;

/** The files of a certificate and its key. Each is a destination of the change, or else an absolute path. */
export interface KeyPair {
  /** Undefined if it isn't known, or isn't a file. */
  readonly certificate: string | undefined;
  readonly key: string | undefined;
  /** Whether the service reads the two files for each handshake, so that its own check doesn't examine them. */
  readonly isReadLate?: boolean;
  /** The account that reads the files for a handshake, if it is known. */
  readonly reader?: { readonly name: string; readonly uid: number; readonly groups: readonly number[] };
}

/** By destination, the certificates in whose place a service presents the one in the file `other` for a `host`. */
export type ShadowedFiles = ReadonlyMap<string, Shadowing>;

/** `detail` says why it isn't known whether the service presents the certificate. */
export type Shadowing = { readonly host: string; readonly other: string } | { readonly detail: string };

/** A file is in place, but the service doesn't run with all of it. The caller keeps this on disk. */
export interface NotInEffect {
  /**
   * Three causes take a restart:
   * - `settings`: the file changes what the service reads only at a start.
   * - `comparison`: `compareCmd` has found a difference.
   * - `mount`: the service sees an older file at that path.
   *
   * Two end by themselves:
   * - `holder`: a process without the file accepts connections too.
   * - `transition`: the service hasn't finished starting, stopping or being upgraded.
   */
  readonly cause: 'settings' | 'comparison' | 'mount' | 'holder' | 'transition';
  /** A message for the operator. The caller redacts its quotes before it saves it: see `report/quotes.ts`. */
  readonly reason: string;
  /** The role of the file. It is saved here because the file may be removed from conf.d. */
  readonly role: string;
  /** Identifies the main process that doesn't run with the file. */
  readonly process: string;
  /** Digests of what that process runs with: the matches of `restartFor`, and the last version in effect. '' if unknown. */
  readonly settings: string;
  readonly content: string;
  /** With `holder`: the workers that lack the file. Nothing else tells them from the others after a restart of confetd. */
  readonly oldWorkers?: readonly { readonly pid: number; readonly started: number }[] | undefined;
}

/** A request to find out whether files have come into effect. */
export interface RecheckRequest {
  readonly files: readonly (FileChange & { readonly notInEffect: NotInEffect })[];
}

/** A request to activate files, that is, to make a service load them. */
export interface ServiceChange {
  /** The files that are in place, each with the content that the service loaded last. */
  readonly files: readonly FileChange[];
  /**
   * `change`: the files are new. `rollback`: the service has rejected the new files, and the previous ones are back in
   * place.
   */
  readonly purpose: 'change' | 'rollback';
  /**
   * Whether confetd exited during an earlier attempt, so that the service may already have read these files or newer
   * ones.
   */
  readonly isResumed?: boolean;
  /** The probes that judge the files; by default that of the spec. */
  readonly probes?: readonly Probe[] | undefined;
  /**
   * Whether the probe has to pass even if it has failed before the change. The service has rejected an earlier version
   * of these files, and an outage that hides the same mistake must not let it in.
   */
  readonly requiresProbe?: boolean | undefined;
  /** How long the service must stay healthy after it has loaded the files. By default, its health is checked once. */
  readonly healthyForMs?: number;
  /** Whether other hosts get the change only if it passes here. */
  readonly isRollout?: boolean | undefined;
  /** The revision of the keys that the newest file was rendered from, for `CONFETD_REVISION`. */
  readonly revision?: number;
  /** The first revision that the replaced files lacked. By default, `revision`. */
  readonly since?: number;
  /** Some of the keys that have changed. */
  readonly keys?: readonly string[];
  /** How long the check of the files took. Larger configurations need more time for the reload as well. */
  readonly checkMs: number;
  /**
   * Whether the caller has an unfinished record from `onRestart`: confetd exited during a restart, and nothing
   * else will start the service.
   */
  readonly isRestarting?: boolean;
  /** Whether an operator has asked for this reload with `retry`. */
  readonly isRequested?: boolean;
}

/** The resource's `reload_cmd_timeout`, or the `timeout` in the `proof` of the recipe. */
export type TimeoutSetting = 'reloadTimeout' | 'proofTimeout';

/** What a service did with a change. Its messages have marked quotes, which the caller redacts: see `report/quotes.ts`. */
export interface ServiceResult {
  /**
   * - `active`: the service runs with the files.
   * - `rejected`: it doesn't, and may have exited; or an error has kept confetd from reloading or observing it.
   * - `stopped`: it was stopped on purpose and has been left stopped; it will read the files when it starts.
   * - `unverified`: there is no way to tell on this host whether it has loaded the files.
   */
  readonly status: 'active' | 'rejected' | 'stopped' | 'unverified';
  /** A message for the operator, such as `2 new workers after 0.2 s`. */
  readonly reason: string;
  /** The last lines that the service or its command wrote during the change; '' if there are none. */
  readonly output: string;
  /** Whether the service may have seen the change. If not, a rollback needs no reload. */
  readonly notified: boolean;
  /**
   * With `rejected`: the service may accept the same files later. It lacks something on the host, such as a port or
   * another file, it has taken too long, or nothing says why it didn't load them.
   */
  readonly mayHeal?: boolean;
  /** With `rejected`: the reload or its proof has exceeded this timeout, which says nothing about the files. */
  readonly exceeded?: TimeoutSetting;
  /** With `rejected`: the service has got the files, and has then failed its probe. */
  readonly hasFailedProbe?: boolean;
  /** With `hasFailedProbe`: the same probe has passed just before the swap. */
  readonly hasPassedProbeBefore?: boolean;
  /** With `hasFailedProbe`: the `probeKey` of that probe, if it is known. */
  readonly failedProbe?: string;
  /**
   * By `probeKey`, what those probes have found that have neither passed nor rejected the files: they were redirected, or
   * had failed before the change too. `status` says what is known apart from them.
   */
  readonly probeWarnings?: ReadonlyMap<string, string>;
  /**
   * With `stopped`: the service has gone down after it had got the files, or its stop still lasts. `clean` if that is known
   * to be a stop on purpose, and no probe had failed before it.
   */
  readonly stop?: 'clean' | 'unclear';
  /** The backends that a probe or a rollout has awaited in vain. `status` says what is known apart from them. */
  readonly unprovenBackends?: readonly UnprovenBackend[];
  /** For a rollout: a backend that an earlier change has put at risk still has no server that has passed a check. */
  readonly hasEarlierUnproven?: boolean;
  /** What was done, in order. */
  readonly steps: readonly ServiceStep[];
  /**
   * By destination, the files that aren't in effect; `status` then describes the others. Undefined if nothing new is known
   * about that.
   */
  readonly notInEffect?: ReadonlyMap<string, NotInEffect>;
  /** Identifies the main process that the result is about, like `Master.process`. Undefined if there was none. */
  readonly process?: string | undefined;
  /** Set if the exit of a `reload_cmd` is all that is known. A failure then needn't be the fault of the files. */
  readonly exit?: Exit;
}

export interface ServiceStep {
  /** `update`: the running process was changed through its own interface, without a reload. */
  readonly type: 'update' | 'reload' | 'start' | 'proof' | 'compare' | 'probe' | 'health';
  readonly ok: boolean;
  /** Such as `nginx -s reload: exit 0`. */
  readonly text: string;
  readonly durationMs: number;
}

/** The cost of the workers that earlier reloads have left behind. */
export interface Pressure {
  /** From 1 on, further reloads should be delayed. */
  readonly level: number;
  /** What the level is about. */
  readonly resource: 'memory' | 'processes';
  /** Whether old workers have to exit before the service has room for a change. */
  readonly isFull?: boolean;
  /** See `Driver.oldWorkersSetting`. */
  readonly setting?: string | undefined;
}

/** The state of a service at this moment. */
export interface Health {
  /** `crashed` includes a crash loop, even while the service has a process. `stopped`: on purpose, or never started. */
  readonly status: 'running' | 'stopped' | 'crashed' | 'unknown';
  /** A message for the operator, such as `nginx.service is failed`. It never quotes the service or its files. */
  readonly reason: string;
  /** With `crashed`: a retry can't start the service, and `reason` says what to do instead. */
  readonly needsOperator?: boolean | undefined;
  /**
   * Identifies the main process, and its current workers if a reload replaces those. So it differs after anybody has
   * started the service, or has reloaded one with workers. Undefined unless it has a process.
   */
  readonly generation?: string | undefined;
  /** Undefined unless the service has a process. */
  readonly main?: Master | undefined;
  /** The master from before an upgrade of the binary, while its workers accept connections. */
  readonly oldMaster?: (Master & { readonly workersStartedAt: number }) | undefined;
  /** Undefined unless the service runs, and has any. */
  readonly unprovenBackends?: readonly UnprovenBackend[];
}

/** A backend of a load balancer in which no server has passed a health check since a change has put the backend at risk. */
export interface UnprovenBackend {
  readonly name: string;
  /** `failed`: every server has failed a check, and is down. `overdue`: the checks haven't answered in time. */
  readonly state: 'pending' | 'overdue' | 'failed';
  /** A message for the operator. It quotes nothing from the files but names of backends and servers. */
  readonly detail: string;
  /** The change that has put the backend at risk, and each later one that has done so again. */
  readonly causes: readonly BackendCause[];
}

/** The files, keys and revisions of a change that has put the backend `name` at risk: see `ServiceChange`. */
export interface BackendCause {
  readonly name: string;
  readonly dests: ReadonlySet<string>;
  readonly keys: readonly string[];
  readonly since: number;
  readonly revision: number;
}

/** A process that has read the files of a service when it started. Times are Unix milliseconds. */
export interface Master {
  /** Identifies it even after its PID is reused. */
  readonly process: string;
  readonly startedAt: number;
}

/**
 * `check`: the output of a command that parses the files. `reload`: what the service has logged while it loaded them.
 * `analysis`: what its driver has found in them.
 */
export type WarningSource = 'check' | 'reload' | 'analysis';

/** Something that a service has said about files that it accepts. It may quote them, so the caller must redact it. */
export interface ServiceWarning {
  /** One line, without the prefix that the service gives all of its messages. */
  readonly text: string;
  /** The file that it names, if any. */
  readonly path: string | undefined;
  /** Identifies the warning. It is the same in each run, also if the line has moved or a copy of the file was checked. */
  readonly fingerprint: string;
  /** Set if confetd has found it in the change, and the service hasn't printed it. */
  readonly isOwn?: boolean;
  /** Set for an upstream or a backend that is in use, and has no server. With `isOwn`, the change has caused that. */
  readonly isEmptyBackend?: boolean;
  /**
   * `lostName`, `newName`: a certificate lacks a name that is served, which the previous certificate had or hadn't.
   * `remark`: confetd has added the warning to those that the service has logged.
   */
  readonly kind?: 'lostName' | 'newName' | 'remark';
  /** The changed files that have caused it, if confetd knows them. */
  readonly dests?: readonly string[];
}

/** The account, variables, directory and arguments with which a recipe's check runs: those of the service. */
export interface CheckContext extends CommandContext {
  /** The variables that not every account can read. Their values are hidden in the output. */
  readonly secrets: Readonly<Record<string, string>>;
  /** Set if `args` are a guess. A command that fails with this text in its output is run again without them. */
  readonly wrongGuessSign?: string;
}

/** The changed file that is responsible for a setting. */
export interface SettingOrigin {
  readonly dest: string;
  /** Set if the value may be written in another file, which `dest` includes or takes a variable from. */
  readonly isIndirect?: true | undefined;
}
