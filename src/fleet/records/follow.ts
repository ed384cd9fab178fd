import { type Backoff, backoffMs, ConfetdError, isBug } from '../../lib/index.ts';
import {
  type Clock,
  type Log,
  logUnexpected,
  type Random,
  sleep,
  unlessAborted,
} from '../../lib/io/index.ts';
import { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import { type ByteRange, type Entry, type FleetApi, headerOf, type KeyChange, toEntry } from '../api.ts';

export interface FollowDeps {
  readonly api: Pick<FleetApi, 'range' | 'watch'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log?: Log;
}

export interface FollowListener {
  /**
   * `entries` are all keys of the range; later changes are applied to the same map. `changes` is undefined after they were
   * read in full, which is the case at first and after each interruption.
   */
  update(entries: ReadonlyMap<string, Entry>, changes: readonly KeyChange[] | undefined): void;
  /** A read has failed, or the watch has ended. The range is read again after a backoff. */
  interrupted?(error: unknown): void;
}

export interface FollowedRange extends ByteRange {
  /** Leaves the values out of the copy. Only the changes have them. */
  readonly keysOnly?: boolean;
}

const BACKOFF: Backoff = { initialMs: 100, maxMs: 5_000 };
/** A watch that has lasted this long resets the backoff. */
const STABLE_MS = 5_000;

/** Keeps a copy of a range of keys current by list and watch, until the signal aborts. Never rejects. */
export async function follow(
  range: FollowedRange,
  listener: FollowListener,
  deps: FollowDeps,
  signal: AbortSignal,
): Promise<void> {
  const { clock, random } = deps;
  for (let failures = 0; !signal.aborted; failures++) {
    const startMs = clock.monotonicMs();
    try {
      await listAndWatch(range, listener, deps.api, signal);
    } catch (error) {
      if (deps.log && isBug(error)) logUnexpected(deps.log, "the fleet's records can't be followed", error);
      if (!signal.aborted) listener.interrupted?.(error);
    }
    if (clock.monotonicMs() - startMs > STABLE_MS) failures = 0;
    await sleep(clock, backoffMs(failures, BACKOFF, random), signal);
  }
}

/** Resolves when the signal aborts, and rejects when the read fails or the watch ends. */
async function listAndWatch(
  { keysOnly = false, ...range }: FollowedRange,
  listener: FollowListener,
  api: FollowDeps['api'],
  signal: AbortSignal,
): Promise<void> {
  const response = await unlessAborted(api.range(RangeRequest.fromPartial({ ...range, keysOnly })), signal);
  if (response === undefined || signal.aborted) return;
  const header = headerOf(response);
  const entries = new Map(response.kvs.map(toEntry).map((entry) => [entry.key, entry]));
  listener.update(entries, undefined);
  if (signal.aborted) return;
  let watch: { close(): void } | undefined;
  const ended = new Promise<never>((_resolve, reject) => {
    watch = api.watch(range, header, {
      changes(changes) {
        if (signal.aborted) return;
        for (const { key, entry } of changes)
          if (entry === undefined) entries.delete(key);
          else entries.set(key, keysOnly ? { ...entry, value: '' } : entry);
        listener.update(entries, changes);
      },
      ended: (reason) => reject(new ConfetdError('unavailable', reason)),
    });
  });
  await unlessAborted(ended, signal).finally(() => watch?.close());
}
