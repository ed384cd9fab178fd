/** The format of the files in recipes/. README.md says how to run them. */
import type { Suite } from '../../../support/booted-host.ts';

/** A script for `bash -e`, which runs as root in the host. */
export type Script = string;

/** The text of a file, or a script that prints it. `null` means that the file doesn't exist. */
export type Content = string | { readonly printedBy: Script } | null;

/** What confetd has made of a change. */
export type Outcome =
  /** Up to date, and the unit wasn't restarted. */
  | 'applied'
  /** Up to date after a restart of the unit. */
  | 'restarted'
  /** The status asks for a restart. The harness does that, and then expects the change to be served. */
  | 'not in effect'
  /** Up to date with the warning `Unverified`. */
  | 'unverified'
  /** Failed before the daemon was told of it. */
  | 'refused'
  /** The daemon has rejected it or the probe has failed, and the daemon has the previous files again. */
  | 'rolled back'
  /** The previous files are back, but the status asks for a restart, which the harness then does. */
  | 'rolled back, not in effect';

/** The columns of the table of trials, and the outcome that is expected unless a trial names another. */
export const KINDS = {
  add: 'applied',
  change: 'applied',
  remove: 'applied',
  /** A change of a file with a role of its own, such as a certificate or a zone. */
  role: 'applied',
  /** A change that the daemon takes only when it starts. With `allowRestart`, `restarted` is expected. */
  restart: 'not in effect',
  bad: 'refused',
  /** A change that passes the check, but that the daemon rejects or that fails the probe. */
  rollback: 'rolled back',
} as const satisfies Record<string, Outcome>;

export type Kind = keyof typeof KINDS;

/** Each trial starts where the previous one ended. After a failed change, the harness puts the keys back. */
export interface Trial {
  readonly kind: Kind;
  /** What is changed, for the results: "a virtual host", "a certificate whose key doesn't match". */
  readonly name: string;
  /** The new contents, by the names in `files`. They are stored in one transaction. */
  readonly change: Readonly<Record<string, Content>>;
  /** What `ask` prints once the change is in effect. By default, the same as before. */
  readonly serves?: string;
  /** For a daemon whose versions differ, one outcome for each suite. */
  readonly outcome?: Outcome | Readonly<Record<Suite, Outcome>>;
  /** Must be found in the messages and the commands' output of the status. */
  readonly says?: RegExp;
  /** Sets `allow_restart` during this trial. */
  readonly allowRestart?: boolean;
  readonly before?: Script;
  /** Runs last, and fails the trial if it fails. */
  readonly after?: Script;
  /** By default, all suites. */
  readonly suites?: readonly Suite[];
}

export interface TrialFile {
  readonly dest: string;
  /**
   * The content at first. A file that is ever `null` belongs to a resource with `for_each`, and is created by confetd
   * when the daemon is already running. All others are written before the daemon starts.
   */
  readonly content: Content;
  /** Puts the text that the file has after `setup`, usually Debian's, in front of each content. */
  readonly append?: boolean;
  readonly mode?: string;
  readonly owner?: string;
  readonly group?: string;
  /** Further lines of TOML for the resource, such as `role = "zone"`. */
  readonly resource?: string;
}

export interface Trials {
  /** The name of the recipe in src/assets/recipes/. */
  readonly recipe: string;
  /** Tells several files for one recipe apart, such as "from conda-forge". */
  readonly variant?: string;
  /** By default, all suites. */
  readonly suites?: readonly Suite[];
  /** Returns directories of this machine that the host can read, by their paths in the host. */
  readonly mounts?: () => Promise<Readonly<Record<string, string>>>;
  readonly unit: string;
  /** Prints the daemon's name and version, as the recipe's `tested` has them. */
  readonly version: Script;
  /** The resources' `service`, apart from `name`. */
  readonly settings?: Readonly<Record<string, string | boolean>>;
  /** The resources' `probe`, in TOML. */
  readonly probe?: string;
  /** Runs before the files are written and the unit is enabled. What it starts has to survive a reboot. */
  readonly setup?: Script;
  readonly files: Readonly<Record<string, TrialFile>>;
  /** Asks the daemon what it serves. Its exit code is ignored, and white space counts as one blank. */
  readonly ask: Script;
  /** What `ask` prints before the first trial. */
  readonly serves: string;
  /** How long the daemon may take to serve a change that confetd has reported, if the recipe's `limits` say so. */
  readonly delayMs?: number;
  /** For a daemon that keeps data, such as a database, a queue or a zone's journal. No check may change that data. */
  readonly data?: {
    /** Gives the running daemon some data, before the first trial. */
    readonly fill: Script;
    /** The directories in which the daemon keeps its data. */
    readonly directories: readonly string[];
  };
  readonly trials: readonly Trial[];
}

/** The default export of a file in recipes/. */
export type TrialsOf = (suite: Suite) => Trials;
