import { fitsEnvironmentVariable } from '../../lib/subprocess/index.js';

/** One change of one key, as hooks see it. */
export interface HookEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  /** Empty for a delete. */
  readonly value: string;
  /** 0 if the source has no revisions per key. */
  readonly modRevision: number;
  readonly createRevision?: number;
}

/** Changes may be missing from the events, up to and including `revision`. */
export interface Gap {
  /**
   * `compacted`: the store has discarded that part of its history. `no_history`: the backend keeps none. `replaced`: the
   * store is another one, or was restored from a backup.
   */
  readonly cause: 'compacted' | 'no_history' | 'replaced';
  readonly revision: number;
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
  /** Number of changes whose events were dropped; the hook should then reread everything. */
  readonly dropped: number;
}

/** Joins the inputs of two consecutive runs. */
export function concatInputs(older: HookInput, newer: HookInput): HookInput {
  return {
    revision: newer.revision,
    events: [...older.events, ...newer.events],
    gap: newer.gap ?? older.gap,
    count: older.count + newer.count,
    dropped: older.dropped + newer.dropped,
  };
}

/** Returns the part of an input that comes after a revision; undefined if there is none. */
export function inputAfter(input: HookInput, revision: number): HookInput | undefined {
  const events = input.events.filter(({ modRevision }) => modRevision > revision);
  const gap = input.gap !== undefined && input.gap.revision > revision ? input.gap : undefined;
  if (events.length === 0 && gap === undefined) return undefined;
  return { ...input, events, gap, count: input.count - (input.events.length - events.length) };
}

/**
 * The environment of a run: the last event as raw text, under etcdctl's variable names and confetd's own. A key or
 * value that doesn't fit into a variable is omitted; standard input contains it.
 */
export function hookEnvironment(input: HookInput): Record<string, string> {
  const last = input.events.at(-1);
  const env: Record<string, string> = {
    CONFETD_REVISION: String(input.revision),
    CONFETD_COUNT: String(input.count),
    CONFETD_DROPPED: String(input.dropped),
  };
  if (input.gap !== undefined) env.CONFETD_GAP = input.gap.cause;
  if (last === undefined) return env;
  env.ETCD_WATCH_ACTION = v2Action(last);
  env.ETCD_WATCH_EVENT_TYPE = last.type === 'put' ? 'PUT' : 'DELETE';
  env.ETCD_WATCH_MODIFIED_INDEX = String(last.modRevision);
  env.ETCD_WATCH_REVISION = String(last.modRevision);
  if (fitsEnvironmentVariable(last.key)) env.ETCD_WATCH_KEY = env.CONFETD_KEY = last.key;
  if (fitsEnvironmentVariable(last.value)) env.ETCD_WATCH_VALUE = last.value;
  return env;
}

/**
 * The batch as JSON lines, one event each, for standard input. Lines are encoded on demand: escaping can make a value six
 * times as long, so all of them together may not fit into memory.
 */
export function* toJsonLines(input: HookInput): Iterable<string> {
  for (const event of input.events) {
    const { type, key, modRevision, createRevision } = event;
    const value = type === 'put' ? event.value : undefined;
    yield `${JSON.stringify({ type, action: v2Action(event), key, value, modRevision, createRevision })}\n`;
  }
}

/** The action's name in the v2 API. */
function v2Action({ type }: HookEvent): string {
  return type === 'put' ? 'set' : 'delete';
}
