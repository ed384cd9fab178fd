// Where the turns of changes are kept: in the store, or in the memory of the only host.

import { ConfetdError, codeOf } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import { putOp, rangeOp, TURN_TTL_MS } from '../../proto/index.ts';
import { type Entry, toEntry, withPrefix } from '../api.ts';
import { TURNS_PREFIX } from '../keys.ts';
import { renewLease } from '../leases/lease.ts';
import type { SessionDeps } from '../queue/session.ts';
import { hasValue } from '../records/compares.ts';
import { follow } from '../records/follow.ts';

/** The changes that have their turn or wait for it, the earliest first. */
export type Turns = readonly { readonly id: bigint; readonly services: string }[];

/** A turn is removed `TURN_TTL_MS` after its last `join` or `renew`. */
export interface TurnList {
  /** Adds a turn at the end, unless it is there with the same services. */
  join(id: bigint, services: string): Promise<Turns>;
  /** Returns whether the turn is still there. */
  renew(id: bigint): Promise<boolean>;
  end(id: bigint): Promise<unknown>;
  /** Calls `update` with the present turns, and after one has ended. */
  follow(update: (turns: Turns) => void, signal: AbortSignal): void;
}

/** Each turn is a key, whose lease has the turn's ID. */
export function storedTurns(deps: SessionDeps): TurnList {
  const { api } = deps;
  const all = withPrefix(TURNS_PREFIX);
  const renew = async (id: bigint) => (await renewLease(api, id)) !== 'lost';
  // A key without a lease would never expire.
  const turnsOf = (entries: readonly Entry[]): Turns =>
    entries
      .filter(({ lease }) => lease !== 0n)
      .toSorted((one, other) => one.modRevision - other.modRevision)
      .map(({ lease, value }) => ({ id: lease, services: value }));
  return {
    async join(id, services) {
      await api.leaseGrant({ ID: id, TTL: TURN_TTL_MS / 1_000 }).catch(async (error: unknown) => {
        if (codeOf(error) !== 'failed_precondition') throw error;
        if (!(await renew(id))) throw new ConfetdError('unavailable', 'confetd: the turn has just expired');
      });
      const [key, value] = [Buffer.from(TURNS_PREFIX + id.toString(16)), Buffer.from(services)];
      const { responses } = await api.txn({
        compare: [hasValue(key, value)],
        success: [rangeOp(all)],
        failure: [putOp({ key, value, lease: id }), rangeOp(all)],
      });
      const last = responses.at(-1)?.response;
      return turnsOf(last?.$case === 'responseRange' ? last.value.kvs.map(toEntry) : []);
    },
    renew,
    end: (id) => api.leaseRevoke({ ID: id }),
    follow: (update, signal) =>
      void follow(all, { update: (entries) => update(turnsOf([...entries.values()])) }, deps, signal),
  };
}

/** The only host stores no keys of its own, so that its revisions are all the user's. */
export function localTurns(clock: Clock): TurnList {
  const turns = new Map<bigint, { readonly id: bigint; readonly services: string; expiryMs: number }>();
  const listeners = new Set<(turns: Turns) => void>();
  const removeExpired = (): void => {
    for (const { id, expiryMs } of turns.values()) if (expiryMs <= clock.monotonicMs()) turns.delete(id);
  };
  const renew = (id: bigint): boolean => {
    removeExpired();
    const turn = turns.get(id);
    if (turn !== undefined) turn.expiryMs = clock.monotonicMs() + TURN_TTL_MS;
    return turn !== undefined;
  };
  return {
    async join(id, services) {
      if (turns.get(id)?.services !== services) turns.delete(id);
      if (!renew(id)) turns.set(id, { id, services, expiryMs: clock.monotonicMs() + TURN_TTL_MS });
      return [...turns.values()];
    },
    renew: async (id) => renew(id),
    async end(id) {
      turns.delete(id);
      for (const update of listeners) update([...turns.values()]);
    },
    follow(update, signal) {
      listeners.add(update);
      signal.addEventListener('abort', () => listeners.delete(update));
      update([...turns.values()]);
    },
  };
}
