import { formatSeconds } from '../../../lib/index.js';
import { type Clock, unlessAborted, withDeadline } from '../../../lib/io/index.js';
import type { Driver } from '../drivers/driver.js';
import type { ProcessInfo } from '../os/operating-system.js';
import type { BackendAtRisk } from '../readiness.js';
import type { ServiceChange, ServiceSpec, UnprovenBackend } from '../types.js';

/** A worker that doesn't answer must not delay the answer to whether the service runs. */
const LOOK_TIMEOUT_MS = 2_000;

interface Entry extends Pick<UnprovenBackend, 'dests' | 'since' | 'revision'> {
  readonly changedAtMs: number;
  /** What a check has found, once every server has failed one. Stays, although a later reload resets the checks. */
  failure?: string | undefined;
}

/**
 * The backends of a load balancer that reloads have put at risk: see `BackendAtRisk`. Each is listed until one of its servers
 * has passed a check, or until it is no longer in use or no longer has checks.
 */
export class UnprovenBackends {
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();
  #reloadedAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Adds the backends that a reload has put at risk, and returns them. One without a server that was up counts only if it
   * is still listed, so that a second wrong check doesn't pass for the correction of the first.
   */
  onReloaded(
    { files, revision = 0, since = revision }: ServiceChange,
    atRisk: readonly BackendAtRisk[],
  ): readonly BackendAtRisk[] {
    this.#reloadedAtMs = this.#clock.monotonicMs();
    const dests = new Set(files.map(({ dest }) => dest));
    const added = atRisk.filter(({ name, hadServerUp }) => hadServerUp || this.#entries.has(name));
    for (const { name } of added) {
      // An earlier change that is still without an answer gets the answer of this one.
      const last = this.#entries.get(name);
      const earlier = last?.failure === undefined ? last : undefined;
      this.#entries.set(name, {
        dests: earlier === undefined ? dests : new Set([...earlier.dests, ...dests]),
        since: Math.min(since, earlier?.since ?? since),
        revision,
        changedAtMs: this.#reloadedAtMs,
      });
    }
    return added;
  }

  forget(backends: readonly BackendAtRisk[]): void {
    for (const { name } of backends) this.#entries.delete(name);
  }

  /** As of the last {@link look}. The checks have the timeout of a reload for their answer. */
  list({ reloadTimeoutMs }: ServiceSpec): readonly UnprovenBackend[] {
    return [...this.#entries].map(([name, { failure, changedAtMs, ...change }]): UnprovenBackend => {
      if (failure !== undefined) {
        const detail = `every server of the backend ${name} has failed its health check since the reload, such as ${failure}`;
        return { ...change, name, state: 'failed', detail };
      }
      const detail = `no server of the backend ${name} has passed a health check`;
      return this.#clock.monotonicMs() - changedAtMs < reloadTimeoutMs
        ? { ...change, name, state: 'pending', detail: `${detail} since the reload` }
        : {
            ...change,
            name,
            state: 'overdue',
            detail: `${detail} within ${formatSeconds(reloadTimeoutMs)} of the reload`,
          };
    });
  }

  /** Asks the running process. Resolves with false if there is no socket for that. Never rejects. */
  async look(driver: Driver, spec: ServiceSpec, main: ProcessInfo): Promise<boolean> {
    const asked = new Map(this.#entries);
    if (asked.size === 0) return true;
    const sinceReloadMs = this.#clock.monotonicMs() - this.#reloadedAtMs;
    const ask = async (signal: AbortSignal) => ({
      results: await driver.backendResults?.({ spec, main, names: [...asked.keys()], sinceReloadMs }, signal),
    });
    const answer = await withDeadline(this.#clock, LOOK_TIMEOUT_MS, undefined, (signal) =>
      unlessAborted(ask(signal), signal),
    ).catch(() => undefined);
    if (answer?.results === undefined) return answer === undefined;
    for (const [name, entry] of asked) {
      entry.failure = answer.results.get(name) ?? entry.failure;
      // A reload may have changed the backend again meanwhile.
      if (!answer.results.has(name) && this.#entries.get(name) === entry) this.#entries.delete(name);
    }
    return true;
  }
}
