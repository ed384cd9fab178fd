// The names of states and reasons, which confetctl, the hosts' reports, the metrics and the web page have in common.

import { TRIGGER_TEXT } from '../lib/text/index.js';
import {
  RenderReconcile_Trigger,
  type RenderStatusResponse,
  type ResourceStatus,
  type Status,
  Status_State,
} from './generated/render.js';

/** The maximum number of `keys` in a `RenderWaitRequest`. */
export const MAX_WAIT_KEYS = 1_000;

/** The states of a file or a hook as JSON and the labels of metrics spell them, the most severe first. */
export const STATES = ['failed', 'blocked', 'paused', 'pending', 'up_to_date'] as const;
export type State = (typeof STATES)[number];

/** A state in which the keys aren't applied until somebody acts, or a retry succeeds. */
export type ProblemState = Exclude<State, 'pending' | 'up_to_date'>;

/** A state that this version doesn't know counts as pending: nothing says that the file is up to date. */
export function stateName(status: Pick<Status, 'state'> | undefined): State {
  const name = Status_State[status?.state ?? Status_State.UNSPECIFIED]?.toLowerCase();
  return STATES.find((state) => state === name) ?? 'pending';
}

export function isProblem(state: State): state is ProblemState {
  return state !== 'pending' && state !== 'up_to_date';
}

/** A state as people read it, such as `up to date`. */
export function stateText(state: State | 'offline' | 'stopped' | 'unknown'): string {
  return state.replaceAll('_', ' ');
}

/** Describes the event that made the renderer render a file, such as `keys changed`. */
export function describeTrigger(trigger: RenderReconcile_Trigger): string {
  const texts: Readonly<Record<string, string>> = TRIGGER_TEXT;
  return texts[RenderReconcile_Trigger[trigger]?.toLowerCase() ?? ''] ?? 'unknown cause';
}

/** Whether a warning says that a list has keys, but no valid one. That is a problem, although its file is up to date. */
export function isInvalidList({ code }: { readonly code: string }): boolean {
  return code === 'ListInvalid';
}

/** The word that introduces a warning. See `Reason.is_expected`. */
export function warningLabel(
  warning: { readonly code: string; readonly isExpected?: boolean | undefined } | undefined,
): string {
  if (warning !== undefined && isInvalidList(warning)) return 'problem';
  return warning?.isExpected ? 'note' : 'warning';
}

/** What a failed wait knows of the version that a file had before. See docs/reference/exit-codes.md. */
export type PreviousFile = 'serving' | 'in_place' | 'missing' | 'unconfirmed';

/**
 * A renderer's status for frequent callers. Files with nothing to report are only counted, and edits by hand are known
 * only from the last scan of the disk. Without `resources`, the type can't be taken for the whole status.
 */
export interface BriefStatus extends Omit<RenderStatusResponse, 'resources'> {
  /** The files that aren't up to date, or have a warning. */
  readonly notableFiles: readonly ResourceStatus[];
  /** The number of all files. */
  readonly fileCount: number;
}

export interface StatusOptions {
  /** Relies on the last scan of the disk, like {@link BriefStatus}. For metrics and health checks, which list every file. */
  readonly skipsScan?: boolean;
}
