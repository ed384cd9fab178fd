import type { Reloaded } from '../pass/activate/reload.js';
import type { Notice, ReloadOutcome, Taken } from '../pass/facts.js';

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
  /** Why it has failed; undefined if it has succeeded. */
  readonly error: string | undefined;
  readonly warning: string | undefined;
  readonly retryInMs: number | undefined;
}

/** Events of a renderer, for live output. Log messages are separate, see Log. */
export type RenderEvent =
  | Notice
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
      /** How its service took it; undefined if it has none. */
      readonly service?: Taken | undefined;
      /** A unified diff of limited size; undefined if diffs are off, or if the file is new, sensitive or too large. */
      readonly diff: string | undefined;
    })
  | FileEvent<'in sync'>
  | (FileEvent<'failed'> & { readonly error: string; readonly retryInMs: number | undefined })
  /** The file is deliberately left as it is: the source is behind, a guard applies, or it was edited by hand. */
  | {
      readonly type: 'held';
      readonly resource: string;
      readonly dest: string;
      readonly state: 'blocked' | 'paused';
      readonly reason: string;
    }
  | (ReloadOutcome & { readonly type: 'reload'; readonly retryInMs: number | undefined })
  /** The item that a file was made for is gone, so the file was removed. */
  | FileEvent<'pruned'>
  /** The status of a hook has changed. `run` is set if that is because a run has ended. */
  | { readonly type: 'hook'; readonly name: string; readonly run?: HookRunEvent | undefined }
  | { readonly type: 'source lost'; readonly source: string; readonly reason: string }
  | { readonly type: 'source back'; readonly source: string; readonly revision: number }
  /** Files of one reload group are in use: swapped, verified, and the reload was attempted. */
  | { readonly type: 'applied'; readonly dests: readonly string[] }
  /** A change that may affect a file has arrived. Not emitted again before `settled`. */
  | { readonly type: 'unsettled' }
  /** Every change up to this revision has been applied or has failed. Emitted after changes that may affect a file. */
  | { readonly type: 'settled'; readonly revision: number }
  /** All files match the keys for the first time since startup, so services that need them can start. */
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
    };

export function reloadEvent(reloaded: Reloaded, retryInMs: number | undefined): RenderEvent {
  const { command, dests, ok, outcome, output, durationMs, service } = reloaded;
  return { type: 'reload', command, dests, ok, outcome, output, durationMs, retryInMs, service };
}
