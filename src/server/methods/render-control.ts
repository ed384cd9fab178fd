import type {
  RenderAcceptResponse,
  RenderHostResponse,
  RenderPauseResponse,
  RenderPreviewResponse,
  RenderRefreshResponse,
  RenderStatusResponse,
  RenderTurnRequest,
  RenderTurnResponse,
  RenderWaitResponse,
  RenderWhyResponse,
} from '../../proto/generated/render.ts';
import type {
  BriefStatus,
  FileSelection,
  PredictionRequest,
  Refusal,
  StatusForCaller,
} from '../../proto/index.ts';
import type { ContentOrigin } from '../authorization/visibility.ts';

export interface Explanation extends RenderWhyResponse {
  /** The diff has lines that weren't rendered from the file's keys, such as those of a manual edit. */
  readonly diffIsForeign?: boolean;
}

/** The interface of the daemon's renderer for the API; the renderer itself runs in a worker thread. */
export interface RenderControl {
  /** Examines all files and services first. A poll repeats no failed check or probe. */
  status(isPoll?: boolean): Promise<RenderStatusResponse>;
  /** Fails with the name of a slow template if that keeps the renderer from answering the call. */
  unlessBlocked?<T>(call: Promise<T>): Promise<T>;
  briefStatus(files?: FileSelection): Promise<BriefStatus>;
  /** The daemon's place in the fleet. With `readStatus`, the only host adds the records that it derives from that status. */
  host(readStatus?: () => Promise<StatusForCaller>): Promise<RenderHostResponse>;
  /**
   * Explains what a file is rendered from, selected by its path or else by its resource. Each list has at most `limit`
   * entries. With `reveal`, sensitive values aren't redacted. With `texts`, the file and its templates are included.
   */
  why(dest: string, resource: string, limit: number, reveal?: boolean, texts?: boolean): Promise<Explanation>;
  origins(): Promise<FileOrigins>;
  /** Pauses a file or a hook, or all for undefined, for `forMs` milliseconds; 0 pauses until it is resumed. */
  pause(dest: string | undefined, forMs: number, by: string): Promise<RenderPauseResponse>;
  /** Ends the pause of a file or a hook, or all pauses for undefined. */
  resume(dest: string | undefined): Promise<void>;
  /**
   * Releases a file that is blocked because its key source can't be trusted (it is another cluster, is older than the
   * file, or has none of its keys) or because it was edited by hand; for undefined, every file that is blocked because of
   * the source. Returns the paths of the released files. Given the name of a failed hook, skips the changes it has failed on.
   */
  accept(dest: string | undefined): Promise<RenderAcceptResponse>;
  /** Retries a file or a hook now, or all failed ones for undefined. Returns their paths and names. */
  retry(dest: string | undefined): Promise<readonly string[]>;
  /**
   * Resolves when all files that a change affects have been applied or have failed, or after `timeoutMs` (which must be
   * positive) with `timedOut`. See `RenderWaitRequest`. With `reveal`, the errors aren't redacted.
   */
  wait(
    revision: number,
    timeoutMs: number,
    change: {
      readonly keys?: readonly string[];
      readonly since?: number;
      readonly includesEarlier?: boolean;
      readonly serversTimeoutMs?: number | undefined;
      readonly skipsHooks?: boolean | undefined;
      readonly digest?: string | undefined;
      readonly listsSince?: number | undefined;
    },
    reveal?: boolean,
  ): Promise<RenderWaitResponse>;
  /** Returns a revision that includes every change of the source before this call. Rejects if it can't be read in time. */
  refresh(timeoutMs: number): Promise<RenderRefreshResponse>;
  /** Serves the call `Turn`, with the daemon's own rights in the store. */
  turn(request: RenderTurnRequest, signal: AbortSignal): Promise<RenderTurnResponse>;
  /** Why a change that waits must not be stored. */
  validate(request: PredictionRequest, signal: AbortSignal): Promise<readonly Refusal[]>;
  /** What a change would do to the files and hooks or, with a `pastRevision`, what that has done to the files. */
  describeChange(request: PredictionRequest, signal: AbortSignal): Promise<RenderPreviewResponse>;
}

/** What the daemon's files are made from, which decides who may see them and the output of their commands. */
export interface FileOrigins {
  /** By destination. A command that runs for a file may quote every file in its `groups`. */
  readonly files: ReadonlyMap<
    string,
    ContentOrigin & { readonly groups: readonly string[]; readonly rollout?: string }
  >;
  /** By the name of a group, the subtrees of each resource in it. A group of one item of a `for_each` is left out. */
  readonly groups: ReadonlyMap<string, readonly (readonly string[])[]>;
}
