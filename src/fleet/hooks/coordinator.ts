import * as v from 'valibot';
import { ConfetdError } from '../../lib/index.js';
import { type Clock, sleep, type Timer } from '../../lib/io/index.js';
import { parseJson, printable } from '../../lib/text/index.js';
import type { SourcePosition } from '../../render/backends/index.js';
import type { HookCoordinator, HookLock } from '../../render/hooks/index.js';
import { HOOK_LOCKS_PREFIX, HOOK_POSITIONS_PREFIX } from '../keys.js';
import type { ProcessLeases } from '../registration/process-leases.js';
import type { RegistrationStore, StoredKey } from '../registration/store.js';

export interface HookCoordinatorDeps {
  readonly store: RegistrationStore;
  readonly leases: Pick<ProcessLeases, 'next'>;
  readonly clock: Clock;
}

/** Another host takes over this long after the holder's death. Longer than an election, which must not end a run. */
const LOCK_TTL_SECONDS = 6;
const RENEW_MS = 1_000;
/** A holder that can't renew its lease gives up before it expires, which leaves time to terminate the command. */
const GIVE_UP_MS = LOCK_TTL_SECONDS * 1_000 - 1_000;
/** Each failed attempt means that another host has saved a position. */
const MAX_ADVANCE_ATTEMPTS = 10;
const MAX_HOST_NAME_LENGTH = 255;

const PositionSchema = v.object({
  origin: v.string(),
  revision: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
});

interface HeldLock {
  readonly lease: bigint;
  readonly release: AbortController;
  /** Resolves when this host must no longer rely on the lock. */
  readonly ended: Promise<void>;
}

/** When this host first saw a version of a lock's key. */
interface ObservedLock {
  readonly modRevision: number;
  /** Clock.monotonicMs(). */
  readonly sinceMs: number;
}

/**
 * Keeps the position and the lock of each hook with `once = "cluster"` in the store. A host holds the lock only for one
 * run, so idle hooks need no lease, and a host whose command fails lets the others try.
 */
export class StoreHookCoordinator implements HookCoordinator {
  readonly #hostName: () => string;
  readonly #deps: HookCoordinatorDeps;
  readonly #held = new Map<string, HeldLock>();
  readonly #observed = new Map<string, ObservedLock>();

  constructor(hostName: () => string, deps: HookCoordinatorDeps) {
    this.#hostName = hostName;
    this.#deps = deps;
  }

  async position(id: string): Promise<SourcePosition | undefined> {
    return parsePosition(await this.#deps.store.read(HOOK_POSITIONS_PREFIX + id));
  }

  async advance(id: string, { origin, revision }: SourcePosition): Promise<void> {
    const { store } = this.#deps;
    const key = HOOK_POSITIONS_PREFIX + id;
    for (let attempt = 0; attempt < MAX_ADVANCE_ATTEMPTS; attempt++) {
      const stored = await store.read(key);
      const current = parsePosition(stored);
      if (current?.origin === origin && current.revision >= revision) return;
      if (await store.put(key, JSON.stringify({ origin, revision }), 0n, stored?.modRevision ?? 0)) return;
    }
    throw new ConfetdError('unavailable', `other hosts keep changing ${key}`);
  }

  async lock(id: string, limitMs: number): Promise<HookLock> {
    const { store, leases, clock } = this.#deps;
    const key = HOOK_LOCKS_PREFIX + id;
    // A renderer that has crashed leaves its lock behind.
    await this.unlock(id);
    let stored = await store.read(key);
    if (stored === undefined || this.#isAbandoned(id, stored, limitMs)) {
      const lease = leases.next();
      const grantedAtMs = clock.monotonicMs();
      await store.grant(lease, LOCK_TTL_SECONDS);
      if (await store.put(key, this.#hostName(), lease, stored?.modRevision ?? 0)) {
        const release = new AbortController();
        this.#held.set(id, { lease, release, ended: this.#keepAlive(lease, grantedAtMs, limitMs, release) });
        return { status: 'acquired' };
      }
      await this.#revoke(lease);
      stored = await store.read(key);
    }
    return { status: 'held', host: printable(stored?.value.toString('utf8', 0, MAX_HOST_NAME_LENGTH) ?? '') };
  }

  async lockEnded(id: string): Promise<void> {
    await this.#held.get(id)?.ended;
  }

  async unlock(id: string): Promise<void> {
    const held = this.#held.get(id);
    if (held === undefined) return;
    this.#held.delete(id);
    held.release.abort();
    await this.#revoke(held.lease);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#held.keys()].map((id) => this.unlock(id)));
  }

  /**
   * Whether no run can be relying on a lock: it has no lease, or it has lasted longer than a host would keep it. Such a
   * key, which no host writes, would otherwise block the hook indefinitely.
   */
  #isAbandoned(id: string, { lease, modRevision }: StoredKey, limitMs: number): boolean {
    if (lease === 0n) return true;
    const nowMs = this.#deps.clock.monotonicMs();
    const observed = this.#observed.get(id);
    if (observed?.modRevision === modRevision)
      return nowMs - observed.sinceMs > limitMs + LOCK_TTL_SECONDS * 1_000;
    this.#observed.set(id, { modRevision, sinceMs: nowMs });
    return false;
  }

  /** If this fails, the lease expires by itself. */
  async #revoke(lease: bigint): Promise<void> {
    await this.#deps.store.revoke(lease).catch(() => undefined);
  }

  /** Renews a lease until it is released or lost, or for `limitMs`. Resolves at that moment, even during a request. */
  #keepAlive(lease: bigint, grantedAtMs: number, limitMs: number, release: AbortController): Promise<void> {
    const { store, clock } = this.#deps;
    const { signal } = release;
    let deadline: Timer | undefined;
    const extend = (requestedAtMs: number): void => {
      const endMs = Math.min(requestedAtMs + GIVE_UP_MS, grantedAtMs + limitMs);
      deadline?.cancel();
      deadline = clock.schedule(endMs - clock.monotonicMs(), () => release.abort());
    };
    const renew = async (): Promise<void> => {
      for (await sleep(clock, RENEW_MS, signal); !signal.aborted; await sleep(clock, RENEW_MS, signal)) {
        const requestedAtMs = clock.monotonicMs();
        const exists = await store.renew(lease).catch(() => undefined);
        if (exists === false) release.abort();
        else if (exists === true && !signal.aborted) extend(requestedAtMs);
      }
    };
    extend(grantedAtMs);
    void renew();
    return new Promise((resolve) => {
      signal.addEventListener('abort', () => {
        deadline?.cancel();
        resolve();
      });
    });
  }
}

/** Returns undefined for anything that no host would have written. */
function parsePosition(stored: StoredKey | undefined): SourcePosition | undefined {
  if (stored === undefined) return undefined;
  const parsed = v.safeParse(PositionSchema, parseJson(stored.value.toString('utf8')));
  if (!parsed.success) return undefined;
  const { origin, revision } = parsed.output;
  // A position in the future would suppress the hook until the store reaches it.
  if (revision >= stored.modRevision) return undefined;
  // The revision that saved the position contains no event. Otherwise each save would call for another one.
  return { origin, revision: stored.modRevision === revision + 1 ? stored.modRevision : revision };
}
