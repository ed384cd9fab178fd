import type { CommandSpec } from '../../lib/subprocess/index.ts';
import type { Probe, ServiceSpec } from '../../services/index.ts';
import type { ConfigProblem, Position } from './problem.ts';
import type { RoleChecks, ServiceDeclaration } from './recipes/types.ts';
import type { OUTPUT_FORMATS, PLAIN_FILE, PLAIN_HOOK } from './settings/declarations.ts';
import type { Values } from './settings/setting.ts';

/**
 * One `[template]` of conf.d, with resolved paths and with its keys joined to the prefix. Durations are in
 * milliseconds. A resource with `forEach` stands for one file per matching item: see `instantiate`.
 */
export interface Resource extends Values<typeof PLAIN_FILE>, ReloadSettings {
  /**
   * Unique name: the file's path under conf.d without `.toml`, followed by `#2` and so on if the file has several
   * templates.
   */
  readonly name: string;
  readonly position: Position;
  /** Path of the template as written, relative to templates/. */
  readonly src: string;
  readonly srcPath: string;
  /** Set if its templates are the keys in this directory, which is then among the `subtrees`. */
  readonly templateRoot?: string;
  /** Where its partials and includes are, if it isn't in CONFDIR/templates; by default next to it. */
  readonly includeDirectory?: string;
  /** Set if the template isn't in CONFDIR/templates, beside which the helpers otherwise are. */
  readonly helpersDirectory?: string | undefined;
  /** Set for `--template`, which confd lacks: a `TemplateMistake` is an error, unless it is about a false word such as `off`. */
  readonly rejectsMistakes?: boolean;
  /** Absolute path. */
  readonly dest: string;
  /** Empty, or with a leading slash and no trailing one. Removed from the keys that the template sees. */
  readonly prefix: string;
  /**
   * The subtrees that the template may read: the prefix joined to each key, or the whole prefix if `keys` is missing.
   */
  readonly subtrees: readonly string[];
  /** Permission bits. If undefined, the existing destination's mode is kept; a new file gets 0644 unless it is private. */
  readonly mode: number | undefined;
  /** Takes the place of 0644. Set for an OUT of `--template` that doesn't exist yet, where the umask applies. */
  readonly newMode?: number | undefined;
  /** Whether its content and values are kept out of logs and reports. If undefined, that depends on its secrets, and on who may read it. */
  readonly sensitive: boolean | undefined;
  /** Set if only --reveal has turned `sensitive` off. That shows the file to the user, but not to other accounts. */
  readonly isRevealed?: boolean;
  /** Set with `isRevealed` if the resource has `sensitive = true`. */
  readonly isMarked?: boolean;
  /**
   * The working directory if `dest` was written as a relative path, otherwise the templates directory. Its mode, and
   * those of the directories above it, don't make the file sensitive: in a home or temporary directory, everything is
   * private.
   */
  readonly workspace: string;
  /** If undefined, the existing destination's owner is kept; a new file belongs to the process's user. */
  readonly owner: string | undefined;
  readonly group: string | undefined;
  readonly uid: number | undefined;
  readonly gid: number | undefined;
  /** Limits for one render: time in milliseconds, and output size in bytes. */
  readonly renderTimeoutMs: number;
  readonly maxOutputBytes: number;
  readonly checkCmd: CommandSpec | undefined;
  /** The resource's own `checkCmd` if that doesn't name the staged file, so that it can only see the previous one. */
  readonly blindCheckCmd?: CommandSpec | undefined;
  /**
   * Advice to show if `checkCmd` fails because the file was assumed to be the service's main configuration file, but is
   * only included by it.
   */
  readonly mainFileHint?: string | undefined;
  /**
   * Set if `checkCmd` is the recipe's check of the main file, which can't see other new files of the service. If they
   * change together, this command is run after the swap instead.
   */
  readonly combinedVerifyCmd?: CommandSpec | undefined;
  /** The `check_user` of its recipe: see `checkUserOf`. */
  readonly checkUser?: string | undefined;
  /** Those of its check and verify commands that don't come from its recipe. */
  readonly ownCommands?: readonly CommandSpec[] | undefined;
  /** Whether its service may be restarted for a change that a reload doesn't put into force. */
  readonly allowsRestart?: boolean | undefined;
  /** Whether the resource names no instance of nginx or HAProxy, although conf.d has one besides the default one. */
  readonly isInstanceAssumed?: boolean | undefined;
  /** The resource's own probe. That of the recipe is in `service`. */
  readonly probe?: Probe | undefined;
  /** The role of the file for its service. Undefined if its name or content decides that: see `inRole`. */
  readonly role?: string | undefined;
  /** The roles that the file may have, without the commands that the resource overrides. */
  readonly roles?: readonly RoleChecks[] | undefined;
  /** Runs in addition to `verifyCmd`, for a role that the content has selected. */
  readonly roleVerifyCmd?: CommandSpec | undefined;
  /** Only in a {@link ConfdFile}, whose resources don't have the settings of other files for their service yet. */
  readonly serviceUse?: ServiceUse;
  readonly checkTimeoutMs: number;
  /**
   * If its subtrees have fewer pairs than this, the destination isn't changed; 0 disables the check. With `forEach`
   * this is the minimum number of items below which no file of a removed item is deleted.
   */
  readonly minEntries: number;
  /** `min_entries = 0` is written out: having no keys is normal, so it is neither doubted nor warned of. Items inherit this. */
  readonly mayBeEmpty?: boolean;
  /** The directories, with the prefix, at or below which the file keeps leased keys that expire together. */
  readonly keepExpired: readonly string[];
  /** If set, output that isn't well-formed in this format leaves the destination unchanged. */
  readonly outputFormat: OutputFormat | undefined;
  /**
   * Directory in which the new file is written before it replaces the destination; undefined means the destination's
   * own directory.
   */
  readonly stageDir: string | undefined;
  readonly forEach: ForEach | undefined;
  /** The `for_each` item for which this resource was created. */
  readonly item: Item | undefined;
  /** The `for_each` that has matched that item. */
  readonly pattern?: ForEach | undefined;
  /** Whether the file is no longer wanted, as after the deletion of its item. confetd then deletes it. */
  readonly absent: boolean;
  /** Set if confetd only reports that file instead. */
  readonly stays?: Staying | undefined;
  /** Undefined if the resource isn't from conf.d. */
  readonly declaration?: Declaration | undefined;
}

/** Why a file stays that no resource or item claims. */
export interface Staying {
  readonly detail: string;
  /** The file's item may only be missing from the keys of this one-shot run. */
  readonly mayBeWanted?: boolean;
}

/** What tells later whether the `dest` of a resource was edited. */
export interface Declaration {
  /** The path under conf.d, without `.toml`. */
  readonly file: string;
  /** The name of the resource, which for an item is that of its `for_each`. */
  readonly name: string;
  /** As written, with its variables and placeholders. */
  readonly dest: string;
}

/**
 * The settings for the steps after a destination file has been replaced. All files of a `[[group]]` have the same
 * settings.
 */
export interface ReloadSettings {
  readonly verifyCmd: CommandSpec | undefined;
  readonly verifyTimeoutMs: number;
  readonly reloadCmd: CommandSpec | undefined;
  /**
   * The service that reads the file. After each change it must prove that it uses the new file; otherwise the previous
   * one is restored. If there is a `reloadCmd`, it has replaced the reload of the recipe (the service's definition in
   * services/).
   */
  readonly service: ServiceSpec | undefined;
  readonly reloadTimeoutMs: number;
  /**
   * Minimum time between two reloads of the same service or `reloadCmd`; an earlier change waits. 0 means no limit. If
   * undefined, the rate limiter chooses the interval.
   */
  readonly minReloadIntervalMs: number | undefined;
  readonly wait: Wait | undefined;
  /** Whether a failed reload command restores the previous file and reloads again. */
  readonly rollbackOnReloadFailure: boolean;
  /** Maximum random delay before a reload, so that hosts don't all reload at the same time. */
  readonly reloadSplayMs: number;
  /** Set if hosts change the service one after another. */
  readonly rollout: Rollout | undefined;
  /** Name of the `[[group]]`, whose files are swapped all together or not at all. */
  readonly groupName: string | undefined;
}

/** What a resource's service and its check commands are derived from. */
export interface ServiceUse {
  readonly declaration: ServiceDeclaration;
  /** The resource's own commands, which override those of the recipe. */
  readonly checkCmd: CommandSpec | undefined;
  readonly verifyCmd: CommandSpec | undefined;
  /** The role that the resource names. */
  readonly role: string | undefined;
  /** Whether it is in a `[[group]]` with other files. */
  readonly hasOtherFiles: boolean;
}

/** How a change reaches the hosts that run the same service. */
export interface Rollout {
  /** Hosts whose rollouts have the same name share the `parallel` limit. */
  readonly name: string;
  /** Number of hosts that may change at the same time. */
  readonly parallel: number;
  /** How long a service has to stay healthy before the next host may change. */
  readonly healthyForMs: number;
}

/** Debounce window: a render waits until there has been no change for `minMs`, but no longer than `maxMs`. */
export interface Wait {
  readonly minMs: number;
  readonly maxMs: number;
  /**
   * Whether all resources that wait at the same time share one deadline, counted from the first change to any of them.
   */
  readonly together?: boolean;
}

/** Defaults from the command line for settings that a resource doesn't have. */
export type ResourceDefaults = Pick<
  Resource,
  'renderTimeoutMs' | 'maxOutputBytes' | 'checkTimeoutMs' | 'reloadTimeoutMs' | 'wait'
>;

export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/**
 * A `for_each`, which renders one file for each matching key or directory. `dest` and `subtrees` contain its
 * placeholders.
 */
export interface ForEach {
  /** A path.Match glob for keys as the template sees them. */
  readonly glob: string;
  /** The longest path, including the prefix, that contains all items. */
  readonly root: string;
  /** `keys` for each item, joined to the prefix; the resource's own subtrees cover those of all items. */
  readonly subtrees: readonly string[];
  /** Whether the files of removed items are deleted. */
  readonly prune: boolean;
  /** `min_entries` isn't set, so its default doesn't apply if the last item is seen being deleted. */
  readonly mayBeEmptied?: boolean;
}

/** One match of a `for_each`: the key or directory as the template sees it, and its last part. */
export interface Item {
  /** Name of the resource that has the `for_each`. */
  readonly of: string;
  readonly key: string;
  readonly name: string;
}

/** One `[[hook]]` of conf.d: a command that runs, or a URL that gets a request, when keys change. */
export interface Hook extends Values<typeof PLAIN_HOOK> {
  /** For commands and messages: the setting `name`, or else `defaultName`. */
  readonly name: string;
  /** The file's path under conf.d without `.toml`, and the hook's number in the file, such as `notify#2`. */
  readonly defaultName: string;
  /** What a gap causes: a run, a warning, or nothing. It is always `run` for batches and webhooks. */
  readonly onGap: 'run' | 'warn' | 'skip';
  readonly position: Position;
  readonly prefix: string;
  /** What it follows. For an entry of `keys` that is a pattern, the directory before the first wildcard. */
  readonly subtrees: readonly string[];
  /** If an entry of `keys` is a pattern: all entries as patterns, with the prefix. */
  readonly patterns?: readonly string[] | undefined;
  readonly target: CommandSpec | Webhook;
  readonly wait: Wait | undefined;
}

/** Where a hook posts its changes. The URL, except for its origin, and the values of the headers may be secrets. */
export interface Webhook {
  readonly url: string;
  readonly headers: readonly Header[];
  /** Absolute path of a file with further headers, one on each line. */
  readonly headersFile: string | undefined;
}

/** The name is in lower case. */
export type Header = readonly [name: string, value: string];

/** A valid file of conf.d, or a recipe of CONFDIR/services, and its source text. */
export interface ConfdFile {
  /** Absolute path. */
  readonly file: string;
  /** Path relative to conf.d, such as `web.toml` or `../services/nginx.toml`. */
  readonly name: string;
  readonly text: string;
  /** The environment variables that it refers to, with their values at the time it was read. */
  readonly env: Readonly<Record<string, string>>;
  readonly resources: readonly Resource[];
  readonly hooks: readonly Hook[];
}

/** The empty definitions of a recipe, or of a file with an error. */
export const NO_DEFINITIONS = { resources: [], hooks: [] } as const;

/** A resource or hook that isn't in effect because of an error, as far as it can be read. */
export interface Draft extends Pick<Hook, 'subtrees' | 'patterns'> {
  /** The file of conf.d. */
  readonly file: string;
  readonly isHook: boolean;
  /** Set for a hook with `optional = true`. */
  readonly isOptional?: boolean;
  /** If false, `subtrees` has all keys of the prefix. */
  readonly declaresKeys: boolean;
  /** Undefined if it is missing or invalid, or stands for the files of a `for_each`. */
  readonly dest?: string | undefined;
}

/** The current files of conf.d. */
export interface ConfdFiles {
  /** The files without an error. */
  readonly files: readonly ConfdFile[];
  readonly problems: readonly ConfigProblem[];
  readonly drafts?: readonly Draft[];
  /** See {@link Configuration.isEmpty}. */
  readonly isEmpty: boolean;
}

/** What a daemon needs to know of its previous configuration. */
export type PreviousConfiguration = Pick<Configuration, 'files' | 'isEmpty'>;

/**
 * One version of everything in conf.d, and its problems. Each reload of conf.d creates a new configuration.
 * Files with an error contribute nothing but their problems.
 */
export interface Configuration {
  readonly resources: readonly Resource[];
  readonly hooks: readonly Hook[];
  readonly problems: readonly ConfigProblem[];
  /**
   * Valid resources that aren't in effect, because their destination has another claimant or lies in a reserved
   * directory, or because another resource of the same file has such an error.
   */
  readonly rejected?: readonly Resource[];
  /** What else the files with an error were meant to define. */
  readonly drafts?: readonly Draft[];
  /** The valid files in effect. A file that now has an error is listed in its previous version. */
  readonly files?: readonly ConfdFile[];
  /**
   * conf.d has no file, so nothing is in effect. But it may only be a volume that isn't mounted, so a daemon forgets
   * nothing, and `files` are those that were last in effect.
   */
  readonly isEmpty?: boolean;
}
