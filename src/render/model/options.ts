import type { LoadOptions } from '../confdir/index.ts';

/**
 * Where the state directory comes from. `named`: from --state-dir, a data directory or systemd. `default`: confetd has
 * chosen it, so a new container starts without it. `none`: the user has opted out. `unavailable`: no place is writable.
 */
export type StateKind = 'named' | 'default' | 'none' | 'unavailable';

/** Where a run has found its configuration. */
export interface RunPlace {
  /** Both are real paths, without links. */
  readonly confdir: string;
  readonly cwd: string;
  /** The paths that lead to the confdir through a link, such as /srv/current. */
  readonly aliases: readonly string[];
  /** The kinds of backend, and the prefix. */
  readonly source: string;
}

/** What a run needs to continue with the state of an earlier release of its confdir: see `releases/`. */
export interface Release {
  readonly place: RunPlace;
  /** The last run, for a state directory that doesn't name it. */
  readonly previous?: RunPlace | undefined;
  /** The absolute paths of the files and directories of keys. */
  readonly keyPaths: readonly string[];
  readonly loadOptions: LoadOptions;
}

/** Settings from the command line that apply to all files. */
export interface RenderOptions {
  /** Runs no check, verify or reload commands. */
  readonly syncOnly: boolean;
  /** Treats warnings as errors. */
  readonly strict: boolean;
  /** Keeps staged files whose check has failed. */
  readonly keepStage: boolean;
  /** Whether `written` events carry diffs, and the lines shown around a change. */
  readonly diffs: boolean;
  readonly diffContext: number;
  /** Skips a check whose program isn't installed. This is for samples, which have to work without their services. */
  readonly skipsUnavailable: boolean;
  /** Replaces files that are blocked because of their source. */
  readonly acceptSource: boolean;
  /** A command starts once the files are there. Until then, it is no surprise that a service isn't running. */
  readonly startsCommand: boolean;
  /** Undefined in a preview, and in the library. */
  readonly stateKind?: StateKind;
  readonly release?: Release | undefined;
  /** The host comes and goes, and its services start after confetd and stop before it. The log doesn't warn about that. */
  readonly isEphemeral?: boolean;
  /** For the commands that are suggested to an operator: see `Situation`. */
  readonly storeFlags?: readonly string[] | undefined;
  /** See `WebhookDeps.installationId`. */
  readonly installationId?: string | undefined;
  /** Set by a daemon, whose advice says when it overwrites an edit by hand. */
  readonly resyncIntervalMs?: number;
}

export const DEFAULT_OPTIONS: RenderOptions = {
  syncOnly: false,
  strict: false,
  keepStage: false,
  diffs: false,
  diffContext: 3,
  skipsUnavailable: false,
  acceptSource: false,
  startsCommand: false,
};
