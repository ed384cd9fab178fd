import type { ChangeOrigin } from '../../backends/index.ts';
import { authorName, bytesOf, hasLoneBytes } from '../../lib/text/index.ts';
import type { Hook } from '../confdir/index.ts';

/** One change of one key, as hooks see it. Keys and values are exact: see lib/text/byte-text.ts. */
export interface HookEvent {
  readonly type: 'put' | 'delete';
  /**
   * What has happened to the key: `created`, `changed` or `unchanged` for a put, `deleted` or `expired` for a delete.
   * Undefined if the source doesn't reveal it. `existing` is no change, but a key that `on_start` gives the hook.
   */
  readonly change?: 'created' | 'changed' | 'unchanged' | 'existing' | 'deleted' | 'expired' | undefined;
  readonly key: string;
  /** Empty for a delete. */
  readonly value: string;
  /** The value before the change; undefined if there was none, or if it is unknown. */
  readonly previous?: string | undefined;
  /** 0 if the source has no revisions per key. */
  readonly modRevision: number;
  readonly createRevision?: number;
  /** Who has made the change, when and why; undefined if the source doesn't say. */
  readonly origin?: ChangeOrigin | undefined;
  /**
   * Set if the event stands for several changes of its key: the first of them. Its revision holds the checkpoint back,
   * and its `change` shows whether the key existed before all of them.
   */
  readonly first?: Pick<HookEvent, 'change' | 'modRevision'>;
}

/** What a put has done to a key that had the value `previous`, or didn't exist. */
export function changeOfPut(value: string, previous: string | undefined): HookEvent['change'] {
  if (previous === undefined) return 'created';
  return previous === value ? 'unchanged' : 'changed';
}

/** Leaves out the puts that change nothing, unless the hook asks for them. */
export function eventsToRun(events: readonly HookEvent[], { onUnchanged }: Hook): readonly HookEvent[] {
  return events.filter(({ change }) => change !== 'unchanged' || onUnchanged === 'run');
}

/**
 * Returns one event that stands for two of the same key: it leads from before the older one to after the newer one. No
 * checkpoint may pass the older event before the result is delivered.
 */
export function coalesceEvents(older: HookEvent, newer: HookEvent): HookEvent {
  const { previous } = older;
  const { change, modRevision } = older.first ?? older;
  const first = { change, modRevision: modRevision || newer.modRevision };
  if (newer.type === 'delete') return { ...newer, previous, first };
  // A missing previous value means either that the key didn't exist, or that the source hasn't revealed the value.
  const isKnown = previous !== undefined || change === 'created';
  return { ...newer, previous, first, change: isKnown ? changeOfPut(newer.value, previous) : undefined };
}

/** The event for `JSON.stringify`. As in a file of keys, text that isn't UTF-8 is in `NAME_base64` instead of `NAME`. */
export function eventJson(event: HookEvent): object {
  const { type, change, key, value, previous, modRevision, createRevision } = event;
  return {
    type,
    action: v2Action(event),
    change,
    ...textField('key', key),
    ...textField('value', type === 'put' ? value : undefined),
    ...textField('previous', previous),
    modRevision,
    createRevision,
    ...originFields(event),
  };
}

/** The origin as a hook gets it. What the source doesn't know is undefined. */
export function originFields({
  origin,
}: HookEvent): Readonly<Record<'author' | 'time' | 'message', string | undefined>> {
  return {
    author: origin?.changedBy && authorName(origin.changedBy),
    time: origin?.changedAt ? new Date(origin.changedAt).toISOString() : undefined,
    message: origin?.message,
  };
}

/** The action's name in the v2 API. */
export function v2Action({ type }: HookEvent): string {
  return type === 'put' ? 'set' : 'delete';
}

function textField(name: string, text: string | undefined): object {
  return text !== undefined && hasLoneBytes(text)
    ? { [`${name}_base64`]: bytesOf(text).toString('base64') }
    : { [name]: text };
}
