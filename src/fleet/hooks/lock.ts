import { sleep, type Timer } from '../../lib/io/index.ts';
import { printable } from '../../lib/text/index.ts';
import { deleteOp, modifiedAt } from '../../proto/index.ts';
import type { HookLock, LockRequest } from '../../render/hooks/index.ts';
import { type Entry, type KeyChange, singleKey } from '../api.ts';
import { renewUntilLost } from '../leases/lease.ts';
import { slotKey } from '../queue/keys.ts';
import { acquireSlot, type QueueDeps, type Slot } from '../queue/queue.ts';
import { follow } from '../records/follow.ts';
import type { IgnoredRecord } from '../records/parse.ts';

/** Another host takes over this long after the holder's death. Longer than an election, which must not end a run. */
export const LOCK_TTL_SECONDS = 6;
const RENEW_MS = 1_000;
/** A holder that can't renew its lease gives up before it expires, which leaves time to terminate the command. */
const GIVE_UP_MS = LOCK_TTL_SECONDS * 1_000 - 1_000;
/** How long the host that ran the hook last has to take the lock, before the others queue for it. */
const STANDBY_MS = 1_000;
/** Lets hosts that learn of a change at about the same time line up by name. */
const LINE_UP_MS = 100;
const MAX_HOST_NAME_LENGTH = 255;

export interface LockAttempt extends Omit<LockRequest, 'after'> {
  /** The prefix of the lock's queue. */
  readonly prefix: string;
  readonly host: string;
  /** See `PositionRecord.host`. */
  readonly lastHost: string;
  readonly onIgnored: (record: IgnoredRecord) => void;
  /** Called with an error of the store. Must abort the attempt's signal. */
  readonly onError: (error: unknown) => void;
}

export type LockResult =
  | { readonly status: 'acquired'; readonly slot: Slot }
  /** `held`: by a host that the caller doesn't know yet. `ended`: the caller should ask again. */
  | Exclude<HookLock, { status: 'acquired' }>;

/**
 * Waits for a hook's lock. The host that ran the hook last asks at once. The others stand by, and queue only if the lock
 * is free while they still need it, so they write nothing for an ordinary change.
 */
export async function awaitLock(
  attempt: LockAttempt,
  deps: QueueDeps,
  signal: AbortSignal,
): Promise<LockResult> {
  const { prefix, host, lastHost, failures, knownHolder, onIgnored, onError } = attempt;
  const isNext = host === lastHost && failures === 0;
  if (lastHost !== '' && lastHost !== host && failures === 0 && knownHolder === undefined)
    await sleep(deps.clock, STANDBY_MS, signal);
  const holder = await awaitRelease(attempt, deps, signal);
  if (holder !== undefined) return { status: 'held', host: holder };
  if (signal.aborted) return { status: 'ended' };
  const request = {
    prefix,
    // Hosts with fewer failures go first, or hosts whose command keeps failing could keep a healthy one from its turn.
    order: `${String(failures).padStart(6, '0')} ${host}`,
    value: host,
    parallel: 1,
    slotTtlSeconds: LOCK_TTL_SECONDS,
    delayMs: isNext ? 0 : LINE_UP_MS,
    onIgnored,
    onError,
  };
  const slot = await acquireSlot(request, deps, signal);
  return slot === undefined ? { status: 'ended' } : { status: 'acquired', slot };
}

/**
 * Waits until the present holder, if any, has released the lock. Returns its name at once if the caller doesn't know it.
 * A lock that lasts longer than any host would keep it is deleted, since it would block the hook indefinitely.
 */
async function awaitRelease(
  { prefix, host, knownHolder, limitMs, onError }: LockAttempt,
  deps: QueueDeps,
  signal: AbortSignal,
): Promise<string | undefined> {
  const key = slotKey(prefix, 0);
  const range = singleKey(key);
  const done = new AbortController();
  let newHolder: string | undefined;
  let abandoned: Timer | undefined;
  const remove = ({ modRevision }: Entry): void => {
    const compare = [modifiedAt(range.key, modRevision)];
    deps.api.txn({ compare, success: [deleteOp(range)], failure: [] }).catch(onError);
  };
  const update = (entries: ReadonlyMap<string, Entry>, changes: readonly KeyChange[] | undefined): void => {
    // Any change of the key ends the present holder's turn, even if the next one has taken it at once.
    const isReleased = changes !== undefined;
    const entry = entries.get(key);
    const isHeld = entry !== undefined && entry.lease !== 0n && !isReleased;
    const holder = isHeld ? printable(entry.value.slice(0, MAX_HOST_NAME_LENGTH)) : undefined;
    if (holder !== knownHolder && holder !== host) newHolder = holder;
    if (!isHeld || newHolder !== undefined) done.abort();
    else abandoned ??= deps.clock.schedule(limitMs + LOCK_TTL_SECONDS * 1_000, () => remove(entry));
  };
  await follow(range, { update, interrupted: onError }, deps, AbortSignal.any([signal, done.signal]));
  abandoned?.cancel();
  return newHolder;
}

/**
 * Renews a lock until `release` aborts. Aborts `release` when the lock is lost or has lasted `limitMs`, even during a
 * request.
 */
export async function keepLock(
  { lease, grantedAtMs }: Slot,
  limitMs: number,
  { api, clock }: QueueDeps,
  release: AbortController,
): Promise<void> {
  const { signal } = release;
  let deadline: Timer | undefined;
  const extend = (requestedAtMs: number): void => {
    const endMs = Math.min(requestedAtMs + GIVE_UP_MS, grantedAtMs + limitMs);
    deadline?.cancel();
    deadline = clock.schedule(endMs - clock.monotonicMs(), () => release.abort());
  };
  extend(grantedAtMs);
  signal.addEventListener('abort', () => deadline?.cancel());
  await renewUntilLost({ id: lease, intervalMs: RENEW_MS, onRenewed: extend }, { api, clock }, signal);
  release.abort();
}
