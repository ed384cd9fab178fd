import { fitsEnvironmentVariable } from '../../lib/subprocess/index.ts';
import { hasLoneBytes } from '../../lib/text/index.ts';
import type { ChangeVariable } from '../confdir/index.ts';
import { eventJson, type HookEvent, originFields, v2Action } from './event.ts';

export const GAP_CAUSES = ['compacted', 'no_history', 'replaced', 'blocked', 'dropped'] as const;

/** Changes may be missing from the events, up to and including `revision`. */
export interface Gap {
  /**
   * `compacted`: the store has discarded that part of its history. `no_history`: the backend keeps none. `replaced`: the
   * store is another one or was restored from a backup, or the checkpoint is lost. `blocked`: the hook was blocked while
   * its keys seemed lost. `dropped`: too many changes were waiting for the hook, and the backend has no history.
   */
  readonly cause: (typeof GAP_CAUSES)[number];
  readonly revision: number;
  /** Set for a `blocked` gap that was skipped after an operator had accepted the block, so that it is no warning. */
  readonly isAccepted?: boolean;
}

/** Complete revisions, up to and including `revision`. */
export interface HookBatch {
  readonly revision: number;
  readonly events: readonly HookEvent[];
  readonly gap?: Gap | undefined;
}

/** The input of one run of a hook. */
export interface HookInput extends HookBatch {
  /**
   * Number of changes that the events represent; greater than the number of events if only the last one of each key was
   * kept.
   */
  readonly count: number;
}

/** Whether a hook has to run for a batch. */
export function hasWork({ events, gap }: HookBatch): boolean {
  return events.length > 0 || gap !== undefined;
}

/**
 * Whether there is a gap, an existing key, or a change of a layer beside the store. No revision shows whether these were
 * delivered.
 */
export function lacksRevision(input: Pick<HookBatch, 'events' | 'gap'> | undefined): boolean {
  return (
    input !== undefined &&
    (input.gap !== undefined ||
      input.events.some(({ modRevision, change }) => modRevision === 0 || change === 'existing'))
  );
}

/** Joins the inputs of two consecutive runs. */
export function concatInputs(older: HookInput, newer: HookInput): HookInput {
  return {
    revision: newer.revision,
    events: [...older.events, ...newer.events],
    gap: newer.gap ?? older.gap,
    count: older.count + newer.count,
  };
}

/** Returns the part of an input that comes after a revision; undefined if there is none. */
export function inputAfter(input: HookInput, revision: number): HookInput | undefined {
  const events = input.events.filter(({ modRevision }) => modRevision > revision);
  const gap = input.gap !== undefined && input.gap.revision > revision ? input.gap : undefined;
  if (events.length === 0 && gap === undefined) return undefined;
  return { ...input, events, gap, count: input.count - (input.events.length - events.length) };
}

/** The environment of a run with a batch. No variable describes a single change, or a script would miss the others. */
export function batchEnvironment({ revision, count, gap }: HookInput): Record<string, string> {
  return {
    CONFETD_REVISION: String(revision),
    CONFETD_COUNT: String(count),
    ...(gap !== undefined && { CONFETD_GAP: gap.cause }),
  };
}

/**
 * The environment of a run for one change or a gap: the change as raw text, under etcdctl's variable names and confetd's
 * own. A key or value that doesn't fit into a variable is omitted.
 */
export function hookEnvironment(input: HookInput): Record<string, string> {
  const [event] = input.events;
  if (event === undefined) return batchEnvironment(input);
  const env: Partial<Record<ChangeVariable, string>> = {
    ETCD_WATCH_ACTION: v2Action(event),
    ETCD_WATCH_EVENT_TYPE: event.type === 'put' ? 'PUT' : 'DELETE',
    ETCD_WATCH_MODIFIED_INDEX: String(event.modRevision),
    ETCD_WATCH_REVISION: String(event.modRevision),
  };
  if (fitsVariable(event.key)) env.ETCD_WATCH_KEY = env.CONFETD_KEY = event.key;
  if (fitsVariable(event.value)) env.ETCD_WATCH_VALUE = env.CONFETD_VALUE = event.value;
  if (event.change !== undefined) env.CONFETD_CHANGE = event.change;
  if (fitsVariable(event.previous)) env.CONFETD_PREVIOUS = event.previous;
  const { author, time, message } = originFields(event);
  if (fitsVariable(author)) env.CONFETD_AUTHOR = author;
  if (time !== undefined) env.CONFETD_TIME = time;
  if (fitsVariable(message)) env.CONFETD_MESSAGE = message;
  return { ...batchEnvironment(input), ...env };
}

/** Node.js passes variables as UTF-8, which would replace any other byte. */
function fitsVariable(text: string | undefined): text is string {
  return text !== undefined && fitsEnvironmentVariable(text) && !hasLoneBytes(text);
}

/**
 * The batch as JSON lines, one event each, for standard input. Lines are encoded on demand: escaping can make a value six
 * times as long, so all of them together may not fit into memory.
 */
export function* toJsonLines(input: HookInput): Iterable<string> {
  for (const event of input.events) yield `${JSON.stringify(eventJson(event))}\n`;
}
