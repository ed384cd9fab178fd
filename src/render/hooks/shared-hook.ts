import type { SourcePosition } from '../../backends/index.ts';
import { deferAsync } from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import type { Hook } from '../confdir/index.ts';
import { type AttemptCount, type Checkpoint, identityOf } from './checkpoints.ts';
import type { HookCoordinator, SharedPosition } from './coordinator.ts';

/** How long a lock outlasts the hook's timeout: the time to terminate the command and to save the position. */
const LOCK_MARGIN_MS = 30_000;
/** How long after acquiring the lock its holder may begin further runs. */
const TURN_MS = LOCK_MARGIN_MS / 2;
/** How often a position is published that has moved without a run. Rarely, since each write moves the other hooks' too. */
const IDLE_PUBLISH_MS = 600_000;

/**
 * The name of a hook in the cluster. Hosts on which it has other keys don't share its events, nor its position. The
 * setting `name` has no part in it, because hosts get an edit at different times, and must take the same lock meanwhile.
 */
export function sharedId(hook: Hook): string | undefined {
  return hook.once === 'cluster' ? `${hook.defaultName}/${identityOf(hook).keys}` : undefined;
}

export interface TurnRequest {
  /** The events up to here are known to have been delivered. */
  readonly after: SourcePosition;
  readonly timeoutMs: number;
  /** The number of consecutive failed runs on this host. */
  readonly failures: number;
  /** Called when another host has the lock. */
  readonly onHeld: (host: string) => void;
}

/** The time for which this host has the lock. */
export interface Turn {
  /** Aborts when the lock is lost. */
  readonly lost: AbortSignal;
  /** Whether the lock lasts for another run. */
  readonly hasTime: () => boolean;
}

/** The part that this host has in a hook with `once = "cluster"`. The methods reject if the coordinator does. */
export class SharedHook {
  readonly #id: string;
  readonly #coordinator: HookCoordinator;
  readonly #clock: Clock;
  #state: 'idle' | 'awaitingLock' | 'closed' = 'idle';
  #idlePublish: Timer | undefined;

  constructor(id: string, coordinator: HookCoordinator, clock: Clock) {
    this.#id = id;
    this.#coordinator = coordinator;
    this.#clock = clock;
  }

  position(): Promise<SharedPosition | undefined> {
    return this.#coordinator.position(this.#id);
  }

  /**
   * The later one of this host's checkpoint and the cluster's position. A new hook starts even at a foreign position,
   * and thus learns of the gap.
   */
  async start(own: Checkpoint | undefined, subtrees: readonly string[]): Promise<Checkpoint | undefined> {
    const shared = await this.position();
    if (shared === undefined) return own;
    const { origin, revision, isForeign } = shared;
    // Revisions of different stores can't be compared. The position then wins if it is one of the present store.
    const isLater = own === undefined || (own.origin === origin ? own.revision < revision : !isForeign);
    return isLater ? { ...own, origin, revision, subtrees } : own;
  }

  publish(position: SourcePosition): Promise<void> {
    return this.#coordinator.advance(this.#id, position);
  }

  attempts(): Promise<AttemptCount | undefined> {
    return this.#coordinator.attempts(this.#id);
  }

  saveAttempts(count: AttemptCount): Promise<void> {
    return this.#coordinator.saveAttempts(this.#id, count);
  }

  /** Keeps the position of an idle hook ahead of compaction. */
  publishLater(position: () => SourcePosition | undefined): void {
    if (this.#state === 'closed') return;
    this.#idlePublish ??= this.#clock.schedule(IDLE_PUBLISH_MS, () => {
      this.#idlePublish = undefined;
      const current = position();
      // A failure is harmless: the next run saves the position too.
      if (current !== undefined) this.publish(current).catch(() => undefined);
    });
  }

  /** Resolves when another host has delivered an event after `after`, or when `pause` does. */
  async awaitOthers(after: SourcePosition, pause: Promise<void>): Promise<void> {
    await using _ = deferAsync(() => this.#endWait());
    await Promise.race([pause, this.#coordinator.advanced(this.#id, after)]);
  }

  /** Runs `task` with the lock, unless the position moves first, or `close` is called. */
  async takeTurn(request: TurnRequest, task: (turn: Turn) => Promise<void>): Promise<void> {
    if (!(await this.#awaitLock(request))) return;
    const lost = new AbortController();
    const onLost = (): void => lost.abort();
    void this.#coordinator.lockEnded(this.#id).then(onLost, onLost);
    const endMs = this.#clock.monotonicMs() + TURN_MS;
    await using _ = deferAsync(() => this.#coordinator.unlock(this.#id));
    await task({ lost: lost.signal, hasTime: () => this.#clock.monotonicMs() < endMs });
  }

  /** Ends a wait for the lock, but not a turn. Never rejects. */
  async close(): Promise<void> {
    const wasWaiting = this.#state === 'awaitingLock';
    this.#state = 'closed';
    this.#idlePublish?.cancel();
    if (wasWaiting) await this.#endWait();
  }

  async #awaitLock({ after, timeoutMs, failures, onHeld }: TurnRequest): Promise<boolean> {
    const request = { after, failures, limitMs: timeoutMs + LOCK_MARGIN_MS };
    if (this.#state === 'idle') this.#state = 'awaitingLock';
    try {
      for (let knownHolder: string | undefined; this.#state === 'awaitingLock';) {
        const lock = await this.#coordinator.lock(this.#id, { ...request, knownHolder });
        if (lock.status !== 'held') return lock.status === 'acquired';
        knownHolder = lock.host;
        onHeld(lock.host);
      }
      return false;
    } finally {
      if (this.#state === 'awaitingLock') this.#state = 'idle';
    }
  }

  #endWait(): Promise<void> {
    return this.#coordinator.unlock(this.#id).catch(() => undefined);
  }
}
