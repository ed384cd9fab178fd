import type { GracefulStop, Health, ServiceResult } from '../../services/index.ts';
import type { CommandKind } from './record.ts';

/** What is being done at the moment, to show progress. */
export type Activity =
  | { readonly type: 'files'; readonly count: number }
  | { readonly type: 'rendering'; readonly dest: string; readonly revision: number }
  | { readonly type: 'command'; readonly kind: CommandKind; readonly dests: readonly string[] };

/** What a service has done with its files, such as `active` in `nginx`. */
export interface ServiceSummary {
  readonly name: string;
  readonly status: ServiceResult['status'] | 'notInEffect';
  readonly reason: string;
  readonly durationMs: number;
}

/** An event about one file at one revision of the keys. */
interface FileEvent<Type> {
  readonly type: Type;
  readonly resource: string;
  readonly dest: string;
  readonly revision: number;
}

interface HookRunEvent {
  readonly revision: number;
  readonly durationMs: number;
  /** Why the run has failed; undefined if it has succeeded. */
  readonly error: string | undefined;
  readonly warning: string | undefined;
  readonly retryInMs: number | undefined;
}

/** Events of a renderer, for live output. Log messages are separate, see Log. */
export type RenderEvent =
  /** Something isn't as the resource requests, but the file is rendered. Reported once. */
  | { readonly type: 'warning'; readonly resource: string; readonly dest: string; readonly message: string }
  /** A one-shot has changed a file that has a note: a warning that is no sign of a mistake. */
  | { readonly type: 'note'; readonly dest: string; readonly message: string }
  /** The previous files were restored, because a verify command failed, or a reload with rollback_on_reload_failure. */
  | {
      readonly type: 'restored';
      readonly dests: readonly string[];
      readonly command: string;
      readonly outcome: string;
    }
  /** An existing file is about to be replaced for the first time, and was copied to `path`. */
  | { readonly type: 'original kept'; readonly dest: string; readonly path: string }
  /** A check was skipped, see `RenderOptions.skipsUnavailable`. */
  | { readonly type: 'skipped'; readonly dests: readonly string[]; readonly reason: string }
  /** A resource is no longer declared; its file stays. */
  | { readonly type: 'removed'; readonly resource: string; readonly dest: string }
  | {
      readonly type: 'configuration';
      readonly resources: number;
      readonly problems: readonly string[];
      /** The program and the graceful stop signal of each service. */
      readonly gracefulStops: readonly GracefulStop[];
      /** The names of the resources' rollouts. */
      readonly rollouts: readonly string[];
    }
  /** The health of a service has changed by itself. */
  | {
      readonly type: 'service';
      readonly service: string;
      readonly status: Health['status'];
      readonly message: string;
    }
  | (FileEvent<'written'> & {
      /** Time from the commit of the newest change to the swap; undefined if no change caused it. */
      readonly latencyMs: number | undefined;
      /** The first few keys whose changes caused it, and the number of all. */
      readonly causes: readonly string[];
      readonly causeCount: number;
      /** The file had been edited by hand. */
      readonly drift: boolean;
      /** Number of lines of a new file; undefined if it replaced another one. */
      readonly createdLines: number | undefined;
      /** The mode, if confetd has chosen it because the file is private. */
      readonly privateMode?: number | undefined;
      /** What the service did with the file; undefined if the file has no service. */
      readonly service?: ServiceSummary | undefined;
      /** A unified diff of limited size; undefined if diffs are off, or if the file is new, sensitive or too large. */
      readonly diff: string | undefined;
    })
  /** The files of a reconcile that are found to be up to date, for the first time or after a problem. */
  | { readonly type: 'unchanged'; readonly dests: readonly string[] }
  | (FileEvent<'failed'> & { readonly error: string; readonly retryInMs: number | undefined })
  /** The file is deliberately left as it is: the source is behind, a guard applies, or it was edited by hand. */
  | {
      readonly type: 'blocked' | 'paused';
      readonly resource: string;
      readonly dest: string;
      readonly reason: string;
    }
  | {
      readonly type: 'reload';
      readonly dests: readonly string[];
      readonly command: string;
      readonly ok: boolean;
      readonly outcome: string;
      /** The last lines of its output. */
      readonly output: string;
      readonly durationMs: number;
      readonly retryInMs: number | undefined;
      /** Undefined for a `reload_cmd`. */
      readonly service?: ServiceSummary | undefined;
    }
  /** The item that a file was created for is gone, so the file was removed. */
  | FileEvent<'pruned'>
  /** The status of a hook has changed. `run` is set if that is because a run has ended. */
  | { readonly type: 'hook'; readonly name: string; readonly run?: HookRunEvent | undefined }
  | { readonly type: 'source lost'; readonly source: string; readonly reason: string }
  | { readonly type: 'source back'; readonly source: string; readonly revision: number }
  /** Files may have become pending. Further changes of keys don't emit it again before `processed`. */
  | { readonly type: 'pending' }
  /** Every change up to this revision has been applied or has failed. Emitted after changes that may affect a file. */
  | { readonly type: 'processed'; readonly revision: number }
  /** All files match the keys, or are the last good ones, so a supervised command can start. */
  | { readonly type: 'complete'; readonly revision: number }
  /** Every resource has been tried at least once since startup. */
  | {
      readonly type: 'ready';
      readonly revision: number;
      readonly upToDate: number;
      readonly written: number;
      readonly failed: number;
      readonly blocked: number;
      readonly paused: number;
      /** Set if a file has failed because a key doesn't exist. */
      readonly lacksKeys?: true;
    };
