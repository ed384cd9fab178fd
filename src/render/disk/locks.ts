import { join } from 'node:path';
import { ConfetdError, codeOf } from '../../lib/index.ts';
import { type Clock, type Log, type Random, sleep } from '../../lib/io/index.ts';

/** A one-shot run tries again after this long on average. The delay is random, so that two of them don't keep colliding. */
const RETRY_DELAY_MS = 100;
/** Number of destinations that are locked in one turn of the event loop. */
const SLICE = 128;

/** The process that has a lock. `pid` is 0 if it isn't visible, as in another container. */
export interface Holder {
  readonly pid: number;
}

/**
 * Locks between the processes of one host, which end with their process. Paths that lead to the same directory entry
 * share a lock. Each `lock` method can be repeated, and returns undefined if this process has the lock.
 */
export interface HostLocks {
  /** Neither the file nor its directory has to exist. Fails if the mount doesn't respond, or for lack of descriptors. */
  lock(path: string): Promise<Holder | undefined>;
  /** For an existing directory of confetd's own. */
  lockDirectory(path: string): Promise<Holder | undefined>;
  unlock(path: string): void;
  unlockAll(): void;
}

export interface LocksDeps {
  /** Undefined if there are no other processes. */
  readonly host: HostLocks | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Keeps other confetd processes away from the state directory and the destinations of this one. */
export class Locks {
  readonly #deps: LocksDeps;

  constructor(deps: LocksDeps) {
    this.#deps = deps;
  }

  /** Fails with `data_dir_in_use`. */
  async lockStateDirectory(path: string): Promise<void> {
    const holder = await this.#deps.host?.lockDirectory(path);
    if (holder !== undefined) throw inUse(path, holder);
  }

  /** Must precede each change of a destination, since its path may lead elsewhere by then. Fails with `disk`. */
  async lock(dest: string): Promise<void> {
    const holder = await this.#deps.host?.lock(dest);
    if (holder === undefined) return;
    throw new ConfetdError(
      'disk',
      `${dest} is managed by ${describe(holder)}: stop it, or remove the file from the conf.d of one of the two`,
    );
  }

  unlock(dest: string): void {
    this.#deps.host?.unlock(dest);
  }

  unlockAll(): void {
    this.#deps.host?.unlockAll();
  }

  /**
   * Tries to lock all destinations until the deadline, in terms of Clock.monotonicMs(). It holds none of them while it
   * waits, so two processes never wait for each other. Never rejects: {@link lock} reports what is still locked.
   */
  async awaitDestinations(dests: readonly string[], deadlineMs: number, signal: AbortSignal): Promise<void> {
    const { host, clock } = this.#deps;
    if (host === undefined) return;
    const attempt = async (): Promise<void> => {
      for (const [index, dest] of dests.entries()) {
        if (index % SLICE === SLICE - 1) await clock.yield();
        const holder = await host.lock(dest).catch(() => undefined);
        if (holder === undefined) continue;
        for (const locked of dests.slice(0, index)) host.unlock(locked);
        throw new ConfetdError('data_dir_in_use', `${dest} is in use by ${describe(holder)}`);
      }
    };
    await this.whileInUse(attempt, deadlineMs, signal).catch(() => undefined);
  }

  /**
   * Waits for the other one-shot runs with this state directory. Each of them ends, so unlike the wait for a daemon,
   * this one needs no deadline. Returns whether there was one.
   */
  async awaitTurn(stateDirectory: string, deadlineMs: number, signal: AbortSignal): Promise<boolean> {
    let attempts = 0;
    const attempt = async (): Promise<void> => {
      attempts++;
      const holder = await this.#deps.host?.lock(join(stateDirectory, 'turn')).catch(() => undefined);
      if (holder !== undefined) throw inUse(stateDirectory, holder);
    };
    await this.whileInUse(attempt, deadlineMs, signal);
    return attempts > 1;
  }

  /** Repeats an attempt while it fails with `data_dir_in_use`, until the deadline. Fails with its last error. */
  async whileInUse(attempt: () => Promise<void>, deadlineMs: number, signal: AbortSignal): Promise<void> {
    const { clock, random, log } = this.#deps;
    for (let attempts = 0; ; attempts++) {
      try {
        return await attempt();
      } catch (error) {
        const remainingMs = deadlineMs - clock.monotonicMs();
        if (codeOf(error) !== 'data_dir_in_use' || remainingMs <= 0 || signal.aborted) throw error;
        if (attempts === 0)
          log.warn(
            {},
            Number.isFinite(remainingMs)
              ? `waiting up to ${Math.ceil(remainingMs / 1000)} s (--timeout) for another confetd to end`
              : 'waiting for another one-shot to end',
          );
        await sleep(clock, Math.min(remainingMs, RETRY_DELAY_MS * (0.5 + random.float())), signal);
      }
    }
  }
}

function inUse(stateDirectory: string, holder: Holder): ConfetdError {
  return new ConfetdError(
    'data_dir_in_use',
    `the state directory ${stateDirectory} is in use by ${describe(holder)}: stop it, or set --state-dir to another directory`,
  );
}

function describe({ pid }: Holder): string {
  return pid === 0 ? 'another confetd, perhaps in another container' : `another confetd (pid ${pid})`;
}
