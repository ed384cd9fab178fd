import type { ServiceResult } from '../../service/index.js';
import type { Due } from '../target/due.js';
import type { Target } from '../target/target.js';

export type CommandKind = 'check' | 'verify' | 'reload';

/** What is being done at the moment, to show progress. */
export type Activity =
  | { readonly type: 'files'; readonly count: number }
  | { readonly type: 'rendering'; readonly dest: string; readonly revision: number }
  | { readonly type: 'command'; readonly kind: CommandKind; readonly dests: readonly string[] };

/** Facts that are passed on to the user as they are. */
export type Notice =
  /** Something isn't as the resource requests, but the file is rendered. Reported once. */
  | { readonly type: 'warning'; readonly resource: string; readonly dest: string; readonly message: string }
  /**
   * The previous files were restored, because a verify command failed, or a reload with rollback_on_reload_failure.
   */
  | {
      readonly type: 'restored';
      readonly dests: readonly string[];
      readonly command: string;
      readonly outcome: string;
    }
  /** An existing file is about to be replaced for the first time, and was copied to `path`. */
  | { readonly type: 'original kept'; readonly dest: string; readonly path: string }
  /** A command was skipped, see {@link PassOptions.skipsUnavailable}. */
  | {
      readonly type: 'skipped';
      readonly dests: readonly string[];
      readonly kind: 'check' | 'reload';
      readonly reason: string;
    }
  /** A resource is no longer declared; its file stays. */
  | { readonly type: 'removed'; readonly resource: string; readonly dest: string }
  | { readonly type: 'configuration'; readonly resources: number; readonly problems: readonly string[] };

/** A file was replaced, or removed with its item. */
export interface Swapped {
  readonly type: 'swapped';
  readonly target: Target;
  readonly due: Due;
  /** Revision of the keys. */
  readonly revision: number;
  /** Undefined if there was, or is, no file. */
  readonly before: Buffer | undefined;
  readonly after: Buffer | undefined;
  readonly isSensitive: boolean;
  /** The file had been edited by hand. */
  readonly drift: boolean;
  /** Clock.monotonicMs() */
  readonly atMs: number;
  /** How the service took it; undefined if there is none. */
  readonly service?: Taken | undefined;
}

/** How a service took a file, such as `active` in `nginx`. */
export interface Taken {
  readonly name: string;
  readonly status: ServiceResult['status'];
  readonly reason: string;
  readonly durationMs: number;
}

/** How a reload has ended. */
export interface ReloadOutcome {
  readonly dests: readonly string[];
  readonly command: string;
  readonly ok: boolean;
  readonly outcome: string;
  /** The last lines of its output. */
  readonly output: string;
  readonly durationMs: number;
  /** Set if a service was told instead of running a command. */
  readonly service?: Taken | undefined;
}

/** Facts that are reported while files are processed. Events, metrics and progress are derived from them. */
export type Fact =
  | Activity
  | Notice
  | Swapped
  /** One run of a template, including lookups. */
  | { readonly type: 'rendered'; readonly durationMs: number }
  | { readonly type: 'command ended'; readonly kind: CommandKind; readonly durationMs: number };
