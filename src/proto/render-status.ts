// The names of states and reasons, which confetctl, the hosts' reports, the metrics and the web page have in common.

import { MAX_NAME_LENGTH } from '../lib/index.ts';
import { TRIGGER_TEXT } from '../lib/text/index.ts';
import { enumName } from './enum-name.ts';
import {
  RenderReconcile_Trigger,
  type RenderStatusResponse,
  type ResourceStatus,
  type Status,
  Status_State,
} from './generated/render.ts';

const MAX_WAIT_KEYS = 1_000;
/** A third of the server's default limit for a request. */
const MAX_WAIT_BYTES = 500_000;

export const WAIT_LIMITS = `at most ${MAX_WAIT_KEYS} keys, of ${MAX_NAME_LENGTH} bytes each and ${MAX_WAIT_BYTES} in all`;

/** Whether a wait may list these keys. For a larger change, it names only the revisions. */
export function fitsInWait(keys: readonly (string | Uint8Array)[]): boolean {
  return (
    keys.length <= MAX_WAIT_KEYS &&
    keys.every(({ length }) => length <= MAX_NAME_LENGTH) &&
    keys.reduce((sum, { length }) => sum + length, 0) <= MAX_WAIT_BYTES
  );
}

/** Divides keys into lists that fit in a wait, also as JSON. Leaves out those that are too long for templates to see. */
export function partsForWaits(keys: readonly Buffer[]): readonly (readonly Buffer[])[] {
  const parts: Buffer[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const key of keys.filter(({ length }) => length <= MAX_NAME_LENGTH)) {
    const size = JSON.stringify(key.toString('latin1')).replace(/[^ -~]/g, '\\udc00').length;
    bytes += size;
    if (bytes > MAX_WAIT_BYTES || parts.at(-1)?.length === MAX_WAIT_KEYS) {
      parts.push([]);
      bytes = size;
    }
    parts.at(-1)?.push(key);
  }
  return parts;
}

/** See {@link FileSelection}. A host's report describes no more files than this. */
export const MAX_LISTED_PENDING = 20;

/** The states of a file or a hook as JSON and the labels of metrics spell them, the most severe first. */
export const STATES = ['failed', 'blocked', 'paused', 'pending', 'up_to_date'] as const;
export type State = (typeof STATES)[number];

/** A state in which the keys aren't applied until somebody acts, or a retry succeeds. */
export type ProblemState = Exclude<State, 'pending' | 'up_to_date'>;

/** A state that this version doesn't know counts as pending: nothing says that the file is up to date. */
export function stateName(status: Pick<Status, 'state'> | undefined): State {
  const name = enumName(Status_State, status?.state ?? Status_State.UNSPECIFIED)?.toLowerCase();
  return STATES.find((state) => state === name) ?? 'pending';
}

export function isProblem(state: State): state is ProblemState {
  return state !== 'pending' && state !== 'up_to_date';
}

/** A state as people read it, such as `up to date`. */
export function stateText(state: State | 'warning' | 'offline' | 'stopped' | 'unknown' | 'critical'): string {
  return state.replaceAll('_', ' ');
}

/** Describes the event that made the renderer render a file, such as `keys changed`. */
export function describeTrigger(trigger: RenderReconcile_Trigger): string {
  const texts: Readonly<Record<string, string>> = TRIGGER_TEXT;
  return texts[enumName(RenderReconcile_Trigger, trigger)?.toLowerCase() ?? ''] ?? 'unknown cause';
}

/** Whether a reason says that its `rollout` is halted. A file that the halt blocks has that reason, and so has the daemon. */
export function isHalt({ code }: { readonly code: string }): boolean {
  return code === 'RolloutHalted';
}

/** The word that introduces a warning. See `Reason.is_expected`. */
export function warningLabel(
  warning: { readonly code: string; readonly isExpected?: boolean | undefined } | undefined,
): string {
  // A list that has keys, but no valid one, is a problem, although its file is up to date.
  if (warning?.code === 'ListInvalid') return 'problem';
  return warning?.isExpected ? 'note' : 'warning';
}

/** What a failed wait knows of the version that a file had before. See docs/reference/waits.md. */
export type PreviousFile = 'serving' | 'in_place' | 'missing' | 'unconfirmed';

/**
 * A renderer's status for frequent callers. Files with nothing to report are only counted, and edits by hand are known
 * only from the last scan of the disk. Without `resources`, the type can't be taken for the whole status.
 */
export interface BriefStatus extends Omit<RenderStatusResponse, 'resources'> {
  /** The files of the caller's {@link FileSelection}. */
  readonly notableFiles: readonly ResourceStatus[];
  /** The number of pending files that the selections `unready` and `reported` leave out. */
  readonly unlistedPending?: number;
  /** The number of all files. */
  readonly fileCount: number;
  /** With the selection `monitored`: those of each `for_each`, and of the other listed files. */
  readonly counters?: readonly ResourceCounters[];
}

/** The number of files in a state. The selection must include those that aren't up to date. */
export function countFiles(
  { notableFiles, unlistedPending = 0, fileCount }: BriefStatus,
  state: State,
): number {
  const unlisted: Partial<Record<State, number>> = {
    pending: unlistedPending,
    up_to_date: fileCount - notableFiles.length - unlistedPending,
  };
  return (unlisted[state] ?? 0) + notableFiles.filter(({ status }) => stateName(status) === state).length;
}

/**
 * The files that a {@link BriefStatus} lists.
 * - `unready`: those that aren't up to date.
 * - `notable`, the default: also those with a warning.
 * - `reported`: the same, for a host's reports.
 * - `monitored`: also the others that have metrics of their own. See docs/reference/metrics.md.
 *
 * At a start, all files are pending. So `unready` and `reported`, which are asked for again and again, list only the
 * first {@link MAX_LISTED_PENDING} files that are merely pending, and count the others.
 *
 * Only `notable`, `reported` and `all` come with `declared`, which takes a pass over all files.
 */
export type FileSelection =
  'none' | 'unready' | 'notable' | 'reported' | 'monitored' | 'all' | { readonly dest: string };

/** The counters of a file, or the sums over the files of a `for_each`, whose `dest` is that of conf.d. */
export type ResourceCounters = Pick<
  ResourceStatus,
  'name' | 'dest' | 'renders' | 'renderMs' | 'failures' | 'swaps' | 'drifts' | 'reloads' | 'failedReloads'
>;

/** A daemon's status, and the part of it that a caller may see, unless that is all of it. */
export interface StatusForCaller {
  readonly status: RenderStatusResponse;
  readonly visible?: RenderStatusResponse;
}
