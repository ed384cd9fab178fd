// Writes the user's edits, and finds out what has become of a write that got no response.

import { signal } from '@preact/signals';
import { isUnanswered, RpcError } from './api/gateway.ts';
import { compareAndSwap, type KeyValue, type KeyWrite, readVersions } from './api/kv.ts';
import { fetchChangesSince } from './recent-changes.ts';
import { cluster } from './state.ts';

export type Outcome =
  /** `isMessageKept` is undefined if the keys have the new values, but no response says which write has set them. */
  | { readonly type: 'saved'; readonly isMessageKept?: boolean }
  /** Nothing was written, because another write has already stored the same values. */
  | { readonly type: 'already stored' }
  /** Nothing was written. `current` has the version of each key, or undefined for a missing one. */
  | { readonly type: 'conflict'; readonly current: readonly (KeyValue | undefined)[] }
  /** The request got no response, and the keys haven't changed. */
  | { readonly type: 'lost' };

const SAVED: Outcome = { type: 'saved' };
const RETRY_MS = 1_000;
/** A host that has been suspended may read an inquiry before the write, so one answer isn't enough. */
const ANSWERS_UNTIL_LOST = 2;
/** No version of a key has this revision. */
const NO_REVISION = -1;

/** Set until the outcome of a write is known. Fields are read-only meanwhile, because a success closes their form. */
export const isSaving = signal(false);

interface SaveOptions {
  /** Why the change is made; '' for no message. */
  readonly message: string;
  /** Called if the write gets no response, before the inquiries begin. */
  readonly onUnknown: () => void;
  /** Ends the inquiries. */
  readonly signal: AbortSignal;
}

/**
 * Writes all keys, unless one has changed since its `base`. Resolves with undefined if the signal has aborted.
 * @throws {RpcError} If the write, or an inquiry about it, is refused.
 */
export async function save(writes: readonly KeyWrite[], options: SaveOptions): Promise<Outcome | undefined> {
  const since = cluster.value?.revision ?? 0;
  try {
    const { current, isMessageKept } = await compareAndSwap(writes, options.message);
    if (current === undefined) return { type: 'saved', isMessageKept };
    return areStored(writes, current) ? { type: 'already stored' } : { type: 'conflict', current };
  } catch (error) {
    if (!isUnanswered(error)) throw error;
  }
  options.onUnknown();
  for (let answers = 0; ;) {
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    if (options.signal.aborted) return undefined;
    try {
      const outcome = await inquire(writes, since);
      if (outcome.type !== 'lost' || ++answers === ANSWERS_UNTIL_LOST) return outcome;
    } catch (error) {
      if (isUnanswered(error)) continue;
      if (!(error instanceof RpcError)) throw error;
      throw new RpcError(error.code, `it isn't known whether the change was saved: ${error.message}`);
    }
  }
}

/** Finds out whether the writes were stored after the revision `since`. */
async function inquire(writes: readonly KeyWrite[], since: number): Promise<Outcome> {
  // Unlike a read, a write that can't succeed is applied after all that the host has proposed so far.
  const { current = [] } = await compareAndSwap(
    writes.map((write) => ({ ...write, base: { modRevision: NO_REVISION } })),
  );
  if (areStored(writes, current)) return SAVED;
  if (writes.every(({ base }, at) => base?.modRevision === current[at]?.modRevision)) return { type: 'lost' };
  return (await wereReplaced(writes, since)) ? SAVED : { type: 'conflict', current };
}

/** Whether the history has the writes, although a key has changed again. */
async function wereReplaced(writes: readonly KeyWrite[], since: number): Promise<boolean> {
  // The deletion of a missing key isn't in the history.
  const first = writes.find(({ value, base }) => value !== undefined || base !== undefined);
  if (first === undefined) return false;
  const after = Math.max(since, first.base?.modRevision ?? 0);
  const history = await fetchChangesSince([{ key: first.key, end: '' }], after);
  if (history === undefined) throw new RpcError('not_found', 'the history is incomplete');
  const revision = history.changes.findLast(({ value }) => value === first.value)?.revision;
  const keys = writes.map(({ key }) => key);
  return revision !== undefined && areStored(writes, await readVersions(keys, revision));
}

function areStored(writes: readonly KeyWrite[], versions: readonly (KeyValue | undefined)[]): boolean {
  return writes.every(({ value, base, lease = base?.lease ?? '0' }, at) => {
    const version = versions[at];
    return version === undefined ? value === undefined : version.value === value && version.lease === lease;
  });
}
